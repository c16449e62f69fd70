package agent

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/remains"
)

// A guest may crash before a worker has seen it, or after its disks have changed. The watcher therefore keeps the
// records of package remains up to date.

const (
	// recordInterval is the time between two checks whether a VM has opened or closed a file or a connection.
	recordInterval = 30 * time.Second
	// fullRecordEvery is after how many checks all VMs are recorded, in case an earlier attempt was incomplete.
	fullRecordEvery = 20
)

// recordInBackground records a guest that the watcher has found running. The caller holds w.mu.
func (w *Watcher) recordInBackground(sid ha.SID) {
	if w.agent.cfg.Remains != nil {
		supervise.Go(supervise.Guests, func() { w.record(sid) })
	}
}

func (w *Watcher) record(sid ha.SID) {
	w.recording.Lock()
	defer w.recording.Unlock()
	if _, err := w.agent.recordInstance(sid); err != nil {
		w.agent.log(ha.LevelWarning, sid, "unable to record the volumes of service %s - %v", sid, err)
	}
}

func (w *Watcher) recordPeriodically() {
	var openFiles map[ha.SID]string
	for check := 1; ; check++ {
		select {
		case <-w.closing:
			return
		case <-time.After(recordInterval):
		}
		if check%fullRecordEvery == 0 {
			clear(openFiles)
		}
		openFiles = w.recordChanged(openFiles)
	}
}

// recordChanged records the running VMs whose open files differ from those given, and returns the current ones.
func (w *Watcher) recordChanged(before map[ha.SID]string) map[ha.SID]string {
	current := map[ha.SID]string{}
	for _, sid := range w.runningVMs() {
		pid, err := w.agent.cfg.Paths.vmProcess(sid)
		if err != nil || pid == 0 {
			continue
		}
		current[sid], _ = remains.OpenFiles(pid) // record logs an error that lasts
		if current[sid] != before[sid] {
			w.record(sid)
		}
	}
	return current
}

func (w *Watcher) runningVMs() (sids []ha.SID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for sid, g := range w.guests {
		if g.vm != nil {
			sids = append(sids, sid)
		}
	}
	return sids
}
