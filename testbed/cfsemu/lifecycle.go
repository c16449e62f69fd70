package cfsemu

import (
	"fmt"
	"slices"
	"time"
)

// A State is the state of pmxcfs on a node.
type State string

// The states of pmxcfs on a node.
const (
	StateRunning  State = "running"
	StateStarting State = "starting" // mounted, but calls hang until it runs
	StateStopped  State = "stopped"  // the mount point is an ordinary directory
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
	running := n.pmxcfs.state == StateRunning || n.pmxcfs.state == StateStarting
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
	c.notifying.Wait()
	c.mu.Lock()
	c.settle()
	before := n.pmxcfs.state
	if before == StateRunning || before == StateStarting {
		c.mu.Unlock()
		return fmt.Errorf("cfsemu: pmxcfs on %s is running already", name)
	}
	n.pmxcfs.state = StateStarting
	run := n.pmxcfs.run
	ends := slices.Clone(n.frontends)
	c.mu.Unlock()
	for i, f := range ends {
		if err := f.Started(); err != nil {
			for _, started := range ends[:i] {
				_ = started.Stopped(before == StateStopped) // the first error is returned
			}
			c.mu.Lock()
			if n.pmxcfs.run == run {
				n.pmxcfs.state = before
			}
			c.mu.Unlock()
			return fmt.Errorf("cfsemu: pmxcfs on %s does not start: %w", name, err)
		}
	}
	c.mu.Lock()
	c.settle()
	if state := n.pmxcfs.state; n.pmxcfs.run != run {
		c.mu.Unlock()
		_ = n.notifyStopped(state) // front ends notified before they had started
		return fmt.Errorf("cfsemu: pmxcfs on %s was ended while it started", name)
	}
	defer c.mu.Unlock()
	n.pmxcfs.joinWhenReady()
	return nil
}

// Stop stops pmxcfs on a node, like systemctl. After that the mount point is an
// ordinary directory; pending calls fail.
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
	if n.pmxcfs.state != StateRunning && n.pmxcfs.state != StateStarting {
		c.mu.Unlock()
		return fmt.Errorf("cfsemu: pmxcfs on %s is not running: it is %s", name, n.pmxcfs.state)
	}
	n.pmxcfs.leave(state)
	c.mu.Unlock()
	return n.notifyStopped(state)
}

// crash is called for a call that crashes pmxcfs. The front ends are notified in the
// background, because the call came through one of them.
func (n *Node) crash() {
	n.pmxcfs.leave(StateCrashed)
	n.c.notifying.Go(func() { _ = n.notifyStopped(StateCrashed) }) // the caller sees the errno
}

func (n *Node) notifyStopped(state State) error {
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
	running := n.pmxcfs.state == StateRunning || n.pmxcfs.state == StateStarting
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
	n.pmxcfs.delay = d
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
