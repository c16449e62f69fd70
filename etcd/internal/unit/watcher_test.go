package unit_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

// idleSince reports whether systemd has still had that many questions after a while.
func (m *machine) idleSince(polls int) bool {
	time.Sleep(5 * m.cfg.Second)
	return m.Calls("GetAll") == polls
}

func sees(t *testing.T, w *unit.Watcher, alive, known bool) {
	t.Helper()
	await.True(t, "the state", func() bool {
		a, k := w.Alive(webSID)
		return a == alive && k == known
	})
}

func TestWatcher(t *testing.T) {
	each(t, tests{
		"hears of a death, also after a daemon-reexec, and does not poll": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{})
			w := n1.daemon().Watcher
			for range 2 {
				sees(t, w, false, true)
				await.True(t, "silence", func() bool { return n1.idleSince(n1.Calls("GetAll")) })
				n1.Run(web)
				sees(t, w, true, true)
				require.True(t, unit.NewProbe(t.Context(), w).PollAgent(webSID))
				await.True(t, "silence", func() bool { return n1.idleSince(n1.Calls("GetAll")) })
				await.Receive(t, "the news of the start", w.Changed())
				n1.Crash(web)
				await.Receive(t, "the news of the death", w.Changed())
				require.Equal(t, []ha.SID{webSID}, w.TakeEnded())
				n1.Reexec()
			}
		},
		"does not call a unit stopped that may run": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{})
			w := n1.daemon().Watcher
			for _, s := range []spec{{Restart: true}, {Leaves: true}} {
				n1.Install(web, s)
				n1.Run(web)
				sees(t, w, true, true)
				n1.Crash(web)
				sees(t, w, false, false)
				n1.expect(ha.ExitSuccess, stop)
				sees(t, w, false, true)
			}
			n1.Freeze(true)
			n1.Reexec()
			sees(t, w, false, false)
			n1.Freeze(false)
			sees(t, w, false, true)
		},
	})
}
