package launch

import (
	"fmt"
	"os"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
	"pveha/node/crashlog"
	"pveha/node/notify"
)

// defects reports the crashes of a daemon and the failures of its parts to the journal, the history, the
// administrator and doctor.
type defects struct {
	daemon, node string
	file         crashlog.StateFile
	traces       crashlog.Traces
	log          func(ha.Entry)
	record       history.Sink
	deliver      func(notify.Message) error

	mu     sync.Mutex
	state  crashlog.State
	closed bool
}

// begin reports a crash of the previous process, and returns whether the daemon crashes repeatedly.
func (d *defects) begin() (repeatedly bool) {
	inherited, hasCrashed, err := d.file.Read()
	d.warn("earlier crashes are not known", err)
	crash := d.captureTraces()
	if crash == nil && hasCrashed {
		crash = &crashlog.Crash{Time: time.Now()}
	}
	recent := 0
	if crash != nil {
		recent = inherited.Add(*crash)
	}
	repeatedly = recent >= crashlog.RepeatedCrashes
	reduced := repeatedly || inherited.Reduced
	if reduced {
		supervise.SwitchOffOptional()
	}
	d.update(func(s *crashlog.State) {
		s.PID = os.Getpid()
		s.Crashes = inherited.Crashes
		s.Reduced = reduced
	})
	if crash == nil {
		return false
	}
	text := fmt.Sprintf("%s has crashed and was started again: %s", d.name(), crash)
	if reduced {
		text += ". " + d.reducedNote()
	}
	d.note(text)
	isNews := recent <= crashlog.RepeatedCrashes // a crash loop must not flood the administrator
	isOwed := inherited.Unannounced > 0 && inherited.Unannounced < maxAnnounceAttempts
	if isNews || isOwed {
		d.announceCrash(text, inherited.Unannounced)
	}
	return repeatedly
}

// maxAnnounceAttempts is limited because a notification may arrive although its sender has died.
const maxAnnounceAttempts = 5

// announceCrash sends the notification. If the previous process died before it had sent its own, this one waits a few
// seconds for the delivery before it runs into the same defect.
func (d *defects) announceCrash(text string, earlierAttempts int) {
	d.update(func(s *crashlog.State) { s.Unannounced = earlierAttempts + 1 })
	done := supervise.Report(func() {
		<-d.notify(d.name()+" has crashed", text)
		d.update(func(s *crashlog.State) { s.Unannounced = 0 })
	})
	if earlierAttempts > 0 {
		supervise.Await(done)
	}
}

// captureTraces does not wait for a disk that hangs, because the watchdog of the previous process may be running out.
func (d *defects) captureTraces() *crashlog.Crash {
	var previous *crashlog.Crash
	done := supervise.Report(func() {
		var err error
		previous, err = d.traces.Capture()
		d.warn("stack traces cannot be saved", err)
	})
	if !supervise.Await(done) {
		return nil
	}
	return previous
}

func (d *defects) name() string { return fmt.Sprintf("%s on node '%s'", d.daemon, d.node) }

func (d *defects) reducedNote() string {
	return fmt.Sprintf("Because it has failed repeatedly, it runs without its optional parts, such as policies and health checks, "+
		"until you run 'systemctl restart %s'", d.daemon)
}

func (d *defects) describe(f supervise.Failure) string {
	part := fmt.Sprintf("the part '%s' of %s", f.Part, d.name())
	if f.Hangs {
		return fmt.Sprintf("%s hangs, so %s", part, f.Part.Loss())
	}
	return fmt.Sprintf("%s has failed (%s), so %s", part, f.Cause, f.Part.Loss())
}

func (d *defects) partFailed(f supervise.Failure) {
	text := d.describe(f)
	advice := fmt.Sprintf("Fencing and recovery do not depend on this part. 'systemctl restart %s' starts it again", d.daemon)
	d.notify(fmt.Sprintf("the part '%s' of %s does not work", f.Part, d.name()), text+". "+advice)
	d.note(text)
	if f.Part == supervise.Log {
		fmt.Fprintf(os.Stderr, "%s\n%s", text, f.Stack)
	} else if f.Stack != "" {
		d.log(ha.Entry{Level: ha.LevelErr, Text: f.Stack})
	}
}

func (d *defects) partsChanged() {
	d.update(func(s *crashlog.State) {
		s.Failures = nil
		for _, f := range supervise.Failures() {
			s.Failures = append(s.Failures, d.describe(f))
		}
	})
}

// note writes to the journal and the history.
func (d *defects) note(text string) {
	d.log(ha.Entry{Level: ha.LevelErr, Node: d.node, Text: text})
	d.record(history.Event{Kind: history.KindRemark, Node: d.node, Remark: &history.Remark{Subject: history.SubjectDaemon, Text: text}})
}

// notify bypasses the daemon's queue of notifications, which may be the part that has failed.
func (d *defects) notify(subject, text string) (done <-chan struct{}) {
	message := notify.Message{
		Template: "pve-ha-go-health", Severity: "error", Node: d.node, Summary: subject,
		Data:   map[string]string{"subject": subject, "text": text + ".", "node": d.node},
		Fields: map[string]string{"type": "ha-daemon", "hostname": d.node},
	}
	return supervise.Report(func() { d.warn("a failure of the daemon was not announced", d.deliver(message)) })
}

func (d *defects) warn(consequence string, err error) {
	if err != nil {
		d.log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("%s - %v", consequence, err)})
	}
}

func (d *defects) update(change func(*crashlog.State)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.state)
	if !d.closed {
		d.warn("failures of the daemon cannot be recorded", d.file.Write(d.state))
	}
}

func (d *defects) isReduced() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state.Reduced
}

// isAny reports whether there is anything that an orderly exit would clear.
func (d *defects) isAny() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state.Reduced || len(d.state.Crashes) > 0 || len(d.state.Failures) > 0 || !d.state.RoundsFailed.IsZero()
}

// close records an orderly exit, after which the next process runs all its parts again.
func (d *defects) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	d.file.Remove()
}
