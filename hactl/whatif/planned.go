package whatif

import (
	"fmt"
	"maps"
	"slices"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// Maintain computes what would happen if a node went into maintenance now.
func (s *Model) Maintain(node string) (*Report, error) { return s.evacuate(Maintenance, node) }

// evacuate simulates the LRM of a node requesting maintenance mode.
func (s *Model) evacuate(event Event, node string) (*Report, error) {
	w := newWorld(s)
	if lrm := w.lrms[node]; lrm != nil && s.members[node].Online && s.status.Disarm == nil {
		lrm.Mode = ha.ModeMaintenance
	}
	if s.quorate {
		if _, err := w.run(0); err != nil {
			return nil, err
		}
	}
	down := s.outageOf(node)
	down.guests = slices.DeleteFunc(down.guests, func(sid ha.SID) bool { return s.manages(sid) && w.services[sid].Node != node })
	r, err := s.reportOf(event, down)
	if err != nil {
		return nil, err
	}
	w.judge(r)
	return r, nil
}

// Reboot computes what would happen if a node rebooted now, under the cluster's shutdown policy.
func (s *Model) Reboot(node string, policy ha.ShutdownPolicy) (r *Report, err error) {
	effect := fmt.Sprintf("stopped until %s is back, by the shutdown policy '%s'", node, policy)
	switch policy {
	case ha.PolicyMigrate:
		return s.evacuate(Reboot, node)
	case ha.PolicyFailover:
		effect = fmt.Sprintf("stopped, and recovered if %s is away for more than %d s, by the shutdown policy '%s'", node, nodestate.FenceDelay, policy)
		if r, err = s.Fail(node); err != nil {
			return nil, err
		}
		r.Event, r.Fencing, r.Seconds = Reboot, nil, 0
	case ha.PolicyFreeze, ha.PolicyConditional:
		fallthrough
	default:
		if r, err = s.report(Reboot, node); err != nil {
			return nil, err
		}
		w := newWorld(s)
		(&judgement{world: w, Report: r}).outside()
		w.noteStorages(r)
		w.weigh(r)
	}
	for _, sid := range slices.Sorted(maps.Keys(s.services)) {
		entry := s.status.ServiceStatus[sid]
		if cfg := s.services[sid]; cfg.Node == node && cfg.State == ha.RequestStarted && (entry == nil || entry.State != ha.Error) {
			r.note(Interrupted, sid, node, effect)
		}
	}
	return r, nil
}
