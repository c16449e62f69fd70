package invariants

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// The Perl daemons have faults that no pve-ha-go daemon can prevent, so each violation is blamed on
// the daemon whose decision caused it. A violation by pve-ha-go fails the run. A violation by a
// Perl daemon is only counted, and compare.go checks that pve-ha-go has not made it more likely.
// Any violation without a rule in this file is blamed on pve-ha-go.

// blame records a violation by a daemon of a stack.
func (a *Audit) blame(stack scenario.Stack, invariant, format string, args ...any) {
	if stack != scenario.Perl {
		a.violated(invariant, format, args...)
		return
	}
	if slices.ContainsFunc(a.perlFaults, func(v Violation) bool { return v.Invariant == invariant }) {
		return
	}
	v := Violation{invariant, a.c.Loop.Now(), fmt.Sprintf(format, args...)}
	a.perlFaults = append(a.perlFaults, v)
	a.c.Logf("...", "a Perl daemon breaks %s: %s", invariant, v.Text)
}

// GuestRuns is called when a guest begins to run on a node. A double run belongs to the master that took the
// configuration from a running guest, or else to the LRM that made the second start.
func (a *Audit) GuestRuns(second *cluster.Instance) {
	a.countStart(second.SID)
	a.homes[second.SID] = second.Node.Name
	for _, n := range a.c.Nodes {
		first := n.Guests[second.SID]
		if first == nil || first == second {
			continue
		}
		a.Meter.CountDoubleRun()
		culprit := cmp.Or(first.Culprit, second.Culprit, second.Node.Stacks[cluster.NameLRM])
		first.Culprit, second.Culprit = culprit, culprit
		a.blame(culprit, NotTwice, "%s runs on %s and on %s", second.SID, n.Name, second.Node.Name)
	}
}

// takenFrom is called when a master has taken the configuration of a guest that runs.
func (a *Audit) takenFrom(m *cluster.Instance, master *cluster.Process) {
	m.Culprit = master.Host.Stacks[cluster.NameCRM]
	m.TakenByPerl = m.Culprit == scenario.Perl
	a.blame(m.Culprit, NotTwice, "%s is taken from %s, where it runs", m.SID, m.Node.Name)
}

// lookForRepair clears the blame once a guest is back to a single instance, on the node that has
// its configuration.
func (a *Audit) lookForRepair(m *cluster.Instance) {
	only := []string{m.Node.Name}
	if m.Culprit != "" && m.Node.Emu.Member() && slices.Equal(a.c.RunsOn(m.SID), only) && slices.Equal(a.c.FilesOn(m.SID), only) && !a.c.Migrates(m.SID) {
		m.Culprit = ""
	}
	if m.TakenByPerl && m.Node.Mux.Armed(cluster.NameLRM) && slices.Equal(a.c.FilesOn(m.SID), only) {
		m.TakenByPerl = false
	}
}

// blameForFalseProtection returns who is to blame if an instance without a watchdog is marked as protected. A guest that
// is recovered counts as stopped, and therefore as protected. No master can know that a Perl master has left an instance
// of it on the target, unless the LRM there lists its guests.
func blameForFalseProtection(m *cluster.Instance) scenario.Stack {
	if m.TakenByPerl && m.Node.Stacks[cluster.NameLRM] == scenario.Perl {
		return scenario.Perl
	}
	return scenario.Native
}

// blameForReset returns the stack of the daemon that has let the watchdog of a node expire.
func (a *Audit) blameForReset(n *cluster.Node) scenario.Stack {
	if n.Mux == nil || n.Mux.Expired == "" {
		return scenario.Native // only a pve-ha-go master uses fence devices
	}
	return n.Mux.Expired
}

// blameForUnsettled returns who is to blame if a guest does not run exactly once after the faults have ended.
// A second copy that a Perl daemon has caused stays for as long as its node is cut off.
func (a *Audit) blameForUnsettled(sid ha.SID) scenario.Stack {
	for _, n := range a.c.Nodes {
		m := n.Guests[sid]
		if m != nil && m.Culprit == scenario.Perl && n.StaysCutOff && !slices.Contains(a.c.FilesOn(sid), n.Name) {
			return scenario.Perl
		}
	}
	return a.blameForOutage()
}

// blameForOutage returns who is to blame for guests that stay down. It is the Perl stack if no member runs a
// pve-ha-go daemon. A Perl CRM also does not manage the cluster while its node is in state fence, which matters
// if it holds the manager lock or if there is no other.
func (a *Audit) blameForOutage() scenario.Stack {
	members, onlyPerl, stuck := 0, 0, 0
	for _, n := range a.c.Nodes {
		if !n.Emu.Member() {
			continue
		}
		members++
		if n.Stacks[cluster.NameCRM] != scenario.Perl {
			continue
		}
		if n.Stacks[cluster.NameLRM] == scenario.Perl {
			onlyPerl++
		}
		status := a.ownStatus(n)
		if status.NodeStatus[n.Name] != ha.NodeFence && ha.CountFencedServices(status.ServiceStatus, n.Name) == 0 {
			continue
		}
		if n.CRM != nil && n.CRM.State() == string(ha.CRMMaster) {
			return scenario.Perl
		}
		stuck++
	}
	if members > 0 && (stuck == members || onlyPerl == members) {
		return scenario.Perl
	}
	return scenario.Native
}
