package launch

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"pveha/internal/supervise"
)

type timeouts struct {
	Environment
	areOutdated bool
}

func (t timeouts) HasOutdatedTimeouts() bool { return t.areOutdated }

func TestReloadRestartsOnlyADaemonThatNeedsIt(t *testing.T) {
	for name, test := range map[string]struct {
		cause    func(*testing.T, *host, *launched)
		restarts int
	}{
		"healthy":     {func(*testing.T, *host, *launched) {}, 0},
		"failed part": {func(*testing.T, *host, *launched) { supervise.Call(supervise.Metrics, func() { panic("a defect") }) }, 1},
		"crashed":     {func(t *testing.T, h *host, l *launched) { l.defects = h.start(t) }, 1},
		"timeouts":    {func(_ *testing.T, _ *host, l *launched) { l.parts.Environment = timeouts{areOutdated: true} }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			onHost(t, func(t *testing.T, h *host) {
				reloads, restarts := 0, 0
				l := &launched{defects: h.start(t), parts: Parts{Environment: timeouts{}, Reload: func() { reloads++ }}}
				l.restart = func() error {
					restarts++
					return nil
				}
				test.cause(t, h, l)
				synctest.Wait()
				l.Reload()
				synctest.Wait()
				require.Equal(t, 1, reloads)
				require.Equal(t, test.restarts, restarts)
			})
		})
	}
}
