package doctor

import (
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Platform is what differs for people between the systems that the stack runs on.
type Platform struct {
	Root string // comes before the name of a cluster's file
}

// Here is the platform of this program. One for another system sets it before anything else.
var Here = Platform{Root: pmxcfsio.DefaultRoot + "/"}

// gatherUnits asks why this node would not start the units among the services.
func (m *Machine) gatherUnits(f *Facts) {
	f.local.refusals = map[ha.SID]string{}
	for _, sid := range sorted(f.resources.ByID) {
		if m.Refusal == nil || !sid.Guestless() || f.resources.ByID[sid].State == ha.RequestIgnored {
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
