package doctor

import (
	"pveha/internal/ha"
)

// gatherUnits asks why this node would not start the units among the services.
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
}

func refusedUnits(x *exam) {
	for _, sid := range sorted(x.local.refusals) {
		found := x.say("on this node, %s", x.local.refusals[sid]).on(x.Node)
		found.SIDs = []ha.SID{sid}
	}
}
