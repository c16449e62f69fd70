package doctor

import (
	"slices"

	"pveha/internal/ha"
)

// Ailing is a started service whose health check fails.
type Ailing struct {
	ha.GuestHealth
	Node string
}

// ailing returns what the LRMs say that are believed, see [Survey.down].
func (s Survey) ailing() map[ha.SID]Ailing {
	if !s.Quorate {
		return nil
	}
	all := map[ha.SID]Ailing{}
	for node, lrm := range s.LRMs {
		for sid, h := range lrm.Health {
			entry := s.Manager.ServiceStatus[sid]
			// A VM may work although its agent is silent.
			fails := slices.Contains([]ha.Verdict{ha.VerdictDead, ha.VerdictLimit}, h.Verdict) ||
				sid.Guestless() && (h.Verdict == ha.VerdictSilent || h.Verdict == ha.VerdictUnproven)
			if fails && s.Online[node] && !s.silent(node) && entry != nil && entry.Node == node && entry.State == ha.Started {
				all[sid] = Ailing{h, node}
			}
		}
	}
	return all
}

func ailingServices(x *exam) {
	for _, sid := range sorted(x.Alarms.Ailing) {
		a := x.Alarms.Ailing[sid]
		x.say("%s on %s fails its health check. It is %s", sid, a.Node, a.Describe(x.LRMs[a.Node].Timestamp)).on(a.Node).about([]ha.SID{sid})
	}
}
