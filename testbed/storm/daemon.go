package storm

import (
	"encoding/base32"
	"fmt"
	"time"

	"pveha/crm"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	crmpve "pveha/crm/pve"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm"
	lrmpve "pveha/lrm/pve"
	hanode "pveha/node"
	"pveha/node/linkwatch"
	"pveha/node/recorder"
)

// daemon is a CRM or an LRM.
type daemon struct {
	*process
	waker    *hanode.Waker // nil if no event wakes it
	loop     iterator      // nil until it is open
	told     bool          // SIGTERM was sent, but not handled yet
	stopping bool          // SIGTERM was sent at some time
	state    func() string

	read *ha.ManagerStatus // the status that a pve-ha-go LRM read last

	recording bool
	witness   *recorder.ChangeRecorder // of a pve-ha-go LRM
	status    *ha.ManagerStatus        // the status last passed to the change recorder
	looked    time.Duration            // when the change recorder last observed the cluster
	wrote     []time.Duration          // when a pve-ha-go CRM has learnt that its status was written
	diedAt    time.Duration
}

type iterator interface {
	Iterate() (alive bool, err error)
	RequestShutdown()
}

const (
	nameCRM    = "crm"
	nameLRM    = "lrm"
	namePerson = "person"
)

// errorPause is the pause after a round that failed before its own wait.
const errorPause = 5 * time.Second

// run is the main function of a daemon's process.
func (d *daemon) run(open func(*daemon) iterator) {
	d.loop = open(d)
	for {
		if d.told {
			d.told = false
			d.loop.RequestShutdown()
		}
		alive, err := d.loop.Iterate()
		if err != nil {
			d.log("err got unexpected error - %v", err)
		}
		if !alive {
			if d.recording {
				d.record(history.Event{Kind: history.KindStop})
			}
			d.recording = false
			return
		}
		if err != nil {
			d.Pause(errorPause)
		}
	}
}

// terminate sends SIGTERM.
func (d *daemon) terminate() {
	d.told, d.stopping = true, true
	d.wake()
}

// wake wakes the daemon because of an event.
func (d *daemon) wake() {
	if d.waker != nil && !d.Dead() {
		d.waker.Wake()
	}
}

func (d *daemon) entry(e ha.Entry) {
	d.log("%s %s", e.Level, e.Text)
	d.node.c.observer.Logged(d, e)
}

// environment returns the settings for the environment of a daemon.
func (d *daemon) environment() hanode.Config {
	d.waker = hanode.NewWaker()
	return hanode.Config{
		Node: d.node.name, Files: hanode.Pmxcfs{FS: d.client()}, Log: d.entry, Clock: d.clock(), Waker: d.waker,
		Boot: fmt.Sprintf("%08x", d.node.boots), StateDir: "/nonexistent", Local: d.node.local, Links: linkwatch.Config{Off: true},
	}
}

// uid returns the ID of a command. It looks like a random one.
func (d *daemon) uid(ha.ServiceState) string {
	var b [10]byte
	for i := range b {
		b[i] = byte(d.rand.Uint32())
	}
	return base32.StdEncoding.EncodeToString(b[:])
}

// crmEnv is the real environment of a CRM, except for the parts outside the cluster.
type crmEnv struct {
	*crmpve.CRM
	*daemon
}

var (
	_ crm.Env    = crmEnv{}
	_ crm.Waiter = crmEnv{}
)

// OpenWatchdog implements [crm.WatchdogOpener].
func (e crmEnv) OpenWatchdog() (ha.Watchdog, error) {
	client, err := e.openWatchdog()
	return e.Watchdog(client), err
}

// StartAgent implements [fence.Agents].
func (e crmEnv) StartAgent(call fence.Call) fence.AgentRun { return e.startAgent(call) }

// Notify implements [crm.Notifier].
func (e crmEnv) Notify(n nodestate.FenceNotification) {
	e.log("email %s: %s", n.Prefix, n.Subject)
	e.node.c.observer.Notified(e.node, n.Subject)
}

// Announce implements [crm.Notifier].
func (e crmEnv) Announce(n crm.Notice) {
	e.log("email %s", n.Subject)
	e.node.c.observer.Notified(e.node, n.Text)
}

func (d *daemon) nativeCRM() iterator {
	cfg := d.environment()
	cfg.Record = d.beginRecord()
	env, err := crmpve.New(crmpve.Config{Config: cfg})
	if err != nil {
		panic(err) // the configuration is correct
	}
	c := crm.New(crmEnv{env, d}, crm.Config{NewUID: d.uid, Record: cfg.Record, Observer: tape{replay.NewRecorder(cfg.Record), d}})
	d.state = func() string { return string(c.State()) }
	return c
}

// lrmEnv is the same for an LRM.
type lrmEnv struct {
	*lrmpve.LRM
	*daemon
}

var _ lrm.Env = lrmEnv{}

// OpenWatchdog implements [lrm.WatchdogOpener].
func (e lrmEnv) OpenWatchdog() (ha.Watchdog, error) {
	client, err := e.openWatchdog()
	return e.Watchdog(client), err
}

// ReadManagerStatus implements [lrm.StatusStore].
func (e lrmEnv) ReadManagerStatus() (*ha.ManagerStatus, error) {
	status, err := e.LRM.ReadManagerStatus()
	if err == nil {
		e.read = status
	}
	return status, err
}

// NodeShutdown implements [lrm.ShutdownPending].
func (e lrmEnv) NodeShutdown() (down, back bool, err error) {
	e.point()
	return e.node.units.shutdown != "", e.node.units.shutdown == reboot, nil
}

func (d *daemon) nativeLRM() iterator {
	cfg := d.environment()
	env, err := lrmpve.New(lrmpve.Config{Config: cfg, Workers: d.node.orders, Guests: watcher{d.node}, Probe: &prober{lrm: d}, Monitors: d.node.monitors()})
	if err != nil {
		panic(err) // the configuration is correct
	}
	l := lrm.New(lrmEnv{env, d}, nil, lrm.Config{Adopted: d.node.orders.adopted(), Record: d.beginRecord(), Boot: cfg.Boot, Isolation: d.isolation(env)})
	d.state = func() string { return string(l.State()) }
	return l
}
