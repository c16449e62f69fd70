package placement

import (
	"maps"
	"slices"

	"pveha/crm/nodestate"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// Load has the figures for a scheduler.
type Load struct {
	Guests map[ha.SID]usage.Service // also those outside of HA
	Nodes  map[string]usage.NodeStats
	Err    error // why the figures of the configured scheduler could not be read
}

// New works out how loaded the nodes are, by the services and by guests outside of HA. sids are those of
// the status, sorted.
func New(c Cluster, sids []ha.SID, mode SchedulerMode, load Load) *Placer {
	online := nodestate.States(c.Status.NodeStatus).OnlineNodes()
	p := &Placer{Cluster: c, noneClosed: !slices.ContainsFunc(online, c.Nodes.TakesNoService), sids: sids, guests: load.Guests}
	p.schedule(mode, online, load)
	for _, sid := range sids {
		p.add(sid, usage.PlacementOf(c.Status.ServiceStatus[sid], p.Usage.Contains))
	}
	failed := map[ha.SID]error{}
	for sid, g := range load.Guests {
		if c.Status.ServiceStatus[sid] != nil {
			continue
		}
		if err := p.Usage.Add(sid, g.Placement(p.Usage.Contains)); err != nil { // the sums are exact, in any order
			failed[sid] = err
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(failed)) {
		p.Warn(ha.LevelWarning, sid, "%v", failed[sid])
	}
	return p
}

// schedule sets the configured scheduler, without any service. Without its figures the basic one takes
// its place: services can always be counted.
func (p *Placer) schedule(mode SchedulerMode, online []string, load Load) {
	err := load.Err
	switch {
	case err != nil, mode == SchedulerBasic:
	case mode == SchedulerStatic:
		p.Usage, err = usage.NewStatic(online, load.Nodes, load.Guests)
	case mode == SchedulerDynamic:
		p.Usage, err = usage.NewDynamic(online, load.Nodes, load.Guests)
	default:
		p.Warn(ha.LevelWarning, "", "got unknown scheduler mode '%s', using 'basic'", mode)
	}
	if err != nil {
		p.Warn(ha.LevelWarning, "", "fallback to 'basic' scheduler mode, init for '%s' failed - %v", mode, err)
	}
	p.weighted = p.Usage != nil && err == nil
	if !p.weighted {
		p.Usage = usage.NewBasic(online).Expect(len(load.Guests))
	}
}

func (p *Placer) add(sid ha.SID, at usage.Placement) {
	if err := p.Usage.Add(sid, at); err != nil {
		p.Warn(ha.LevelWarning, sid, "%v", err)
	}
}

// Update must be called after a change of a service's state or node.
func (p *Placer) Update(sid ha.SID) {
	p.Usage.Remove(sid)
	p.add(sid, usage.PlacementOf(p.Status.ServiceStatus[sid], p.Usage.Contains))
	if p.spreadCounts != nil {
		p.spreadCounts.place(sid, p.countedOn(sid))
	}
	if p.ledger != nil && len(p.ledger.free) > 0 {
		p.bookMemory(sid)
	}
}
