package etcdstore_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/etcd/internal/etcdstore"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/contract"
	"pveha/testbed/nodes"
)

const noMount = "there is no mount to lose: a process that reaches no member keeps its replica, and is cut off"

type storeWorld struct {
	*cluster
	clock handClock
	fs    map[string]contract.FS
}

func (w *storeWorld) Nodes() []string            { return names }
func (w *storeWorld) FS(node string) contract.FS { return w.fs[node] }
func (w *storeWorld) Slack() int64               { return 0 }

func (w *storeWorld) Names() contract.FSNames {
	return contract.FSNames{
		Locks: [2]string{store.ManagerLock, store.AgentLock("node2")}, Domain: store.HADomain,
		File: store.ManagerStatusFile, Counted: store.ManagerStatusFile, Guest: 100, NoGuest: 4_000_000_001,
	}
}

func (w *storeWorld) Advance(seconds int64) {
	w.settle()
	w.clock.advance(time.Duration(seconds) * time.Second)
}

func (w *storeWorld) Lacks() map[contract.Condition]string {
	return map[contract.Condition]string{contract.NoFiles: noMount, contract.DeadMount: noMount}
}

func (c *cluster) Set(condition contract.Condition, node string, on bool) error {
	switch {
	case condition != contract.CutOff:
		return errors.ErrUnsupported
	case on:
		c.cut(node)
		// The members of etcd are on the nodes, so the last one has no leader.
		if left := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return c.cutOff[n] }); len(left) == 1 {
			c.cut(left[0])
		}
	default:
		c.mend(node)
	}
	return nil
}

func TestContractOfTheStore(t *testing.T) {
	t.Parallel()
	server := newServer(t, 0)
	contract.RunFS(t, func(t *testing.T) contract.FSWorld {
		t.Parallel()
		w := &storeWorld{cluster: newCluster(t, server), fs: map[string]contract.FS{}}
		for _, node := range names {
			w.fs[node] = contract.StoreFS(w.open(node, &w.clock))
		}
		require.NoError(t, w.fs["node1"].Write(bg, store.GuestFile("node1", store.GuestQemu, 100), []byte("name: one\n")))
		return w
	})
}

// daemonWorld has the environments of the daemons on etcd.
type daemonWorld struct {
	*nodes.World
	cluster *cluster
	admin   *etcdstore.Store
}

func (w *daemonWorld) Advance(seconds int64) {
	w.cluster.settle()
	w.World.Advance(seconds)
}

func (w *daemonWorld) Queue(line string) {
	queue, err := w.admin.Read(bg, store.CommandsFile)
	require.True(w.cluster.t, err == nil || errors.Is(err, store.ErrAbsent), err)
	require.NoError(w.cluster.t, w.admin.Write(bg, store.CommandsFile, append(queue, line+"\n"...)))
}

func (w *daemonWorld) Lacks() map[contract.Condition]string {
	return map[contract.Condition]string{contract.NoFiles: noMount, contract.Stale: noMount}
}

func (w *daemonWorld) Set(c contract.Condition, node string, on bool) error {
	switch c { //nolint:exhaustive // the others are those of the store
	case contract.ShuttingDown, contract.Rebooting:
		return w.World.Set(c, node, on)
	case contract.PoweredOff:
		c = contract.CutOff
		if on {
			w.Machines[node].Mux.Stop()
		}
	}
	return w.cluster.Set(c, node, on)
}

func (w *daemonWorld) CRM(node string) crm.Env { return master{w.World.CRM(node)} }

// master takes the manager lock for each write. The suite writes on any node, and etcd refuses that to
// all but the master.
type master struct{ crm.Env }

func (m master) lock() (release func()) {
	m.ManagerLock() // without it, the write fails
	return func() { m.ReleaseManagerLock() }
}

func (m master) WriteManagerStatus(s *ha.ManagerStatus) error {
	defer m.lock()()
	return m.Env.WriteManagerStatus(s)
}

func (m master) TakeCommands() (string, error) {
	defer m.lock()()
	return m.Env.TakeCommands()
}

func (m master) UpdateServices(changes map[ha.SID]crm.ServiceChange) error {
	defer m.lock()()
	return m.Env.UpdateServices(changes)
}

func (m master) WriteRules(r *hacfg.Rules) error {
	defer m.lock()()
	return m.Env.WriteRules(r)
}

func (m master) DeleteGroups() error {
	defer m.lock()()
	return m.Env.DeleteGroups()
}

func (m master) RemoveLocks(sid ha.SID, locks []string, node string) (string, error) {
	defer m.lock()()
	return m.Env.RemoveLocks(sid, locks, node)
}

func (m master) Steal(sid ha.SID, from, to string) error {
	defer m.lock()()
	return m.Env.Steal(sid, from, to)
}

// withUsage adds what only pvestatd publishes: that the VM of the suite runs.
type withUsage struct{ store.Store }

func (s withUsage) Under(lock string) store.Store { return withUsage{s.Store.Under(lock)} }

func (withUsage) Usage(context.Context) (map[string]store.UsageRow, error) {
	return map[string]store.UsageRow{"pve-vm-9.0/101": {"100", "web", "running"}}, nil
}

func newDaemonWorld(t *testing.T, server string) *daemonWorld {
	w := &daemonWorld{World: nodes.Empty(t), cluster: newCluster(t, server)}
	w.admin = w.cluster.open("node3", w.ProcessClock())
	w.WriteFiles(func(name, text string) { require.NoError(t, w.admin.Write(bg, name, []byte(text))) })
	w.Boot(func(node string) store.Store { return withUsage{w.cluster.open(node, w.ProcessClock())} })
	return w
}

func TestEnvironmentsKeepTheContract(t *testing.T) {
	t.Parallel()
	server := newServer(t, 0)
	contract.Run(t, func(t *testing.T) contract.World {
		t.Parallel()
		return newDaemonWorld(t, server)
	})
}
