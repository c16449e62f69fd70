package resetlog

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/supervise"
)

const (
	defaultTimeout = ha.DefaultClientTimeout * time.Second
	// outlived is how long after a late update the node is known to have escaped the reset. The multiplexer does
	// not notify clients of an expiry, but it accepts no device with a timeout this long.
	outlived = time.Minute
	// hang is how long a call has to take to be a problem.
	hang = 2 * time.Second
)

// silence follows the time between the updates of the watchdog.
type silence struct {
	timeout  time.Duration // of the client
	answered bool          // the multiplexer has confirmed it
	last     time.Time     // the last update
	lateAt   time.Time     // the last update that may have come too late, or has failed
	timer    *time.Timer   // runs out when an update is overdue

	call  string // under way
	began time.Time
}

// limit is the silence after which the watchdog may expire. The client does not send every
// update, so the multiplexer may have waited for longer.
func (s *silence) limit() time.Duration { return s.timeout * 5 / 6 }

// SetTimeout sets the client timeout that the multiplexer has confirmed. Zero means the default.
func (l *Log) SetTimeout(seconds ha.Seconds) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, timeout := &l.silence, time.Duration(seconds)*time.Second
	s.answered = timeout != 0
	if !s.answered {
		timeout = defaultTimeout
	}
	if s.timeout != timeout {
		s.timeout = timeout
		l.awaitUpdate(l.config.Now())
	}
}

// noteUpdate notes an update of the watchdog. The caller holds mu.
func (l *Log) noteUpdate() {
	s, now := &l.silence, l.config.Now()
	if l.active && now.Sub(s.last) >= s.limit() {
		s.lateAt, l.record.Overdue = now, true
	}
	s.last = now
	if now.Sub(s.lateAt) >= outlived {
		l.forget(now)
	}
	l.awaitUpdate(now)
}

// awaitUpdate sets a timer for the next update, so that a hung daemon is recorded too.
func (l *Log) awaitUpdate(now time.Time) {
	s := &l.silence
	switch left := s.limit() - now.Sub(s.last); {
	case !l.active:
	case s.timer == nil:
		s.timer = supervise.AfterFunc(supervise.ResetRecord, left, l.noteOverdue)
	default:
		s.timer.Reset(left)
	}
}

func (s *silence) stop() {
	if s.timer != nil {
		s.timer.Stop()
	}
}

func (l *Log) noteOverdue() {
	l.update(func(r *record) {
		if s := &l.silence; r.Fed.Before(s.last) && l.config.Now().Sub(s.lateAt) >= outlived {
			l.forget(s.last) // an earlier outage had made that update late
			l.store()
		}
		r.Overdue = true
		l.noteHang()
	})
}

// BeginCall registers a call to the cluster file system that may hang. The caller calls done afterwards.
func (l *Log) BeginCall(what string) (done func()) {
	l.update(func(*record) { l.silence.call, l.silence.began = what, l.config.Now() })
	return func() {
		l.update(func(*record) {
			l.noteHang()
			l.silence.call = ""
		})
	}
}

// noteHang records the call that is under way, if it is the first that hangs.
func (l *Log) noteHang() {
	if s := &l.silence; s.call != "" && l.record.Call == "" && l.config.Now().Sub(s.began) >= hang {
		l.record.Call, l.record.Hung = s.call, s.began
	}
}
