package cluster

import (
	"encoding/base32"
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
	"pveha/watchdogmux/wdclient"
)

// Daemon is a CRM or an LRM.
type Daemon struct {
	*Process
	waker     *hanode.Waker // nil if no event wakes it
	loop      iterator      // nil until it is open
	signalled bool          // SIGTERM was sent, but not handled yet
	Stopping  bool          // SIGTERM was sent at some time
	hasExited bool          // in order
	State     func() string

	roundBegan time.Duration // or its process

	LastStatus *ha.ManagerStatus // the status that a pve-ha-go LRM read last

	recording  bool
	changes    *recorder.ChangeRecorder // of a pve-ha-go LRM
	status     *ha.ManagerStatus        // the status last passed to the change recorder
	observedAt time.Duration            // when the change recorder last observed the cluster
	wrote      []time.Duration          // when a pve-ha-go CRM has learnt that its status was written
	diedAt     time.Duration
}

type iterator interface {
	Iterate() (alive bool, err error)
	RequestShutdown()
}

// The names of processes. They are part of the log, and seed the random choices of each process.
const (
	NameCRM   = "crm"
	NameLRM   = "lrm"
	NameAdmin = "person"
)

// errorPause is the pause after a round that failed before its own wait.
const errorPause = 5 * time.Second

// run is the main function of a daemon's process.
func (d *Daemon) run(open func(*Daemon) iterator) {
	d.reach(AfterStart)
	d.loop = open(d)
	for {
		if d.signalled {
			d.signalled = false
			d.loop.RequestShutdown()
		}
		d.roundBegan = d.Host.Cluster.Loop.Now()
		alive, err := d.loop.Iterate()
		if err != nil {
			d.Printf("err got unexpected error - %v", err)
		}
		if !alive {
			if d.recording {
				d.record(history.Event{Kind: history.KindStop})
			}
			d.recording = false
			d.hasExited = true
			return
		}
		if err != nil {
			d.Pause(errorPause)
		}
	}
}

// Terminate sends SIGTERM.
func (d *Daemon) Terminate() {
	d.signalled, d.Stopping = true, true
	d.wake()
}

// wake wakes the daemon because of an event.
func (d *Daemon) wake() {
	if d.waker != nil && !d.Dead() {
		d.waker.Wake()
	}
}

func (d *Daemon) entry(e ha.Entry) {
	d.Printf("%s %s", e.Level, e.Text)
	d.Host.Cluster.Observer.Logged(d, e)
}

// environment returns the settings for the environment of a daemon.
func (d *Daemon) environment() hanode.Config {
	d.waker = hanode.NewWaker()
	return hanode.Config{
		Node: d.Host.Name, Files: hanode.Pmxcfs{FS: d.Client()}, Log: d.entry, Clock: d.Clock(), Waker: d.waker,
		Boot: d.Host.BootID(), StateDir: "/nonexistent", Local: daemonDisk{d.Host.local, d}, Links: linkwatch.Config{Off: true},
	}
}

// uid returns the ID of a command. It looks like a random one.
func (d *Daemon) uid(ha.ServiceState) string {
	var b [10]byte
	for i := range b {
		b[i] = byte(d.rand.Uint32())
	}
	return base32.StdEncoding.EncodeToString(b[:])
}

// crmEnv is the real environment of a CRM, except for the parts outside the cluster.
type crmEnv struct {
	*crmpve.CRM
	*Daemon
}

var (
	_ crm.Env           = crmEnv{}
	_ crm.Waiter        = crmEnv{}
	_ crm.ProgressStore = crmEnv{}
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
	e.Printf("email %s: %s", n.Prefix, n.Subject)
	e.Host.Cluster.Observer.Notified(e.Host, n.Subject)
}

// Announce implements [crm.Notifier].
func (e crmEnv) Announce(n crm.Notice) {
	e.Printf("email %s", n.Subject)
	e.Host.Cluster.Observer.Notified(e.Host, n.Text)
}

func (d *Daemon) nativeCRM() iterator {
	cfg := d.environment()
	cfg.Record = d.beginRecord()
	env, err := crmpve.New(crmpve.Config{Config: cfg})
	if err != nil {
		panic(err) // the configuration is correct
	}
	c := crm.New(crmEnv{env, d}, crm.Config{NewUID: d.uid, Record: cfg.Record, Observer: roundRecorder{replay.NewRecorder(cfg.Record), d}})
	if d.crashesRepeatedly() {
		c.DeclineSuccession()
	}
	d.State = func() string { return string(c.State()) }
	return c
}

// lrmEnv is the same for an LRM.
type lrmEnv struct {
	*lrmpve.LRM
	*Daemon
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
		e.LastStatus = status
	}
	return status, err
}

// NodeShutdown implements [lrm.ShutdownPending].
func (e lrmEnv) NodeShutdown() (down, back bool, err error) {
	e.point()
	return e.Host.Units.Shutdown != "", e.Host.Units.Shutdown == Reboot, nil
}

func (d *Daemon) nativeLRM() iterator {
	cfg := d.environment()
	env, err := lrmpve.New(lrmpve.Config{
		Config: cfg, Workers: d.Host.Workers, Guests: guestWatcher{d.Host}, Probe: &prober{lrm: d}, Monitors: d.Host.monitors(),
		Bridges: d.Host.bridges(), Host: localHost{d.Host},
	})
	if err != nil {
		panic(err) // the configuration is correct
	}
	l := lrm.New(lrmEnv{env, d}, Agent{d.Process}, lrm.Config{
		Adopted: d.Host.Workers.adopted(), Record: d.beginRecord(), Boot: cfg.Boot, Isolation: d.isolation(env), Disk: env.LocalFiles(),
	})
	d.State = func() string { return string(l.State()) }
	return l
}

// InheritWatchdog implements [lease.Inheritor].
func (e crmEnv) InheritWatchdog() (ha.Watchdog, ha.Timeouts) { return e.inheritWatchdog(e.Node) }

// InheritWatchdog implements [lease.Inheritor].
func (e lrmEnv) InheritWatchdog() (ha.Watchdog, ha.Timeouts) { return e.inheritWatchdog(e.Node) }

func (d *Daemon) inheritWatchdog(env *hanode.Node) (ha.Watchdog, ha.Timeouts) {
	client, err := wdclient.Inherit(d.watchdogConfig())
	if err != nil {
		return nil, ha.Timeouts{}
	}
	return env.Watchdog(client), client.Timeouts()
}
