package simulator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/contract"
)

// TestContractOfTheClusterFileSystem runs the test suite of the real cluster file
// system with the simulated one, as far as possible: the simulation has locks, status
// files and locations of guests, but no other files.
func TestContractOfTheClusterFileSystem(t *testing.T) {
	for _, wire := range []bool{false, true} {
		t.Run(fmt.Sprintf("wire=%t", wire), func(t *testing.T) {
			contract.RunFS(t, func(t *testing.T) contract.FSWorld { return fsWorld{newWorld(t, wire), new(sync.Mutex)} })
		})
	}
}

// fsWorld provides a simulated cluster as a cluster file system. Its nodes take turns,
// as in the simulation.
type fsWorld struct {
	*world
	turn *sync.Mutex
}

func (w fsWorld) FS(node string) contract.FS { return simFS{w, node} }

func (w fsWorld) Names() contract.FSNames {
	return contract.FSNames{
		Locks: [2]string{store.ManagerLock, store.AgentLock(w.names[1])}, Domain: store.HADomain,
		File: store.ManagerStatusFile, Counted: store.ManagerStatusFile, Guest: 101, NoGuest: 999,
	}
}

func (w fsWorld) Set(c contract.Condition, node string, on bool) error {
	if _, lacking := w.Lacks()[c]; lacking {
		return errors.ErrUnsupported
	}
	return w.world.Set(c, node, on)
}

func (w fsWorld) Lacks() map[contract.Condition]string {
	return map[contract.Condition]string{
		contract.DeadMount:  "the simulated file system is there or not there",
		contract.Domains:    "simulated daemons take turns, so they never have to wait",
		contract.Dirs:       "the simulation has the files of the HA stack alone",
		contract.Counters:   "every simulated node sees a change at once",
		contract.GuestFiles: "guests are part of a scenario",
		contract.WholeStore: "the simulator is an environment, and no store",
	}
}

// simFS is one node.
type simFS struct {
	w    fsWorld
	node string
}

// kind converts an error of the simulation to the error that the client would return.
func kind(err error) error {
	switch {
	case errors.Is(err, errNotMounted):
		return errors.Join(store.ErrNotMounted, err)
	case errors.Is(err, errReadOnly):
		return errors.Join(store.ErrNoQuorum, err)
	}
	return err
}

// do makes a call as the CRM of the node.
func (f simFS) do(call func(e *env) error) error {
	f.w.turn.Lock()
	defer f.w.turn.Unlock()
	return kind(call(f.w.nodes[f.node].crmEnv))
}

// simLock is a lock on one node.
type simLock struct {
	simFS
	name string
}

func (f simFS) Lock(name string) contract.FSLock { return simLock{f, name} }

func (l simLock) Take(context.Context) error {
	return l.do(func(e *env) error {
		if !e.take(l.name) {
			return store.ErrHeld
		}
		return nil
	})
}

func (l simLock) Release(context.Context) error {
	return l.do(func(e *env) error {
		if !e.release(l.name) {
			return store.ErrHeld
		}
		return nil
	})
}

func (f simFS) Read(_ context.Context, name string) ([]byte, error) {
	var text []byte
	err := f.do(func(e *env) error {
		if name != store.ManagerStatusFile {
			return errors.ErrUnsupported
		}
		s, err := e.ReadManagerStatus()
		if err != nil {
			return err
		}
		text = s.Encode()
		if string(text) == string((&ha.ManagerStatus{}).Encode()) {
			return store.ErrAbsent
		}
		return nil
	})
	return text, err
}

func (f simFS) Write(_ context.Context, name string, data []byte) error {
	return f.do(func(e *env) error {
		if name != store.ManagerStatusFile {
			return errors.ErrUnsupported
		}
		s, err := ha.ParseManagerStatus(name, data)
		if err != nil {
			return err
		}
		return e.WriteManagerStatus(s)
	})
}

func (f simFS) MoveGuest(_ context.Context, _ store.GuestType, id uint32, from, to string) error {
	return f.do(func(e *env) error { return e.Steal(ha.SID(fmt.Sprintf("vm:%d", id)), from, to) })
}

func (f simFS) Quorate(context.Context) (quorate bool, err error) {
	err = f.do(func(e *env) error { quorate = e.Quorate(); return e.mounted() })
	return quorate, err
}

func (f simFS) Members(context.Context) (store.Members, error) {
	m := store.Members{Node: f.node, Nodes: map[string]store.Member{}, Cluster: &store.Cluster{}}
	err := f.do(func(e *env) error {
		m.Cluster.Quorate = e.Quorate()
		members, err := e.Members()
		for name, member := range members {
			// A node without quorum sees only itself online.
			m.Nodes[name] = store.Member{Online: member.Online && (m.Cluster.Quorate || name == f.node)}
		}
		return errors.Join(err, e.mounted())
	})
	return m, err
}

func (f simFS) Guests(context.Context) (store.Guests, error) {
	g := store.Guests{ByID: map[uint32]store.Guest{}}
	err := f.do(func(e *env) error {
		services, _, err := e.Services()
		for sid, s := range services {
			var id uint32
			if _, err := fmt.Sscanf(strings.TrimPrefix(string(sid), "vm:"), "%d", &id); err == nil {
				g.ByID[id] = store.Guest{Node: s.Node, Type: store.GuestQemu}
			}
		}
		return err
	})
	return g, err
}

func (f simFS) Versions(context.Context) (store.Versions, error) {
	return store.Versions{}, errors.ErrUnsupported
}

func (f simFS) List(context.Context, string) ([]string, error) { return nil, errors.ErrUnsupported }

func (f simFS) Remove(context.Context, string) error { return errors.ErrUnsupported }

func (f simFS) TryDomain(context.Context, string, func(context.Context) error) error {
	return errors.ErrUnsupported
}

func (f simFS) Domain(context.Context, string, func(string), func(context.Context) error) error {
	return errors.ErrUnsupported
}
