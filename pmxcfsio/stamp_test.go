package pmxcfsio_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
)

func TestAStampIsSeenWhileAWriteHangs(t *testing.T) {
	e, f, m := faulty(t)
	other, _ := e.inline("node2")
	name := pmxcfsio.AgentLock("node2")
	require.NoError(t, other.NodeLock(name).Take(ctx))
	old, firstLook, err := f.NodeLock(name).Stamp(ctx)
	require.NoError(t, err)

	e.clock.Advance(time.Second)
	require.NoError(t, other.NodeLock(name).Take(ctx))
	looks, hang := 0, make(chan struct{})
	m.set(func(op, _ string) *fault {
		switch op {
		case "create":
			return &fault{entered: make(chan struct{}, 1), hang: hang}
		case "fresh":
			if looks++; looks == 2 { // the first look has ended
				e.clock.Advance(8 * time.Second)
				close(hang)
			}
		}
		return nil
	})
	require.NoError(t, f.Write(ctx, statusFile, nil))

	stamp, seen, err := f.NodeLock(name).Stamp(ctx)
	require.NoError(t, err)
	require.NotEqual(t, old, stamp)
	require.Equal(t, firstLook+time.Second, seen)
}

func TestALookThatFailsIsNoSighting(t *testing.T) {
	e, f, m := faulty(t)
	l := f.NodeLock(pmxcfsio.ManagerLock)
	require.NoError(t, l.Take(ctx))
	_, first, err := l.Stamp(ctx)
	require.NoError(t, err)

	e.clock.Advance(time.Second)
	m.set(func(string, string) *fault { return &fault{err: syscall.ENOTCONN} })
	_, _, err = l.Stamp(ctx)
	require.ErrorIs(t, err, pmxcfsio.ErrStaleMount)
	m.set(nil)
	_, seen, err := l.Stamp(ctx)
	require.NoError(t, err)
	require.Equal(t, first, seen)
}
