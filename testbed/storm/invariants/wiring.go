package invariants

import (
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// wiringAudit is the state for checking [HarmsOnce].
type wiringAudit struct {
	victim   *cluster.Node // of the first wrong power-off
	by       *cluster.Node // the node that ordered it
	notified bool

	bothHalves bool // each node of a split pair has ordered one
}

// HitsWrongNode is called when a miswired device is about to switch a running node off. For the other invariants, that
// is a loss of power, and so a fault of the node itself.
func (a *Audit) HitsWrongNode(by, victim *cluster.Node) {
	a.of(victim).noteFault(0)
	if !slices.Contains(by.Emu.Online(), victim.Name) {
		return // nobody can notice that a node disappears which is not a member
	}
	// The halves of a split pair have separate files, so each has to find out for itself.
	isOtherHalf := a.c.Scenario.CorosyncSettings().TwoNode && by != a.wiring.by
	if a.wiring.victim != nil && (!isOtherHalf || a.wiring.bothHalves) {
		a.violated(HarmsOnce, "%s has a miswired device switch off %s, after that has already hit %s", by.Name, victim.Name, a.wiring.victim.Name)
	}
	a.wiring.bothHalves = a.wiring.victim != nil
	a.wiring.victim, a.wiring.by = victim, by
}

func (w *wiringAudit) noteNotification(text string) {
	w.notified = w.notified || strings.Contains(text, "ha-manager fence device clear")
}

// checkWiringReported is called for a settled cluster.
func (a *Audit) checkWiringReported() {
	if a.wiring.victim != nil && !a.wiring.notified {
		a.violated(HarmsOnce, "a miswired device has switched off %s, and nobody was notified", a.wiring.victim.Name)
	}
}

// checkLastResort checks [LastResort] when a CRM starts an agent to switch a node off.
func (a *Audit) checkLastResort(by, target *cluster.Node) {
	isWithheld := a.c.Scenario.Wiring == scenario.Unproven && a.c.Fencing.Mode == hacfg.FencingHardware
	if !isWithheld || a.c.Scenario.CorosyncSettings().TwoNode {
		return
	}
	status := a.c.Records.Status(by)
	for sid, s := range status.ServiceStatus {
		if s.Node == target.Name && !status.IsProtected(sid) {
			return
		}
	}
	a.violated(LastResort, "%s switches off %s, whose services are all protected", by.Name, target.Name)
}
