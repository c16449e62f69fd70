package recording

import (
	"pveha/crm/replay"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Sizes are the figures with which a master has decided. Only a pve-ha-go master records them, and only
// those that its scheduler uses: none with the basic one, and no loads with the static one.
type Sizes struct {
	Time   history.Time
	Loads  bool // CPU and Mem are set too
	Nodes  map[string]usage.NodeStats
	Guests map[ha.SID]usage.ServiceStats
}

// SizesAt returns the figures of the last round until a time. Its maps are empty if there are none.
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
