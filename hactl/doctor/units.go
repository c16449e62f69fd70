package doctor

import (
	"pveha/internal/ha"
)

// The checks of the units on this node.
const (
	checkUnitRefused  = "unit-refused"
	checkUnitOutdated = "unit-outdated"
)

// gatherUnits asks why this node would not start the units among the services, and which of them are outdated.
func (m *Machine) gatherUnits(f *Facts) {
	f.local.refusals = map[ha.SID]string{}
	for _, sid := range sorted(f.Resources.ByID) {
		if m.Refusal == nil || !sid.Guestless() || f.Resources.ByID[sid].State == ha.RequestIgnored {
			continue
		}
		why, err := m.Refusal(sid.Name())
		f.local.ask("whether units can be started here", err)
		if err != nil {
			return
		}
		if why != "" {
			f.local.refusals[sid] = why
		}
	}
	m.gatherDeletedPrograms(f)
}

func (m *Machine) gatherDeletedPrograms(f *Facts) {
	f.local.deleted = map[ha.SID][]string{}
	for _, sid := range sorted(f.Resources.ByID) {
		if m.DeletedPrograms == nil || sid.Type() != ha.UnitType || f.Resources.ByID[sid].State == ha.RequestIgnored {
			continue
		}
		programs, err := m.DeletedPrograms(sid.Name())
		f.local.ask("which programs the units run", err)
		if err != nil {
			return
		}
		f.local.deleted[sid] = programs
	}
}

func outdatedUnits(x *checkRun) {
	for _, sid := range sorted(x.local.deleted) {
		for _, program := range x.local.deleted[sid] {
			x.aboutResourceOnNode(x.addFinding("%s still runs %q, which was replaced or deleted after its start", sid, program), sid, x.Node)
		}
	}
}

func refusedUnits(x *checkRun) {
	for _, sid := range sorted(x.local.refusals) {
		x.aboutResourceOnNode(x.addFinding("on this node, %s", x.local.refusals[sid]), sid, x.Node)
	}
}
