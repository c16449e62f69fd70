package launch

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
	"pveha/node/crashlog"
	"pveha/node/notify"
)

// host starts daemons, and collects what they report.
type host struct {
	dir      string
	remarks  int
	notified chan string
}

func onHost(t *testing.T, test func(*testing.T, *host)) {
	synctest.Test(t, func(t *testing.T) { test(t, &host{dir: t.TempDir(), notified: make(chan string, 100)}) })
}

func (h *host) start(t *testing.T) *defects {
	d := &defects{
		daemon: "daemon", file: crashlog.StateFileOf(h.dir, "daemon"), traces: crashlog.TracesOf(h.dir, "daemon"),
		log:    func(ha.Entry) {},
		record: func(history.Event) { h.remarks++ },
		deliver: func(m notify.Message) error {
			h.notified <- m.Summary
			return nil
		},
	}
	t.Cleanup(supervise.Start(supervise.Config{Failed: d.partFailed, Changed: d.partsChanged}))
	d.begin()
	synctest.Wait()
	return d
}

func TestRepeatedCrashesSwitchOptionalPartsOffUntilARestart(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		require.NoError(t, os.WriteFile(filepath.Join(h.dir, "crashes"), nil, 0o600), "this works without the disk")
		for crashes := range 10 {
			h.start(t)
			require.Equal(t, crashes >= 3, supervise.IsOff(supervise.Policies))
			require.False(t, supervise.IsOff(supervise.Hangs))
			require.Equal(t, crashes, h.remarks)
			require.Len(t, h.notified, min(crashes, 3))
		}
		time.Sleep(24 * time.Hour)
		h.start(t).close()
		require.True(t, supervise.IsOff(supervise.Policies))
		h.start(t)
		require.False(t, supervise.IsOff(supervise.Policies))
		require.Len(t, h.notified, 4)
	})
}

func TestSuccessorSendsTheNotificationThatACrashHasPrevented(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		state := crashlog.State{Unannounced: 1}
		for range crashlog.RepeatedCrashes {
			state.Add(crashlog.Crash{Time: time.Now()})
		}
		require.NoError(t, crashlog.StateFileOf(h.dir, "daemon").Write(state))
		h.start(t)
		h.start(t)
		require.Len(t, h.notified, 1)
	})
}

type multiplexer struct {
	Environment
	keepsPlace bool
}

func (m multiplexer) SurvivesCrash() bool { return m.keepsPlace }

func TestLRMRestartsOnlyIfThatCannotResetTheNode(t *testing.T) {
	for _, c := range []struct{ keepsPlace, restartable bool }{{true, true}, {true, false}, {false, true}} {
		onHost(t, func(t *testing.T, h *host) {
			l := &launched{defects: h.start(t), parts: Parts{Environment: multiplexer{keepsPlace: c.keepsPlace}}}
			failEvery := func(pause time.Duration) {
				for range 30 {
					l.RoundPanicked(daemon.Defect{Restartable: c.restartable})
					time.Sleep(pause)
				}
			}
			failEvery(2 * failureGap)
			require.Empty(t, h.notified)
			if c.keepsPlace && c.restartable {
				require.Panics(t, func() { failEvery(time.Second) })
				return
			}
			failEvery(time.Second)
			require.True(t, supervise.IsOff(supervise.Policies))
			require.Len(t, h.notified, 2, "that the rounds fail, and that the optional parts are off")
		})
	}
}
