package cfsemu

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// A State is the state of pmxcfs on a node.
type State string

// The states of pmxcfs on a node.
const (
	StateRunning  State = "running"
	StateStarting State = "starting" // mounted, but calls hang until it runs
	StateStopped  State = "stopped"  // the mount point is an ordinary folder
	StateCrashed  State = "crashed"  // the mount still exists but is dead
)

// A Frontend gives processes access to a node. It is notified when pmxcfs on the node
// starts and stops. Its methods are called while the cluster is not locked.
type Frontend interface {
	// Started makes the node accessible. An error prevents the start of pmxcfs.
	Started() error
	// Stopped ends the access, either cleanly or as after a kill of the process. It may
	// be called when there is nothing to end.
	Stopped(clean bool) error
}

// Attach adds a front end to the node, and starts it if the node is running.
func (n *Node) Attach(f Frontend) error {
	n.c.mu.Lock()
	n.frontends = append(n.frontends, f)
	running := n.state == StateRunning || n.state == StateStarting
	n.c.mu.Unlock()
	if running {
		return f.Started()
	}
	return nil
}

// Start starts pmxcfs on a node after a stop or a crash. It returns when the mount
// exists; calls through it hang for Timing.Start.
func (c *Cluster) Start(name string) error {
	n, err := c.find(name)
	if err != nil {
		return err
	}
	c.telling.Wait()
	c.mu.Lock()
	c.settle()
	before := n.state
	if before == StateRunning || before == StateStarting {
		c.mu.Unlock()
		return fmt.Errorf("cfsemu: pmxcfs on %s is running already", name)
	}
	n.state = StateStarting
	run := n.run
	ends := slices.Clone(n.frontends)
	c.mu.Unlock()
	for i, f := range ends {
		if err := f.Started(); err != nil {
			for _, started := range ends[:i] {
				_ = started.Stopped(before == StateStopped) // the first error is returned
			}
			c.mu.Lock()
			if n.run == run {
				n.state = before
			}
			c.mu.Unlock()
			return fmt.Errorf("cfsemu: pmxcfs on %s does not start: %w", name, err)
		}
	}
	c.mu.Lock()
	c.settle()
	if state := n.state; n.run != run {
		c.mu.Unlock()
		_ = n.tellStopped(state) // front ends notified before they had started
		return fmt.Errorf("cfsemu: pmxcfs on %s was ended while it started", name)
	}
	defer c.mu.Unlock()
	c.joinWhenReady(n)
	return nil
}

// joinWhenReady adds a started pmxcfs to the group when it is ready.
func (c *Cluster) joinWhenReady(n *Node) {
	at, run := c.now.Add(c.cfg.Timing.Start), n.run
	if !at.After(c.now) {
		c.join(n)
		return
	}
	c.schedule(at, func() {
		if n.state == StateStarting && n.run == run {
			c.join(n)
		}
	})
}

// join adds a started pmxcfs to the group.
func (c *Cluster) join(n *Node) {
	n.state = StateRunning
	n.load()
	if c.cfg.Local {
		c.form()
		return
	}
	if n.corosync && !n.accepts.After(c.now) {
		n.attach()
	} else {
		n.detach(c.now)
		n.connectLater()
	}
	c.regroup()
	c.broadcast()
}

// load starts a new process of pmxcfs from the data on the node's disk. All state in
// memory is lost.
func (n *Node) load() {
	c := n.c
	n.started = int64(n.wall())
	n.counters = map[string]uint32{}
	for _, name := range countedPaths {
		n.counters[name] = 0
	}
	n.tree.root.walk(func(e *entry) {
		if e.poisoned() {
			e.size = 0
		}
	})
	n.recordReload()
	n.guests = guestList{}
	n.guests.rebuild(n.tree)
	n.restartLocks()
	n.kv, n.otherKV = kvStore{}, map[int]kvStore{}
	n.ips, n.online = map[int]string{}, map[int]bool{}
	n.rrd, n.rrdText = map[string]rrdEntry{}, nil
	n.texts = map[string]string{}
	n.vmlist, n.debug, n.busyOnce = "", false, false
	n.queue, n.waiting, n.lastDue, n.group = nil, nil, time.Time{}, nil
	n.clinfo, n.confVersion, n.knowsNodes = 0, 0, false
	if !c.cfg.Local {
		n.confVersion = uint64(len(c.nodes))
		n.readCorosyncConf()
	}
	n.log = clusterLog{}
	n.log.insert(n.newEntry("root", "cluster", n.pid(), 6, "starting cluster log"))
}

// pid returns an invented process ID.
func (n *Node) pid() uint32 { return uint32(1000*n.id + n.run%1000) }

// Stop stops pmxcfs on a node, like systemctl. After that the mount point is an
// ordinary folder; pending calls fail.
func (c *Cluster) Stop(name string) error { return c.end(name, StateStopped) }

// Crash kills pmxcfs on a node. The dead mount stays until the next start.
func (c *Cluster) Crash(name string) error { return c.end(name, StateCrashed) }

func (c *Cluster) end(name string, state State) error {
	n, err := c.find(name)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.settle()
	if n.state != StateRunning && n.state != StateStarting {
		c.mu.Unlock()
		return fmt.Errorf("cfsemu: pmxcfs on %s is not running: it is %s", name, n.state)
	}
	c.leave(n, state)
	c.mu.Unlock()
	return n.tellStopped(state)
}

// leave removes a stopping pmxcfs from its group. Corosync reports this to the others
// at once.
func (c *Cluster) leave(n *Node, state State) {
	n.state = state
	n.run++
	n.dropQueue(syscall.ECONNABORTED)
	n.failWaiting(syscall.ECONNABORTED)
	n.group, n.status, n.unseen = nil, nil, nil
	n.link++
	c.regroup()
	c.broadcast()
}

// crash is called for a call that crashes pmxcfs. The front ends are notified in the
// background, because the call came through one of them.
func (n *Node) crash() {
	n.c.leave(n, StateCrashed)
	n.c.telling.Go(func() { _ = n.tellStopped(StateCrashed) }) // the caller sees the errno
}

func (n *Node) tellStopped(state State) error {
	n.c.mu.Lock()
	ends := slices.Clone(n.frontends)
	n.c.mu.Unlock()
	var first error
	for _, f := range ends {
		if err := f.Stopped(state == StateStopped); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// PowerOff ends pmxcfs and corosync on a node without signing off.
func (c *Cluster) PowerOff(name string) error {
	n, err := c.find(name)
	if err != nil {
		return err
	}
	if err := c.KillCorosync(name); err != nil {
		return err
	}
	c.mu.Lock()
	running := n.state == StateRunning || n.state == StateStarting
	c.mu.Unlock()
	if !running {
		return nil
	}
	return c.Crash(name)
}

// PowerOn starts corosync and pmxcfs after PowerOff.
func (c *Cluster) PowerOn(name string) error {
	if err := c.StartCorosync(name); err != nil {
		return err
	}
	return c.Start(name)
}

// SetDelay delays changes to a node by d. Its own changes wait for this too, because
// they come back to it in order.
func (c *Cluster) SetDelay(name string, d time.Duration) error {
	n, err := c.find(name)
	if err != nil {
		return err
	}
	if d < 0 {
		return fmt.Errorf("cfsemu: a node cannot hear of changes %s early", -d)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle()
	n.delay = d
	return nil
}

// StepClock moves the wall clock of one node by d. Delays are measured with the clock
// of the cluster and do not change.
func (c *Cluster) StepClock(name string, d time.Duration) error {
	n, err := c.find(name)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle()
	n.skew += d
	return nil
}
