package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// clusterWatch follows a command for the whole cluster.
type clusterWatch struct {
	*cli.Query
	command ha.Command
	unread  time.Duration // when the command was last seen in the queue
	seen    bool          // the shutdown or start has appeared in the manager status
	safe    bool          // the result of the last check
}

// accepted reports whether the master has executed the command, as indicated by shows. If it has not,
// accepted also returns the progress to report.
func (w *clusterWatch) accepted(ctx context.Context, s *snapshot.Snapshot, waited time.Duration, shows bool) (v Progress, accepted bool) {
	switch {
	case w.seen:
	case isPending(ctx, w.Query, w.command):
		w.unread, v.Lines = waited, s.WithWait(commandPending)
	case shows:
		w.seen = true
	case waited-w.unread >= commandGrace:
		v.Err = refusedError(s)
	}
	v.Blockers = v.Lines
	return v, w.seen
}

func (w *clusterWatch) shutdown(ctx context.Context, s *snapshot.Snapshot, waited time.Duration) Progress {
	c := s.Manager.Cluster()
	down := c.GoingDown()
	v, accepted := w.accepted(ctx, s, waited, down && c.AtBoot == w.command.AtBoot)
	if !accepted {
		v.Blockers = append(v.Blockers, "no master has begun the shutdown, and none will once its time is over: HA is still armed")
		return v
	}
	if !down {
		return Progress{Err: errors.New("the shutdown was called off: by a command, or by a master that does not know it")}
	}
	v.Lines = clusterProgress(s, "stopped", func(l snapshot.Service) bool { return l.Status.State == ha.Stopped }, "stopping", ha.RequestStop)
	if guests := guestsInBackup(s); guests != nil {
		v.Lines = append(v.Lines, fmt.Sprintf("waiting for the backup of %s; 'vzdump --stop' on that node ends it", snapshot.SomeOf(guests)))
	}
	if c.Phase == ha.ClusterOff {
		armed := w.armedNodes(ctx, s)
		if armed != nil {
			v.Lines = append(v.Lines, "the watchdog is still open on "+snapshot.SomeOf(armed))
		}
		// The master closes its own watchdog after it has written the status.
		v.Done = w.safe && armed == nil
		w.safe = armed == nil
	}
	v.Blockers = v.Lines
	return v
}

// guestsInBackup returns the guests whose stop waits for a backup job, with their nodes.
func guestsInBackup(s *snapshot.Snapshot) (guests []string) {
	for _, l := range s.ServiceList() {
		wait := s.LRM(l.Status.Node).Waits[l.SID]
		if l.Status.State == ha.RequestStop && wait.For == ha.WaitLock && wait.What == ha.LockBackup {
			guests = append(guests, fmt.Sprintf("%s (%s)", l.SID, l.Place()))
		}
	}
	return guests
}

// armedNodes returns the nodes that would be reset if they lost quorum.
func (w *clusterWatch) armedNodes(ctx context.Context, s *snapshot.Snapshot) (nodes []string) {
	members, err := w.Members(ctx)
	for _, node := range s.ManagedNodes() {
		if isWatchdogOpen(s, node) && (members[node] || err != nil || node == s.Node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// isWatchdogOpen reports whether the status files show that the LRM or the CRM of a node uses its watchdog.
func isWatchdogOpen(s *snapshot.Snapshot, node string) bool {
	isDisarmed := s.IsDisarmed() && s.Manager.Disarm.State == ha.Disarmed
	if node == s.Manager.MasterNode && !isDisarmed {
		return true
	}
	// An LRM publishes its mode before it closes its watchdog.
	state := s.LRM(node).State
	isEmptied := state == ha.LRMMaintenance && s.ActiveServices(node) == 0
	return state != "" && state != ha.LRMWaitForAgentLock && !isEmptied
}

func (w *clusterWatch) start(ctx context.Context, s *snapshot.Snapshot, waited time.Duration) Progress {
	c := s.Manager.Cluster()
	down := c.GoingDown()
	v, accepted := w.accepted(ctx, s, waited, !down)
	switch {
	case !accepted:
	case down || c == nil && s.IsDisarmed():
		v.Err = errors.New("the start was called off by another command")
	case c != nil && c.Phase == ha.ClusterWaiting:
		for _, thing := range c.Awaits {
			v.Lines = append(v.Lines, fmt.Sprintf("waiting for %s, for up to %d s", thing, c.Wait))
		}
	default:
		v.Lines, v.Done = clusterProgress(s, "running", isRunning, "starting", ha.Started, ha.Fence, ha.Recovery), c == nil
	}
	return v
}

// clusterProgress counts how many of the guests that should run are done, and lists those that are in one
// of the given states.
func clusterProgress(s *snapshot.Snapshot, through string, isThrough func(snapshot.Service) bool, doing string, states ...ha.ServiceState) []string {
	var busy []string
	wanted, done := 0, 0
	for _, l := range slices.DeleteFunc(s.ServiceList(), func(l snapshot.Service) bool { return !isWanted(l) }) {
		wanted++
		if isThrough(l) {
			done++
		} else if slices.Contains(states, l.Status.State) {
			busy = append(busy, fmt.Sprintf("%s (%s)", l.SID, l.Place()))
		}
	}
	lines := []string{platform.Sprintf("%d of %d {guests} %s", done, wanted, through)}
	if busy != nil {
		lines = append(lines, doing+" "+snapshot.SomeOf(busy))
	}
	return lines
}
