package resetlog

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

const noProblem = unknown

// reason plays a log that begins at 00:00:00 with a watchdog and ends with the end of the
// machine. It returns what the next boot says.
func reason(t *testing.T, timeout ha.Seconds, journal func(*Log)) (text string) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l, _ := start(t, dir, "first", nil)
		l.config.Now = func() time.Time { return time.Now().UTC() }
		l.SetArmed(true)
		l.SetTimeout(timeout)
		journal(l)
		synctest.Wait()
		_, lines := start(t, dir, "second", nil)
		require.Len(t, lines.Texts(), 1)
		text = lines.Texts()[0]
	})
	text = strings.TrimPrefix(text, "this node went down while its watchdog was active: ")
	return strings.ReplaceAll(strings.TrimPrefix(text, unknown+before), "2000-01-01 00:", "")
}

func pass(seconds int) {
	time.Sleep(time.Duration(seconds) * time.Second)
	synctest.Wait()
}

// healthy updates the watchdog every two seconds.
func healthy(l *Log, seconds int) {
	for range seconds / 2 {
		l.RecordUpdate(nil)
		pass(2)
	}
}

func TestSilenceRecord(t *testing.T) {
	t.Run("problem that is over is kept while it may reset the node", func(t *testing.T) {
		var linkDown atomic.Bool
		for want, problem := range map[string]func(l *Log, wrong bool){
			"quorum lost":              func(l *Log, wrong bool) { l.RecordQuorum(!wrong) },
			"cluster file system lost": func(l *Log, wrong bool) { l.RecordFiles(!wrong) },
			"lock 'x' lost":            func(l *Log, wrong bool) { l.RecordLock("x", wrong, !wrong) },
			"the master asked for this node to be fenced": (*Log).RecordFence,
			"network link 'eno1' down": func(l *Log, wrong bool) {
				linkDown.Store(wrong)
				l.LinksChanged()
			},
		} {
			outage := func(timeout ha.Seconds, lasts, asleep, after int) string {
				return reason(t, timeout, func(l *Log) {
					pass(1)
					l.config.LinksDown = func() map[string]time.Time {
						return map[bool]map[string]time.Time{true: {"eno1": l.config.Now()}}[linkDown.Load()]
					}
					problem(l, true)
					pass(lasts)
					problem(l, false)
					pass(asleep)
					healthy(l, after)
				})
			}
			want += " at 00:01, watchdog last updated at 00:00"
			require.Equal(t, want, outage(15, 16, 0, 4), "over after the watchdog has expired")
			require.Equal(t, want, outage(15, 11, 6, 4), "over before, but the update came late")
			require.Equal(t, want, outage(15, 11, 9, 0), "over before, and no update came")
			require.Equal(t, want, outage(0, 61, 0, 40), "the slowest device")
			require.Equal(t, noProblem, outage(15, 8, 0, 4), "over in time")
			require.Equal(t, noProblem, outage(0, 16, 0, 4), "in time for the default timeout")
			require.Equal(t, noProblem, outage(15, 13, 0, 70), "close, but the node has outlived it")
		}
	})

	t.Run("outage that was survived is not blamed for the next one", func(t *testing.T) {
		text := reason(t, 0, func(l *Log) {
			pass(1)
			l.RecordQuorum(false)
			l.RecordFence(true)
			pass(55)
			l.RecordQuorum(true)
			l.RecordFence(false)
			healthy(l, 30)
			l.RecordQuorum(false)
			pass(60)
		})
		require.Equal(t, "quorum lost at 01:26, watchdog last updated at 01:24", text)
	})

	t.Run("call that hangs is named", func(t *testing.T) {
		const want = "a write began to hang at 00:03, watchdog last updated at 00:02"
		hangs := func(seconds int, then func(l *Log, done func())) string {
			return reason(t, 15, func(l *Log) {
				pass(2)
				l.BeginCall("a quick write")()
				l.RecordUpdate(nil)
				pass(1)
				done := l.BeginCall("a write")
				pass(seconds)
				then(l, done)
			})
		}
		returns := func(l *Log, done func()) {
			done()
			healthy(l, 4)
		}
		require.Equal(t, want, hangs(14, func(*Log, func()) {}), "it never returns")
		require.Equal(t, want, hangs(16, returns))
		require.Equal(t, noProblem, hangs(8, returns))
	})

	t.Run("daemon that hangs is distinguished from a power cut", func(t *testing.T) {
		require.Equal(t, "the daemon hung or stopped updating its watchdog, watchdog last updated at 00:00", reason(t, 15, func(*Log) { pass(15) }))
		require.Equal(t, noProblem, reason(t, 15, func(l *Log) { healthy(l, 100) }))
	})

	t.Run("broken connection is kept although a new one works", func(t *testing.T) {
		require.Contains(t, reason(t, 0, func(l *Log) {
			l.RecordUpdate(os.ErrClosed)
			healthy(l, 8)
		}), os.ErrClosed.Error())
	})

	t.Run("drill is a reason", func(t *testing.T) {
		dir := t.TempDir()
		forget, err := Drill(dir, at("10:00:00"))
		require.NoError(t, err)
		require.NoError(t, forget())
		_, lines := start(t, dir, "second", nil)
		require.Empty(t, lines.Texts())

		_, err = Drill(dir, at("10:00:00"))
		require.NoError(t, err)
		l, lines := start(t, dir, "second", nil)
		require.Equal(t, []string{"this node went down in the watchdog drill of 2026-11-22 10:00:00: see 'ha-manager watchdog status'"}, lines.Texts())
		l.Wait(await.Limit)
		_, lines = start(t, dir, "third", nil)
		require.Empty(t, lines.Texts(), "it is told once")
	})
}
