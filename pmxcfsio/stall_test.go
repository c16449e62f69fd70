package pmxcfsio_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
	"pveha/testbed/kit/await"
)

// stalls lets the process, or its machine, stand still in calls of one kind.
func (m *faultyMount) stalls(e *emu, op string, d time.Duration) {
	m.set(func(o, _ string) *fault {
		if o == op {
			e.clock.Advance(d)
		}
		return nil
	})
}

func TestStall(t *testing.T) {
	// A process that goes on after two minutes must not believe that it has what it
	// took before.
	t.Run("lock of long ago is not taken", func(t *testing.T) {
		for op, prepare := range map[string]func(l *pmxcfsio.Lock) error{
			"mkdir": func(*pmxcfsio.Lock) error { return nil },
			"utime": func(l *pmxcfsio.Lock) error { return l.Take(ctx) },
		} {
			e, f, m := faulty(t)
			l := f.NodeLock("ha_manager_lock")
			require.NoError(t, prepare(l))
			m.stalls(e, op, lifetime)
			require.ErrorIs(t, l.Take(ctx), pmxcfsio.ErrTimeout, op)
			require.Zero(t, l.Left())
		}
	})

	// Another node may have replaced the lock, and this one would not know yet.
	t.Run("overdue lock is not removed while messages are late", func(t *testing.T) {
		e, f, m := faulty(t)
		holder, _ := e.inline("node2")
		require.NoError(t, holder.NodeLock("x").Take(ctx))
		require.NoError(t, e.StepClock("node1", -time.Hour)) // so pmxcfs does not let it expire
		m.stalls(e, "utime", 2*time.Second)
		for range 100 {
			require.ErrorIs(t, f.NodeLock("x").Take(ctx), pmxcfsio.ErrHeld)
		}
		m.set(nil)
		require.NoError(t, f.NodeLock("x").Take(ctx))
	})

	// What a master was about to write before it stood still is not what the next
	// one has written since.
	t.Run("file is not replaced by a process that stood still", func(t *testing.T) {
		e, f, m := faulty(t)
		require.NoError(t, f.Write(ctx, "ha/manager_status", []byte("new")))
		m.stalls(e, "create", 2*time.Minute)
		require.ErrorIs(t, f.Write(ctx, "ha/manager_status", []byte("old")), pmxcfsio.ErrTimeout)
		m.set(nil)
		text, err := f.Read(ctx, "ha/manager_status")
		require.NoError(t, err)
		require.Equal(t, "new", string(text))
		names, err := f.List(ctx, "ha")
		require.NoError(t, err)
		require.Equal(t, []string{"manager_status"}, names)
		require.NoError(t, f.Write(ctx, "ha/manager_status", []byte("newer")), "and the next is")
	})

	// A call whose caller gave up before it was made is never made: not even when
	// there is a turn for it in the same moment.
	t.Run("call that was given up is not made later", func(t *testing.T) {
		_, f, m := faulty(t)
		made := make(chan struct{}, 1000)
		m.set(func(op, _ string) *fault {
			if op == "rename" {
				made <- struct{}{}
			}
			return nil
		})
		l := f.NodeLock("ha_manager_lock")
		for range 1000 {
			gone, cancel := context.WithCancel(ctx)
			go cancel()
			if l.Take(gone) == nil {
				require.NoError(t, l.Release(ctx))
			}
			if f.Write(gone, "ha/manager_status", []byte("x")) != nil {
				continue
			}
			<-made
		}
		requireIdle(t, f) // no turn is lost
		await.True(t, "the lock can be taken", func() bool { return l.Take(ctx) == nil })
		require.NoError(t, l.Release(ctx))
	})
}

// The second must not remove the new lock of the first.
func TestOfTwoNodesOneRemovesAnOverdueLock(t *testing.T) {
	e, f, m := faulty(t)
	holder, _ := e.inline("node2")
	other, _ := e.inline("node3")
	require.NoError(t, holder.NodeLock("x").Take(ctx))
	require.NoError(t, e.StepClock("node1", -time.Hour))
	for range 13 {
		e.clock.Advance(10 * time.Second)
		require.ErrorIs(t, other.NodeLock("x").Take(ctx), pmxcfsio.ErrHeld)
		require.ErrorIs(t, f.NodeLock("x").Take(ctx), pmxcfsio.ErrHeld)
	}
	e.clock.Advance(29 * time.Second)
	var second error
	m.set(func(op, name string) *fault {
		if op == "rmdir" && name == pmxcfsio.LockPath("x") {
			second = other.NodeLock("x").Take(ctx)
		}
		return nil
	})
	require.NoError(t, f.NodeLock("x").Take(ctx))
	require.ErrorIs(t, second, pmxcfsio.ErrHeld)
	names, err := f.List(ctx, "priv/lock")
	require.NoError(t, err)
	require.Equal(t, []string{"x"}, names)
}
