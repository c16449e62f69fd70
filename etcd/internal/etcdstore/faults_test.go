package etcdstore_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/etcd/internal/etcdstore"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

// What etcd guarantees beyond the contract, and its own faults.

const status = store.ManagerStatusFile

func start(t *testing.T, quota int64) (c *cluster, clock *handClock, one, two *etcdstore.Store) {
	t.Parallel()
	c, clock = newCluster(t, newServer(t, quota)), &handClock{}
	one, two = c.open("node1", clock), c.open("node2", clock)
	return c, clock, one, two
}

func (c *cluster) client() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{c.server}, Logger: zap.NewNop()})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

func requireFile(t *testing.T, s *etcdstore.Store, name, want string) {
	t.Helper()
	data, err := s.Read(bg, name)
	require.NoError(t, err)
	require.Equal(t, want, string(data))
}

func TestStoreUnderFaults(t *testing.T) {
	t.Run("only the master writes", func(t *testing.T) {
		t.Parallel()
		w := newDaemonWorld(t, newServer(t, 0))
		old, next := w.World.CRM("node1"), w.World.CRM("node2")
		refused := func() {
			t.Helper()
			require.ErrorIs(t, old.WriteManagerStatus(&ha.ManagerStatus{MasterNode: "node1"}), store.ErrHeld)
			require.ErrorContains(t, old.Steal("vm:101", "node1", "node3"), "does not hold the lock")
			require.ErrorIs(t, old.DeleteGroups(), store.ErrHeld)
			w.Queue("arm-ha")
			_, err := old.TakeCommands()
			require.ErrorIs(t, err, store.ErrHeld)
		}
		refused()
		require.True(t, old.ManagerLock())
		require.NoError(t, old.WriteManagerStatus(&ha.ManagerStatus{MasterNode: "node1"}))
		stamp, err := next.ManagerLockStamp()
		require.NoError(t, err)
		require.True(t, next.BreakManagerLock(stamp))
		refused()
		require.NoError(t, next.Steal("vm:101", "node1", "node2"))
	})

	t.Run("write that arrives late undoes nothing", func(t *testing.T) {
		c, clock, one, two := start(t, 0)
		require.NoError(t, one.NodeLock(store.ManagerLock).Take(bg))
		c.settle()
		c.cables["node1"].Pass(false, true)
		one.SetPatience(shortPatience)
		require.ErrorIs(t, one.Under(store.ManagerLock).Write(bg, status, []byte("old master")), store.ErrTimeout)
		clock.advance(store.LockLifetime + time.Second)
		require.NoError(t, two.NodeLock(store.ManagerLock).Take(bg))
		require.NoError(t, two.Under(store.ManagerLock).Write(bg, status, []byte("new master")))
		c.mend("node1")
		requireFile(t, one, status, "new master")
		require.ErrorIs(t, one.NodeLock(store.ManagerLock).Take(bg), store.ErrHeld)
	})

	t.Run("move whose answer is lost is repeated at another member", func(t *testing.T) {
		c, clock, _, two := start(t, 0)
		from, to := store.UnitFile("node1", "web.service"), store.UnitFile("node2", "web.service")
		require.NoError(t, two.Write(bg, from, nil))
		s := c.open("node1", clock, c.server)
		c.settle()
		c.cables["node1"].Pass(true, false)
		require.NoError(t, s.Rename(bg, from, to))
		guests, err := two.Guests(bg)
		require.NoError(t, err)
		require.Equal(t, "node2", guests.Units["web.service"].Node)
		quorate, err := s.Quorate(bg)
		require.NoError(t, err)
		require.True(t, quorate)
	})

	t.Run("unit has one owner", func(t *testing.T) {
		_, _, one, two := start(t, 0)
		file := store.UnitFile("node1", "web@1.service")
		require.NoError(t, one.Write(bg, file, nil))
		require.ErrorIs(t, two.Write(bg, store.UnitFile("node2", "web@1.service"), nil), store.ErrExists)
		require.ErrorIs(t, two.Rename(bg, file, store.UnitFile("node9", "web@1.service")), store.ErrAbsent)
		require.ErrorIs(t, two.Unenroll(bg, "node1"), store.ErrExists)
		lock := store.AgentLock("node1")
		require.ErrorIs(t, one.Under(lock).Rename(bg, file, file), store.ErrHeld)
		require.NoError(t, one.NodeLock(lock).Take(bg))
		require.NoError(t, one.Under(lock).Rename(bg, file, file))
	})

	t.Run("election makes no node offline", func(t *testing.T) {
		c, _, one, _ := start(t, 0)
		c.beat(5)
		before, err := one.Members(bg)
		require.NoError(t, err)
		c.beats.advance(5 * time.Second) // nobody can beat, and then one is two seconds late
		c.cutOff["node3"] = true
		c.beat(2)
		c.mend("node3")
		after, err := one.Members(bg)
		require.NoError(t, err)
		require.Equal(t, before, after)
	})

	t.Run("process that missed compacted revisions reads again", func(t *testing.T) {
		c, _, one, two := start(t, 0)
		require.NoError(t, two.Write(bg, store.RulesFile, nil))
		c.settle()
		watcher := one.Watch(t.Context(), store.WatchConfig{})
		defer watcher.Close()
		c.cut("node1")
		require.NoError(t, two.Write(bg, status, []byte("new")))
		require.NoError(t, two.Remove(bg, store.RulesFile))
		last, err := c.client().Put(bg, "other", "")
		require.NoError(t, err)
		_, err = c.client().Compact(bg, last.Header.Revision)
		require.NoError(t, err)
		c.mend("node1")
		for missing := map[string]bool{status: true, store.RulesFile: true}; len(missing) > 0; {
			for _, e := range await.Receive(t, "a change", watcher.Events()) {
				delete(missing, e.File)
			}
		}
		requireFile(t, one, status, "new")
	})

	t.Run("full database is emptied", func(t *testing.T) {
		c, _, one, _ := start(t, 4<<20)
		lock := one.NodeLock(store.ManagerLock)
		require.NoError(t, lock.Take(bg))
		err := one.Domain(bg, store.HADomain, nil, func(ctx context.Context) (err error) {
			await.True(t, "the database is full", func() bool {
				err = one.Write(ctx, status, make([]byte, 200_000))
				return err != nil
			})
			return err
		})
		require.ErrorIs(t, err, store.ErrFull)
		require.ErrorIs(t, err, store.ErrBusy, "it may have been written")
		require.ErrorIs(t, lock.Take(bg), store.ErrFull)
		quorate, err := one.Quorate(bg)
		require.NoError(t, err)
		require.True(t, quorate)
		require.ErrorIs(t, c.attendants["node2"].Step(bg), store.ErrFull)
		require.ErrorIs(t, lock.Take(bg), store.ErrFull, "it is the turn of node1")
		c.beats.advance(2 * time.Second)
		require.ErrorIs(t, c.attendants["node2"].Step(bg), store.ErrFull)
		require.NoError(t, lock.Take(bg))
		c.beat(1)
		require.NoError(t, one.Domain(bg, store.HADomain, nil, func(context.Context) error { return nil }), "it could not be given back")
	})
}

func TestLockUnderFaults(t *testing.T) {
	t.Run("lock ages by the clock of the taker", func(t *testing.T) {
		c, _, one, _ := start(t, 0)
		require.NoError(t, one.NodeLock(store.ManagerLock).Take(bg))
		ahead := &handClock{}
		ahead.advance(24 * time.Hour)
		lock := c.open("node3", ahead).NodeLock(store.ManagerLock)
		require.ErrorIs(t, lock.Take(bg), store.ErrHeld, "by the stamp it is a day old")
		ahead.advance(store.LockLifetime)
		require.ErrorIs(t, lock.Take(bg), store.ErrHeld)
		ahead.advance(time.Second)
		require.NoError(t, lock.Take(bg))
	})

	t.Run("stamp that comes again breaks no lock", func(t *testing.T) {
		_, _, one, two := start(t, 0)
		holder, other := one.NodeLock(store.ManagerLock), two.NodeLock(store.ManagerLock)
		require.NoError(t, holder.Take(bg))
		stamp, err := other.Stamp(bg)
		require.NoError(t, err)
		require.NoError(t, holder.Release(bg))
		require.NoError(t, holder.Take(bg))
		again, err := other.Stamp(bg)
		require.NoError(t, err)
		require.Equal(t, stamp, again)
		require.ErrorIs(t, other.Break(bg, stamp), store.ErrHeld)
	})

	t.Run("node that is offline refreshes nothing", func(t *testing.T) {
		c, _, one, two := start(t, 0)
		lock := one.NodeLock(store.AgentLock("node1"))
		require.NoError(t, lock.Take(bg))
		err := one.Domain(bg, store.HADomain, nil, func(ctx context.Context) error {
			c.cutOff["node1"] = true // only its attendant stops
			c.beat(4)
			require.ErrorIs(t, lock.Take(bg), store.ErrNoQuorum)
			require.NoError(t, two.Domain(bg, store.HADomain, nil, func(context.Context) error { return nil }))
			c.mend("node1")
			return one.Write(ctx, status, nil)
		})
		require.ErrorIs(t, err, store.ErrHeld, "its domain lock was taken away")
		require.NoError(t, lock.Take(bg))
	})

	t.Run("after a restore a lock has its whole lifetime", func(t *testing.T) {
		c, clock, one, _ := start(t, 0)
		restored := newCluster(t, newServer(t, 0))
		copyKeys := func() {
			all, err := c.client().Get(bg, c.prefix, clientv3.WithPrefix())
			require.NoError(t, err)
			for _, kv := range all.Kvs {
				_, err := restored.client().Put(bg, string(kv.Key), string(kv.Value))
				require.NoError(t, err)
			}
		}
		require.NoError(t, one.NodeLock(store.ManagerLock).Take(bg))
		copyKeys()
		for range 100 {
			require.NoError(t, one.Write(bg, status, []byte("lost")))
		}
		s := c.open("node2", clock, restored.server)
		before, err := s.Versions(bg)
		require.NoError(t, err)
		clock.advance(store.LockLifetime + time.Second)
		c.cables["node2"].Pass(false, false)
		require.ErrorIs(t, s.NodeLock(store.ManagerLock).Take(bg), store.ErrHeld)
		_, err = s.Read(bg, status)
		require.ErrorIs(t, err, store.ErrAbsent)
		after, err := s.Versions(bg)
		require.NoError(t, err)
		require.NotEqual(t, before.StartTime, after.StartTime)
	})
}

// refresh makes so many refreshes at the pace of three nodes with the fast profile, and returns the size of
// the database.
func refresh(t testing.TB, c *cluster, count int) (size int64) {
	const perSecond = 2
	lock := c.open("node1", &c.beats).NodeLock(store.ManagerLock)
	for i := range count {
		require.NoError(t, lock.Take(bg))
		if i%perSecond == 0 {
			c.beats.advance(time.Second)
			for _, node := range names {
				require.NoError(t, c.attendants[node].Step(bg))
			}
		}
	}
	state, err := c.client().Status(bg, c.server)
	require.NoError(t, err)
	return state.DbSize
}

func TestOldRevisionsAreDropped(t *testing.T) {
	c, _, _, _ := start(t, 0)
	refresh(t, c, 260)
	head, err := c.client().Get(bg, c.prefix+"head")
	require.NoError(t, err)
	const minute = 60 * 5 // revisions
	_, err = c.client().Get(bg, c.prefix+"head", clientv3.WithRev(head.Header.Revision-minute))
	require.NoError(t, err)
	_, err = c.client().Get(bg, c.prefix+"head", clientv3.WithRev(head.Header.Revision-2*minute))
	require.ErrorContains(t, err, "compacted")
}

func BenchmarkDatabaseAfter100000Refreshes(b *testing.B) {
	for b.Loop() {
		b.ReportMetric(float64(refresh(b, newCluster(b, newServer(b, 0)), 100_000))/1024, "KiB")
	}
}

func TestStoreDescribesVotesAndTimes(t *testing.T) {
	_, _, one, _ := start(t, 0)
	raw, err := one.Read(bg, store.CorosyncFile)
	require.NoError(t, err)
	config := fence.Config{Corosync: hacfg.ParseCorosync(raw)}
	require.Equal(t, ha.FastTimeouts, ha.FastTimeouts.Fit(config.Corosync.Hang(0)), "the fast profile needs no lengthening")
	alone := fence.Members{"node1": {Online: true}, "node2": {}, "node3": {}}
	require.Empty(t, config.SplitBrainRisk(alone), "an offline node has no quorum")
	require.True(t, config.Corosync.Agreed(), "no sync barrier is needed")
	_, needed := config.Corosync.Quorum(func(string) bool { return true }, names)
	require.Equal(t, 2, needed)
	require.ErrorIs(t, one.Write(bg, store.CorosyncFile, nil), store.ErrDenied)
}

func TestNameIsTakenOnce(t *testing.T) {
	_, _, one, two := start(t, 0)
	address := netip.MustParseAddr("192.0.2.9")
	require.ErrorIs(t, one.Found(bg, etcdstore.Cluster{Name: "second"}), store.ErrExists)
	require.ErrorIs(t, one.Enroll(bg, "node2", address), store.ErrExists)
	require.ErrorIs(t, one.Enroll(bg, "node2/..", address), store.ErrBadName)
	require.NoError(t, one.Unenroll(bg, "node2"))
	require.ErrorIs(t, two.Write(bg, status, nil), store.ErrNoQuorum)
	require.NoError(t, one.Enroll(bg, "node2", address))
}

func TestOnlineNodesAnswerLastQuestion(t *testing.T) {
	c, _, one, _ := start(t, 0)
	ctx, stop := context.WithCancel(bg)
	var answering sync.WaitGroup
	for _, node := range names {
		answering.Go(func() {
			c.stores[node][0].Answer(ctx, func(_ context.Context, question string) string { return fmt.Sprint(strings.ToUpper(question), node) })
		})
	}
	for _, question := range []string{"a ", "b c "} {
		answers, err := one.Ask(await.Context(t), question)
		require.NoError(t, err)
		require.Len(t, answers, len(names))
		require.Equal(t, strings.ToUpper(question)+"node3", answers["node3"])
	}
	stop()
	answering.Wait()
}
