package resetlog

import (
	"os"
	"path/filepath"

	"pveha/internal/ownfile"
	"pveha/internal/supervise"
)

// runningFile has the ID of the boot while the LRM runs. It shows an unplanned boot of a node that had no watchdog
// open. It is a file of its own because a full disk still allows its removal.
const runningFile = "lrm-running"

// Notifier tells the administrator of a boot, and reports whether it could. It may take long.
type Notifier func(Boot) bool

// Start reports in the background why the previous boot ended, and begins to measure the gaps. A daemon calls it
// before it opens its watchdog. notify may be nil.
func (l *Log) Start(notify Notifier) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.started = true
	l.record.Traces = true
	l.enqueue(func() {
		l.report()
		l.announceBoots(notify)
		if l.isLRM() {
			l.warnOnce(ownfile.WriteSynced(l.runningPath(), []byte(l.record.Boot)))
		}
	})
}

// Stop is called when the daemon ends. The record of an open watchdog stays.
func (l *Log) Stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.silence.stop()
	if !l.started {
		return
	}
	l.started = false
	if l.active {
		l.record.Exited = true
		l.store()
	} else {
		l.enqueue(l.removeLeftover)
	}
	// A slow write must not make a shutdown look unplanned, so the first attempt does not wait for the writer.
	inBackground(l.clearRunning)
	l.enqueue(l.clearRunning)
	l.storeSample()
	l.enqueue(func() {
		if l.saveIncidents(true) {
			l.removeCopy()
		}
	})
}

// removeLeftover removes the record of a predecessor that died just after it had closed its watchdog.
func (l *Log) removeLeftover() {
	if old, err := readJSON[record](l.path); err == nil && old.Boot == l.record.Boot {
		l.warnOnce(l.put(record{}, false))
	}
}

func (l *Log) isLRM() bool { return l.config.Daemon == "lrm" }

func (l *Log) runningPath() string { return filepath.Join(l.config.Dir, runningFile) }

// runningBoot returns the content of runningFile, or "". It is always "" for the CRM.
func (l *Log) runningBoot() string {
	if !l.isLRM() {
		return ""
	}
	boot, _ := ownfile.Read(l.runningPath()) // then nothing is known
	return string(boot)
}

func (l *Log) clearRunning() {
	if l.isLRM() && l.runningBoot() == l.record.Boot {
		_ = os.Remove(l.runningPath()) // nothing else can be done about a read-only disk
	}
}

func inBackground(f func()) {
	supervise.Go(supervise.ResetRecord, func() { supervise.Step(supervise.ResetRecord, f) })
}
