package storm

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// The Perl daemons have faults that no pve-ha-go daemon can prevent, so each violation is blamed on
// the daemon whose decision caused it. A violation by pve-ha-go fails the run. A violation by a
// Perl daemon is only counted, and compare.go checks that pve-ha-go has not made it more likely.
// Any violation without a rule in this file is blamed on pve-ha-go.

// blame records a violation by a daemon of a stack.
func (a *audit) blame(stack Stack, invariant, format string, args ...any) {
	if stack != Perl {
		a.violated(invariant, format, args...)
		return
	}
	if slices.ContainsFunc(a.perlFaults, func(v Violation) bool { return v.Invariant == invariant }) {
		return
	}
	v := Violation{invariant, a.c.loop.Now(), fmt.Sprintf(format, args...)}
	a.perlFaults = append(a.perlFaults, v)
	a.c.note("...", "a Perl daemon breaks %s: %s", invariant, v.Text)
}

// GuestRuns is called when a guest begins to run on a node. A double run belongs to the master that took the
// configuration from a running guest, or else to the LRM that made the second start.
func (a *audit) GuestRuns(second *machine) {
	for _, n := range a.c.nodes {
		first := n.guests[second.sid]
		if first == nil || first == second {
			continue
		}
		a.meter.countDoubleRun()
		culprit := cmp.Or(first.culprit, second.culprit, second.node.stacks[nameLRM])
		first.culprit, second.culprit = culprit, culprit
		a.blame(culprit, NotTwice, "%s runs on %s and on %s", second.sid, n.name, second.node.name)
	}
}

// takenFrom is called when a master has taken the configuration of a guest that runs.
func (a *audit) takenFrom(m *machine, master *process) {
	m.culprit = master.node.stacks[nameCRM]
	a.blame(m.culprit, NotTwice, "%s is taken from %s, where it runs", m.sid, m.node.name)
}

// lookForRepair clears the blame once a guest is back to a single instance, on the node that has
// its configuration.
func (a *audit) lookForRepair(m *machine) {
	only := []string{m.node.name}
	if m.culprit != "" && m.node.emu.Member() && slices.Equal(a.c.runsOn(m.sid), only) && slices.Equal(a.c.filesOn(m.sid), only) && !a.c.migrates(m.sid) {
		m.culprit = ""
	}
}

// blameForReset returns the stack of the daemon that has let the watchdog of a node expire.
func (a *audit) blameForReset(n *node) Stack {
	if n.mux == nil || n.mux.expired == "" {
		return Native // only a pve-ha-go master uses fence devices
	}
	return n.mux.expired
}

// blameForUnsettled returns who is to blame if a guest does not run exactly once after the faults have ended.
// A second copy that a Perl daemon has caused stays for as long as its node is cut off.
func (a *audit) blameForUnsettled(sid ha.SID) Stack {
	for _, n := range a.c.nodes {
		m := n.guests[sid]
		if m != nil && m.culprit == Perl && n.isolated && !slices.Contains(a.c.filesOn(sid), n.name) {
			return Perl
		}
	}
	return a.blameForOutage()
}

// blameForOutage returns who is to blame for guests that stay down. It is the Perl stack if no member runs a
// pve-ha-go daemon. A Perl CRM also does not manage the cluster while its node is in state fence, which matters
// if it holds the manager lock or if there is no other.
func (a *audit) blameForOutage() Stack {
	members, onlyPerl, stuck := 0, 0, 0
	for _, n := range a.c.nodes {
		if !n.emu.Member() {
			continue
		}
		members++
		if n.stacks[nameCRM] != Perl {
			continue
		}
		if n.stacks[nameLRM] == Perl {
			onlyPerl++
		}
		status := a.ownStatus(n)
		if status.NodeStatus[n.name] != ha.NodeFence && ha.CountFencedServices(status.ServiceStatus, n.name) == 0 {
			continue
		}
		if n.crm != nil && n.crm.state() == string(ha.CRMMaster) {
			return Perl
		}
		stuck++
	}
	if members > 0 && (stuck == members || onlyPerl == members) {
		return Perl
	}
	return Native
}
