// Package nodes is a test kit. It provides nodes of an emulated cluster with the real
// environments of the daemons, and a simple pmxcfs that only answers requests.
package nodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	crmpve "pveha/crm/pve"
	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm"
	lrmpve "pveha/lrm/pve"
	hanode "pveha/node"
	"pveha/node/linkwatch"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/cfsemu"
	"pveha/testbed/cfsemu/fusemount"
	"pveha/testbed/cfsemu/ipcserve"
	"pveha/testbed/contract"
	"pveha/testbed/kit/fake"
	"pveha/testbed/kit/systemdtest"
)

// Epoch is the time at which a world begins.
var Epoch = time.Unix(1_795_295_841, 0)

// processClock is the clock of a process in a simulated cluster.
type processClock struct{ *cfsemu.ManualClock }

func (c processClock) Boot() time.Duration { return c.Now().Sub(Epoch) + 100*time.Hour }

func (c processClock) Sleep(ctx context.Context, d time.Duration) error {
	fired, stop := c.Timer(d)
	defer stop()
	select {
	case <-fired:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pump advances the clock in steps of 100 ms whenever everything waits for it. Without
// it, a call that sleeps on a simulated clock would never return.
func pump(t testing.TB, clock *cfsemu.ManualClock) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(2 * time.Millisecond)
		defer ticker.Stop()
		for quiet := 0; ; {
			select {
			case <-stop:
				return
			case <-ticker.C:
			}
			if clock.Waiting() == 0 {
				quiet = 0
			} else {
				quiet++
				if quiet > 2 {
					clock.Advance(100 * time.Millisecond)
				}
			}
		}
	}()
	t.Cleanup(func() { close(stop); <-stopped })
}

// Machine is a node with the environments of its two daemons.
type Machine struct {
	Mux *Mux
	Bus *systemdtest.Bus
	CRM *CRM
	LRM *LRM
}

// CRM and LRM are environments with the waker of their daemon. If a node was switched
// on again, its first new client starts the multiplexer.
type (
	// CRM is the environment of a CRM.
	CRM struct {
		*crmpve.CRM
		Waker *hanode.Waker
		mux   *Mux
	}
	// LRM is the environment of an LRM.
	LRM struct {
		*lrmpve.LRM
		Waker *hanode.Waker
		mux   *Mux
	}
)

// OpenWatchdog connects to the multiplexer.
func (e *CRM) OpenWatchdog() (ha.Watchdog, error) {
	e.mux.Start()
	return e.CRM.OpenWatchdog()
}

// OpenWatchdog connects to the multiplexer.
func (e *LRM) OpenWatchdog() (ha.Watchdog, error) {
	e.mux.Start()
	return e.LRM.OpenWatchdog()
}

// World is an emulated cluster with real mounts and the real IPC, on a simulated clock.
// It is an [contract.World].
type World struct {
	Clock    *cfsemu.ManualClock
	Cluster  *cfsemu.Cluster
	Mounts   *fusemount.Mounts
	Machines map[string]*Machine
	Log      fake.Journal // of all daemons

	t       testing.TB
	servers *ipcserve.Servers
	names   []string
	stale   map[string]int // faults by node
	open    func(node string) store.Store
}

var _ contract.World = (*World)(nil)

var worlds atomic.Int64

// New returns a world as described in [contract.World]. The test is skipped if mounts
// are not possible or there is no dbus-daemon.
func New(t testing.TB) *World {
	t.Helper()
	if err := fusemount.Available(); err != nil {
		t.Skipf("no mounts can be made here: %v", err)
	}
	w := Empty(t)
	var err error
	w.Cluster, err = cfsemu.New(cfsemu.Config{Nodes: w.names, Clock: w.Clock})
	require.NoError(t, err)
	w.fill()
	w.Mounts, err = fusemount.Mount(w.Cluster, fusemount.Config{Dir: shortDir(t)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, w.Mounts.Close()) })
	w.servers, err = ipcserve.Serve(w.Cluster, ipcserve.Config{
		Name:        fmt.Sprintf("nodes-%d-%d-%s", os.Getpid(), worlds.Add(1), ipcserve.NodeMark),
		RestartFlag: filepath.Join(shortDir(t), ipcserve.NodeMark),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, w.servers.Close()) })
	w.Boot(func(node string) store.Store { return hanode.Pmxcfs{FS: w.files(node)} })
	return w
}

// Empty returns a world without a store and machines, for a test of another store. That test has to
// replace Queue, and Set for the conditions of the store.
func Empty(t testing.TB) *World {
	w := &World{
		t: t, Clock: cfsemu.NewManualClock(Epoch), names: []string{"node1", "node2", "node3"},
		Machines: map[string]*Machine{}, stale: map[string]int{},
	}
	pump(t, w.Clock)
	return w
}

// Boot makes the machines. open returns the store for one more process of a node.
func (w *World) Boot(open func(node string) store.Store) {
	w.open = open
	for _, name := range w.names {
		w.Machines[name] = &Machine{Mux: newMux(w.t, w.Clock.Now), Bus: systemdtest.Start(w.t)}
		w.Machines[name].CRM = w.newCRM(name)
		w.Machines[name].LRM = w.NewLRM(name, nil, nil)
	}
}

// ProcessClock returns the clock of the world as a process has it.
func (w *World) ProcessClock() clock.Clock { return processClock{w.Clock} }

// shortDir returns a directory for sockets and mounts, because the path of t.TempDir may
// be too long.
func shortDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "nodes")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return dir
}

// Published is what each node of a new world has published, by key.
var Published = map[string]string{
	"version-info": `{"release":"9.1","version":"9.2.11","repoid":"x"}`,
	"static-info":  `{"cpus":8,"memory":34359738368,"cgroup-mode":2}`,
}

// WriteFiles writes the files of a new world.
func (w *World) WriteFiles(write func(name, text string)) {
	write("ha/rules.cfg", contract.Rules)
	write("ha/groups.cfg", contract.Groups)
	write("ha/resources.cfg", `vm: 101

ct: 102
	auto-rebalance 0
	failback 0
	max_restart 2
	max_relocate 3
	state stopped

vm: 103
	group both
	max_relocate 0
	state disabled

`)
	write("nodes/"+w.names[0]+"/qemu-server/101.conf", "cores: 2\nmemory: 1024\n")
	write("nodes/"+w.names[1]+"/lxc/102.conf", "cores: 1\nmemory: 512\n")
	write("nodes/"+w.names[2]+"/qemu-server/103.conf", "cores: 2\nlock: "+contract.GuestLock+"\nmemory: 1024\n")
}

// fill gives the emulated cluster its files and figures.
func (w *World) fill() {
	n := w.Cluster.Node(w.names[0])
	w.WriteFiles(func(name, text string) { require.NoError(w.t, n.Replace(name, []byte(text)), name) })
	for _, name := range w.names {
		for key, value := range Published {
			require.NoError(w.t, w.Cluster.Node(name).IPC().SetStatus("kv/"+key, []byte(value+"\x00")))
		}
	}
	require.NoError(w.t, n.IPC().SetStatus("rrd/pve-vm-9.0/101",
		fmt.Appendf(nil, "100:web:running:0:%d:2:0.5:1073741824:536870912:0:0:0:0:0:0\x00", w.Clock.Now().Unix())))
}

// files returns the cluster file system as one process of a node uses it.
func (w *World) files(node string) *pmxcfsio.FS {
	client := ipcc.New(ipcc.Config{
		Name: w.servers.Name(node), RestartFlag: w.servers.RestartFlag(node),
		RestartGrace: 100 * time.Millisecond, RestartPoll: time.Millisecond,
	})
	w.t.Cleanup(func() { require.NoError(w.t, client.Close()) })
	fs, err := pmxcfsio.New(pmxcfsio.Config{Root: w.Mounts.Path(node), IPC: client, Clock: processClock{w.Clock}})
	require.NoError(w.t, err)
	return fs
}

// Config returns the configuration of a new environment on a node.
func (w *World) Config(name string) hanode.Config {
	return hanode.Config{
		Node: name, Files: w.open(name), Log: w.Log.Log, Clock: processClock{w.Clock}, Waker: hanode.NewWaker(),
		WatchdogSocket: w.Machines[name].Mux.path, StateDir: w.t.TempDir(), Links: linkwatch.Config{Off: true},
	}
}

func (w *World) newCRM(name string) *CRM {
	cfg := w.Config(name)
	env, err := crmpve.New(crmpve.Config{Config: cfg})
	require.NoError(w.t, err)
	w.t.Cleanup(env.Close)
	return &CRM{env, cfg.Waker, w.Machines[name].Mux}
}

// NewLRM returns the environment of another LRM process.
func (w *World) NewLRM(name string, workers lrmpve.Workers, guests lrmpve.Guests) *LRM {
	cfg := w.Config(name)
	env, err := lrmpve.New(lrmpve.Config{Config: cfg, Workers: workers, Guests: guests, SystemBus: w.Machines[name].Bus.Address})
	require.NoError(w.t, err)
	w.t.Cleanup(env.Close)
	return &LRM{env, cfg.Waker, w.Machines[name].Mux}
}

// Nodes implements [contract.World].
func (w *World) Nodes() []string { return w.names }

// CRM implements [contract.World].
func (w *World) CRM(node string) crm.Env { return w.Machines[node].CRM }

// LRM implements [contract.World].
func (w *World) LRM(node string) lrm.Env { return w.Machines[node].LRM }

// Slack implements [contract.World].
func (w *World) Slack() int64 { return 0 }

// Advance implements [contract.World].
func (w *World) Advance(seconds int64) {
	for range seconds {
		for _, name := range w.names {
			w.Machines[name].Mux.Look()
		}
		w.Clock.Advance(time.Second)
	}
	for _, name := range w.names {
		w.Machines[name].Mux.Look()
	}
}

// Took implements [contract.World]. It counts whole seconds of the clock, like the
// daemons.
func (w *World) Took(clock ha.Clock, f func()) int64 {
	before := clock.Monotonic()
	f()
	return int64(clock.Monotonic().Sub(before))
}

// Queue implements [contract.World].
func (w *World) Queue(line string) {
	n := w.Cluster.Node(w.names[0])
	text, err := n.Read(store.CommandsFile)
	if err != nil && !errors.Is(err, syscall.ENOENT) {
		require.NoError(w.t, err)
	}
	require.NoError(w.t, n.Replace(store.CommandsFile, append(text, line+"\n"...)))
}

// Resets implements [contract.World].
func (w *World) Resets(node string) (int, error) { return w.Machines[node].Mux.resets, nil }

// Lacks implements [contract.World].
func (w *World) Lacks() map[contract.Condition]string { return nil }

// Set implements [contract.World].
func (w *World) Set(c contract.Condition, node string, on bool) error {
	m := w.Machines[node]
	switch c { //nolint:exhaustive // the suite of the cluster file system has its own conditions
	case contract.CutOff:
		if on {
			return w.Cluster.Partition(node)
		}
		return w.Cluster.Heal(node)
	case contract.NoFiles:
		if on {
			return w.Cluster.Crash(node)
		}
		return w.Cluster.Start(node)
	case contract.Stale:
		if !on {
			w.Cluster.RemoveFault(w.stale[node])
			return nil
		}
		id, err := w.Cluster.Inject(cfsemu.Fault{
			Node: node, Op: cfsemu.OpIPC, Path: "get_fs_version", Kind: cfsemu.FaultError, Errno: syscall.EIO,
		})
		w.stale[node] = id
		return err
	case contract.PoweredOff:
		if on {
			m.Mux.Stop()
			return w.Cluster.PowerOff(node)
		}
		return w.Cluster.PowerOn(node)
	case contract.ShuttingDown:
		m.Bus.SetJobs("shutdown.target", "poweroff.target")
	case contract.Rebooting:
		m.Bus.SetJobs("shutdown.target", "reboot.target")
	default:
		return errors.ErrUnsupported
	}
	return nil
}
