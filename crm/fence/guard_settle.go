package fence

import (
	"slices"

	"pveha/crm/fencestate"
	"pveha/internal/ha"
)

// Role is what a CRM can do about the recorded power-offs.
type Role int

// The roles.
const (
	// Inquorate cannot write. It notifies the administrator, because there may be no master left to do so.
	Inquorate Role = iota
	// Standby settles its own power-offs. It settles others only if no master has, as happens under the Perl stack.
	Standby
	// Master also settles those that other CRMs have left behind.
	Master
)

// foreignPowerOff is a record of another CRM, or of an earlier process.
type foreignPowerOff struct {
	fencestate.PowerOff

	seen     ha.Instant // when it was first read
	notified bool
}

// Settle reads the state, and withdraws each recorded power-off or turns it into a suspension once its result is known.
func (g *Guard) Settle(role Role) {
	unused := !g.config.Mode.UsesDevices() && len(g.own) == 0
	if g.store == nil || unused || g.storeDown {
		return
	}
	if !g.load() {
		return
	}
	g.inheritCopies()
	g.noteForeign()
	for i := range g.foreign {
		g.settleForeign(&g.foreign[i], role)
	}
	if role != Inquorate {
		g.own = slices.DeleteFunc(g.own, g.settleOwn)
		g.dropSettledCopies()
		g.checkOwnOffReport()
	}
	if role == Master {
		g.dropDoubts()
	}
}

// checkOwnOffReport suspends a device that has reported this node as off while it kept running.
func (g *Guard) checkOwnOffReport() {
	report, found := g.state.OffReportAbout(g.env.NodeName())
	if !found {
		return
	}
	lrm, err := g.store.ReadLRMStatus(report.Node)
	if err != nil || !report.WasOutlasted(g.store.BootID(), lrm.UnplannedBoot) {
		return
	}
	if g.change(func(s *fencestate.State) { s.Refute(report) }) {
		g.notify(report.Suspension())
	}
}

// dropDoubts ends the doubts about the connections of nodes that are back.
func (g *Guard) dropDoubts() {
	isOver := func(doubt fencestate.Suspension) bool { return g.isOnline(doubt.Node) }
	if slices.ContainsFunc(g.state.Doubts, isOver) {
		g.change(func(s *fencestate.State) { s.Doubts = slices.DeleteFunc(s.Doubts, isOver) })
	}
}

// Watching reports whether the result of a power-off by this CRM is still open.
func (g *Guard) Watching() bool { return len(g.own) > 0 }

// noteForeign updates the list of foreign records. It adopts one of an earlier process, if the membership has not changed since.
func (g *Guard) noteForeign() {
	known := g.foreign
	g.foreign = nil
	now := g.env.Monotonic()
	for _, record := range g.state.PowerOffs {
		i := slices.IndexFunc(known, func(f foreignPowerOff) bool { return f.SameAs(record) && f.Time == record.Time })
		fromThisNode := record.By == g.env.NodeName() && record.Membership != ""
		switch {
		case g.find(record) != nil:
		case fromThisNode && record.Membership == g.membership():
			g.own = append(g.own, &ownPowerOff{PowerOff: record, until: now.Add(g.blameTime())})
		case i >= 0:
			g.foreign = append(g.foreign, known[i])
		default:
			g.foreign = append(g.foreign, foreignPowerOff{PowerOff: record, seen: now})
		}
	}
}

// settleOwn writes what is known of a power-off, and reports whether it needs no further attention.
func (g *Guard) settleOwn(p *ownPowerOff) (done bool) {
	if p.harm != nil {
		return g.blame(p.PowerOff, *p.harm)
	}
	over := !p.switching && g.env.Monotonic() >= p.until
	recorded := slices.ContainsFunc(g.state.PowerOffs, p.SameAs)
	if recorded && (over || p.verified) {
		recorded = !g.change(func(s *fencestate.State) { s.Withdraw(p.PowerOff) })
	}
	return over && !recorded
}

func (g *Guard) settleForeign(f *foreignPowerOff, role Role) {
	age := g.env.Monotonic().Sub(f.seen)
	suspension := f.Harm(g.isOnline)
	if suspension == nil && age >= g.patience() {
		suspension = f.Abandoned()
	}
	isLeftToMaster := role == Standby && age < 2*g.patience()
	if suspension == nil || isLeftToMaster {
		return
	}
	if !f.notified {
		f.notified = true
		g.report(f.PowerOff, *suspension)
	}
	if role != Inquorate {
		g.blame(f.PowerOff, *suspension)
	}
}

func (g *Guard) blame(record fencestate.PowerOff, harm fencestate.Suspension) bool {
	return g.change(func(s *fencestate.State) { s.Blame(record, harm) })
}
