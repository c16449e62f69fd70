package recording

import (
	"pveha/crm/replay"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Sizes are the CPU and memory figures on which a master based its decisions. Only a pve-ha-go
// master records them, and only those that its scheduler uses: the basic scheduler uses none, and
// the static scheduler uses no loads.
type Sizes struct {
	Time   history.Time
	Loads  bool // CPU and Mem are set too
	Nodes  map[string]usage.NodeStats
	Guests map[ha.SID]usage.ServiceStats
}

// SizesAt returns the figures of the last round at or before t. The maps are empty if none were
// recorded.
func (n *Recording) SizesAt(t history.Time) Sizes {
	in, at := replay.LastInputs(n.rounds, t)
	if in == nil {
		return Sizes{}
	}
	sizes := Sizes{Time: at, Nodes: in.Load.Nodes, Guests: map[ha.SID]usage.ServiceStats{}}
	for sid, g := range in.Load.Guests {
		if g.Stats != nil {
			sizes.Guests[sid] = *g.Stats
			sizes.Loads = sizes.Loads || g.Stats.Mem > 0
		}
	}
	return sizes
}
