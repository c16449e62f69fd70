package hactl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// clusterWatch follows a command for the whole cluster.
type clusterWatch struct {
	*Query
	command ha.Command
	unread  time.Duration // when the command was last seen in the queue
	seen    bool          // its record
	safe    bool          // at the last look
}

// accepted reports whether the master has carried out the command, which shows tells. If not, it returns
// the verdict.
func (w *clusterWatch) accepted(ctx context.Context, s *clusterState, waited time.Duration, shows bool) (v verdict, accepted bool) {
	switch {
	case w.seen:
	case w.pending(ctx, w.command):
		w.unread, v.lines = waited, s.withWait("the CRM has not taken the command yet")
	case shows:
		w.seen = true
	case waited-w.unread >= waitGrace:
		v.err = fmt.Errorf("the master has not accepted it: the journal of pve-ha-crm on %s says why", s.manager.MasterNode)
	}
	v.blockers = v.lines
	return v, w.seen
}

func (w *clusterWatch) shutdown(ctx context.Context, s *clusterState, waited time.Duration) verdict {
	c := s.manager.Cluster()
	down := c.GoingDown()
	v, accepted := w.accepted(ctx, s, waited, down && c.AtBoot == w.command.AtBoot)
	if !accepted {
		v.blockers = append(v.blockers, "no master has begun the shutdown, and none will once its time is over: HA is still armed")
		return v
	}
	if !down {
		return verdict{err: errors.New("the shutdown was called off: by a command, or by a master that does not know it")}
	}
	v.lines = s.progress("stopped", func(l serviceLine) bool { return l.status.State == ha.Stopped }, "stopping", ha.RequestStop)
	if c.Phase == ha.ClusterOff {
		armed := w.armedNodes(ctx, s)
		if armed != nil {
			v.lines = append(v.lines, "the watchdog is still open on "+whatif.SomeOf(armed))
		}
		// The master closes its own after it has written the status.
		v.done, w.safe = w.safe && armed == nil, armed == nil
	}
	v.blockers = v.lines
	return v
}

// armedNodes returns the nodes that would be reset if they lost quorum.
func (w *clusterWatch) armedNodes(ctx context.Context, s *clusterState) (nodes []string) {
	for _, node := range s.nodes() {
		lrm := s.lrm[node]
		// An LRM names its mode before it closes its watchdog.
		closed := lrm.State == "" || lrm.State == ha.LRMWaitForAgentLock || lrm.State == ha.LRMMaintenance && s.activeServices(node) == 0
		if node == s.manager.MasterNode && (!s.isDisarmed() || s.manager.Disarm.State != ha.Disarmed) {
			closed = false
		}
		if online, err := w.Cluster.Online(ctx, node); !closed && (online || err != nil || node == s.node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (w *clusterWatch) start(ctx context.Context, s *clusterState, waited time.Duration) verdict {
	c := s.manager.Cluster()
	down := c.GoingDown()
	v, accepted := w.accepted(ctx, s, waited, !down)
	switch {
	case !accepted:
	case down || c == nil && s.isDisarmed():
		v.err = errors.New("the start was called off by another command")
	case c != nil && c.Phase == ha.ClusterWaiting:
		for _, thing := range c.Awaits {
			v.lines = append(v.lines, fmt.Sprintf("waiting for %s, for up to %d s", thing, c.Wait))
		}
	default:
		v.lines, v.done = s.progress("running", isRunning, "starting", ha.Started, ha.Fence, ha.Recovery), c == nil
	}
	return v
}

// progress counts the guests that are to run and are through, and names those that are in one of some states.
func (s *clusterState) progress(through string, isThrough func(serviceLine) bool, doing string, states ...ha.ServiceState) []string {
	var busy []string
	wanted, done := 0, 0
	for _, l := range slices.DeleteFunc(s.serviceList(), func(l serviceLine) bool { return !isWanted(l) }) {
		if wanted++; isThrough(l) {
			done++
		} else if slices.Contains(states, l.status.State) {
			busy = append(busy, fmt.Sprintf("%s (%s)", l.sid, l.place()))
		}
	}
	lines := []string{fmt.Sprintf("%d of %d guests %s", done, wanted, through)}
	if busy != nil {
		lines = append(lines, doing+" "+whatif.SomeOf(busy))
	}
	return lines
}
