package resetlog

import (
	"time"

	"pveha/node/resetlog/gaps"
)

// Inherit is called instead of [Log.SetArmed] when the daemon has taken over the open watchdog of a predecessor that
// died. silence is how long ago the predecessor last updated it.
func (l *Log) Inherit(silence time.Duration) {
	l.SetArmed(true)
	l.measure(func(m *gaps.Meter, now time.Duration) { m.Inherit(now - silence) })
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.config.Now()
	l.silence.last = now.Add(-silence)
	l.record.Fed = l.silence.last
	l.awaitUpdate(now)
}
