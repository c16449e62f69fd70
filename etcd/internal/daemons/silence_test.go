package daemons

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// machine has a database on a mount, which cannot stop before it.
type machine struct {
	mu      sync.Mutex
	up      map[ha.SID]bool
	unclean ha.SID
	giveUp  func()
	flushed bool
}

func (m *machine) Shutdown(sid ha.SID, _ string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case sid == "unit:data.mount" && m.up["unit:db.service"]:
		return errors.New("target is busy")
	case sid == m.unclean && !m.up[sid] && !m.up["unit:data.mount"]:
		m.giveUp()
	}
	delete(m.up, sid)
	return nil
}

func (m *machine) Stopped(sid ha.SID) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.up[sid] || sid == m.unclean {
		return errors.New("it is not clean")
	}
	return nil
}

func (m *machine) silence(t *testing.T) ([]ha.SID, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m.up, m.giveUp = map[ha.SID]bool{"unit:data.mount": true, "unit:db.service": true}, cancel
	return silencer{
		stopper: func(ha.SID) (stopper, func()) { return m, func() {} },
		workers: func(_ context.Context, _ []ha.SID, flush bool) ([]ha.SID, error) {
			m.flushed = flush && len(m.up) == 0
			return nil, nil
		},
	}.Quiesce(ctx, []ha.SID{"unit:db.service", "unit:data.mount", "unit:elsewhere.service"})
}

func TestSilenceTriesUntilAllUnitsAreDownAndThenFlushes(t *testing.T) {
	var m machine
	ended, err := m.silence(t)
	require.NoError(t, err)
	require.Equal(t, []ha.SID{"unit:data.mount", "unit:db.service"}, ended)
	require.True(t, m.flushed)
}

func TestUncleanStopIsNoEvidence(t *testing.T) {
	m := machine{unclean: "unit:db.service"}
	_, err := m.silence(t)
	require.EqualError(t, err, "unit:db.service has not stopped - it is not clean")
	require.False(t, m.flushed)
}
