package faults

import (
	"strconv"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// What may follow a fault at a call.
const (
	ThenNothing = "nothing"
	ThenLRM     = cluster.NameLRM // a node that is cut off restarts its LRM; one that is off boots
	ThenCRM     = cluster.NameCRM // the master restarts its CRM
)

// The delays of these restarts. The LRM restarts after it has lost its lock, and the CRM after the
// fence delay.
const (
	lrmRestartDelay = 30 * time.Second
	crmRestartDelay = 75 * time.Second
)

// leaveAt makes a node leave at a call, and restarts a daemon afterwards.
func (in *Injector) leaveAt(n *cluster.Node, call int, how, then string) {
	in.trialFaultsOver = false
	followWith := func(delay time.Duration, do func()) {
		in.Loop.After(delay, func() {
			in.trialFaultsOver = true
			do()
		})
	}
	in.SetTrigger(n, call, func() {
		in.Logf(n.Name, "leaves at call %s: %s", strconv.Itoa(call), how)
		switch {
		case then == ThenCRM:
			followWith(crmRestartDelay, func() { in.Master().WithDaemon(cluster.NameCRM, (*cluster.Daemon).Terminate) })
		case then == ThenLRM && how != cluster.PowerLoss:
			followWith(lrmRestartDelay, func() { n.WithDaemon(cluster.NameLRM, (*cluster.Daemon).Terminate) })
		case then == ThenLRM:
			followWith(time.Second, n.Revive)
		default:
			in.trialFaultsOver = true
		}
		n.Leave(how) // last, as it may end the calling process
	})
}

// quietTime is how long a cluster must be in its final state before a trial ends. It covers several rounds
// of each daemon.
const quietTime = 30 * time.Second

// endWhenSettled ends the run once the cluster has been in its final state for quietTime. quiet is how long
// it has been in that state.
func (in *Injector) endWhenSettled(quiet time.Duration) {
	switch {
	case !in.isInFinalState():
		in.Loop.After(time.Second, func() { in.endWhenSettled(0) })
	case quiet < quietTime:
		in.Loop.After(time.Second, func() { in.endWhenSettled(quiet + time.Second) })
	default:
		in.Logf("===", "settled")
		in.audit.CheckSettled()
		in.Ended = true
	}
}

// isInFinalState reports whether the faults of the cue are over and no daemon has anything left to do: HA is
// armed, the absent nodes have neither a service nor a guest, and every service is in its requested state.
func (in *Injector) isInFinalState() bool {
	status, master := in.audit.Status(), in.Master()
	if !in.trialFaultsOver || master == nil || !master.Emu.Member() || status.Disarm != nil {
		return false
	}
	for _, n := range in.Nodes {
		busy := n.Mux != nil && n.Workers.Running() != nil
		if busy || len(n.IdleQEMUs) > 0 || !n.Emu.Member() && len(n.Guests) > 0 {
			return false
		}
	}
	for _, g := range in.Scenario.Guests {
		if !in.isInRequestedState(g.SID, status.ServiceStatus[g.SID]) {
			return false
		}
	}
	return true
}

func (in *Injector) isInRequestedState(sid ha.SID, s *ha.ServiceStatus) bool {
	requested := in.audit.RequestedState(in.Master(), sid)
	if s == nil {
		return requested == ha.RequestIgnored
	}
	host := in.ByName[s.Node]
	if host == nil || !host.Emu.Member() {
		return false
	}
	if requested == ha.RequestStarted {
		return s.State == ha.Started && host.Guests[sid] != nil
	}
	return s.State == ha.Stopped
}

// placementLead is how long before the end of a period without faults a replay moves its guests into place.
const placementLead = 4 * time.Minute

// notePlacement records the commands that put each guest where it runs now, at the end of a period without faults. The
// stacks place guests differently, and a replay proves nothing if its next fault hits an empty node.
func (in *Injector) notePlacement() {
	at := max(in.Loop.Now()-placementLead, 0)
	for _, g := range in.Scenario.Guests {
		if nodes := in.RunsOn(g.SID); len(nodes) == 1 {
			in.Placements = append(in.Placements, scenario.Event{At: at, Verb: "command", Args: []string{"relocate", string(g.SID), nodes[0]}})
		}
	}
}
