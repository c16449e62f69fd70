package bed

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// transferred returns the two QEMUs of a migration at the end of its transfer, and a way to make more.
func transferred(t *testing.T) (l *Ledger, source, target *qemu, another func() *qemu) {
	t.Helper()
	l, err := NewLedger(t.TempDir())
	require.NoError(t, err)
	another = func() *qemu {
		q := &qemu{payload: &payload{guest: guestName{"vm", "100"}, ledger: l}, state: stateWaiting}
		t.Cleanup(q.payload.pause)
		return q
	}
	source, target = another(), another()
	require.NoError(t, source.boot())
	require.True(t, source.halt(stateSent))
	require.NoError(t, target.receive(source.memory))
	return l, source, target, another
}

func screamsOf(t *testing.T, l *Ledger) (all []string) {
	t.Helper()
	violations, err := l.Violations()
	require.NoError(t, err)
	for _, n := range violations {
		all = append(all, n.What)
	}
	return all
}

func TestQemuCountsOnlyWhileItExecutes(t *testing.T) {
	l, source, target, _ := transferred(t)
	running, err := l.Running("vm:100")
	require.NoError(t, err)
	require.False(t, running)
	require.NoError(t, target.resume())
	require.Empty(t, screamsOf(t, l))
	require.NoError(t, source.resume())
	require.Equal(t, []string{noteStale, noteTwice}, screamsOf(t, l))
}

func TestLedgerKnowsAMemoryThatIsOlderThanTheDisks(t *testing.T) {
	l, _, target, another := transferred(t)
	third := another()
	require.NoError(t, third.boot())
	third.payload.pause()
	require.Empty(t, screamsOf(t, l))
	require.NoError(t, target.resume())
	require.Equal(t, []string{noteStale}, screamsOf(t, l))
}
