package perlcrm

import (
	"fmt"
	"slices"

	"pveha/crm/usage"
	"pveha/internal/ha"
)

// rebuildUsage calculates how loaded the nodes are, by services and by guests
// outside of HA.
func (r *round) rebuildUsage() error {
	u, guests, err := r.scheduler()
	if err != nil {
		return err
	}
	r.usage, r.inputs.Guests = u, guests
	for _, sid := range r.sids() {
		r.add(sid, usage.PlacementOf(r.services[sid], r.usage.Contains))
	}
	var others []ha.SID // outside of HA
	for sid := range guests {
		if r.services[sid] == nil {
			others = append(others, sid)
		}
	}
	slices.Sort(others)
	for _, sid := range others {
		g := guests[sid]
		r.add(sid, g.Placement(r.usage.Contains))
	}
	return nil
}

// scheduler returns the configured scheduler, without any service, and all guests.
// When its figures cannot be read, the basic scheduler takes its place: services can
// always be counted.
func (r *round) scheduler() (usage.Usage, map[ha.SID]usage.Service, error) {
	mode, err := r.scheduling.Mode, error(nil)
	var u usage.Usage
	var guests map[ha.SID]usage.Service
	switch mode {
	case SchedulerStatic:
		u, guests, err = r.weighted(mode, r.env.StaticServices, r.env.StaticNodes, usage.NewStatic)
	case SchedulerDynamic:
		u, guests, err = r.weighted(mode, r.env.DynamicServices, r.env.DynamicNodes, usage.NewDynamic)
	case SchedulerBasic:
	default:
		r.complain(ha.LevelWarning, "", "got unknown scheduler mode '%s', using 'basic'", mode)
	}
	if err != nil {
		r.complain(ha.LevelWarning, "", "fallback to 'basic' scheduler mode, init for '%s' failed - %v", mode, err)
	}
	if u == nil || err != nil {
		guests, err = r.env.BasicServices()
		u = usage.NewBasic(r.nodes.OnlineNodes())
	}
	return u, guests, err
}

// weighted returns a scheduler that goes by the CPU and memory of guests and nodes.
func (r *round) weighted(mode SchedulerMode, services func() (map[ha.SID]usage.Service, error), nodes func() (map[string]usage.NodeStats, error),
	create func([]string, map[string]usage.NodeStats, map[ha.SID]usage.Service) (*usage.Weighted, error),
) (usage.Usage, map[ha.SID]usage.Service, error) {
	guests, err := services()
	if err != nil {
		return nil, nil, err
	}
	stats, err := nodes()
	if err != nil {
		return nil, nil, fmt.Errorf("did not get %s node usage information - %w", mode, err)
	}
	u, err := create(r.nodes.OnlineNodes(), stats, guests)
	if err == nil {
		r.inputs.Nodes = stats
	}
	return u, guests, err
}

func (r *round) add(sid ha.SID, p usage.Placement) {
	if err := r.usage.Add(sid, p); err != nil {
		r.complain(ha.LevelWarning, sid, "%v", err)
	}
}

// updateUsage must be called after a change of the service's state or node.
func (s *service) updateUsage() {
	s.usage.Remove(s.sid)
	s.add(s.sid, usage.PlacementOf(s.ServiceStatus, s.usage.Contains))
}
