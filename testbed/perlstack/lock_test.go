package perlstack_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

// machine is a clock, a lock and a watchdog, which note what is done to them.
type machine struct {
	ha.Watchdog
	now            ha.Instant
	slow           ha.Seconds
	refused, inUse bool
	updateErr      error
	calls          []string
}

func (m *machine) note(call string)                   { m.calls = append(m.calls, call) }
func (m *machine) Monotonic() ha.Instant              { return m.now }
func (m *machine) Sleep(seconds int64)                { m.now = m.now.Add(ha.Seconds(seconds)) }
func (m *machine) OpenWatchdog() (ha.Watchdog, error) { m.note("open"); return m, nil }
func (m *machine) Update() error                      { m.note("update"); return m.updateErr }
func (m *machine) Close() error                       { m.note("close"); return nil }

func (m *machine) refresh() bool {
	m.note("refresh")
	m.now, m.slow = m.now.Add(m.slow), 0
	return !m.refused
}

func TestWatchdogFollowsTheLock(t *testing.T) {
	broken := errors.New("broken")
	for name, test := range map[string]struct {
		next machine
		err  error
		want []string
	}{
		"refreshed":                {want: []string{"refresh", "update"}},
		"refused, without a grace": {machine{refused: true}, perlstack.ErrRefused, []string{"refresh", "refresh", "refresh", "refresh", "refresh", "refresh"}},
		"a slow refresh":           {machine{slow: 20}, nil, []string{"refresh", "refresh", "update"}},
		"a broken watchdog":        {machine{updateErr: broken}, nil, []string{"refresh", "update", "close", "open"}},
		"a broken one in use":      {machine{updateErr: broken, inUse: true}, nil, []string{"refresh", "update"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := &machine{}
			lock := perlstack.NewLock(m, perlstack.LockConfig{Refresh: m.refresh, InUse: func() bool { return m.inUse }, Complain: t.Logf})
			require.NoError(t, lock.Take())
			require.Equal(t, []string{"refresh", "open"}, m.calls)
			*m = test.next
			m.now = 10
			require.Equal(t, test.err, lock.Take())
			require.Equal(t, test.want, m.calls)
			require.True(t, lock.Armed())
		})
	}
}
