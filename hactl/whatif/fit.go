package whatif

import (
	"fmt"
	"maps"
	"slices"

	"pveha/crm/usage"
	"pveha/internal/ha"
)

// NodeLoad is the total CPU and memory configured for the guests on a node, before and
// after the failure, the memory in use, and the size of the node.
type NodeLoad struct {
	Node      string  `json:"node"`
	Guests    int     `json:"guests"`
	MemBefore uint64  `json:"mem_before"` // bytes
	MemAfter  uint64  `json:"mem_after"`
	MemSize   uint64  `json:"mem_size"` // 0: unknown
	CPUBefore float64 `json:"cpu_before"`
	CPUAfter  float64 `json:"cpu_after"`
	CPUSize   float64 `json:"cpu_size"` // cores, 0: unknown
	// UsedBefore and UsedAfter are the memory used by the guests and by the node itself.
	UsedBefore uint64 `json:"mem_used_before"`
	UsedAfter  uint64 `json:"mem_used_after"`
}

// MemFits reports whether there is enough memory for the additional guests.
func (l NodeLoad) MemFits() bool {
	return l.MemSize == 0 || l.UsedAfter <= l.MemSize || l.UsedAfter <= l.UsedBefore
}

// Overcommitted reports whether the additional guests fit only while the guests use less than their
// configured memory.
func (l NodeLoad) Overcommitted() bool {
	return l.MemFits() && l.MemSize > 0 && l.MemAfter > max(l.MemSize, l.MemBefore)
}

// CPUFits reports whether there are enough cores for the additional guests.
func (l NodeLoad) CPUFits() bool {
	return l.CPUSize == 0 || l.CPUAfter <= l.CPUSize || l.CPUAfter <= l.CPUBefore
}

// Gibibytes formats an amount of memory.
func Gibibytes(n uint64) string { return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30)) }

// weigh adds the load of the nodes to a report, and a problem for each node that would lack memory.
func (w *world) weigh(r *Report) {
	r.Nodes = w.loads()
	for _, l := range r.Nodes {
		switch {
		case !l.MemFits() && w.mayFitWithoutCache(l):
			r.note(Unsure, "", l.Node, l.shortage()+", but that includes its ZFS cache, whose size it does not report")
		case !l.MemFits():
			r.Problems = append(r.Problems, Problem{Kind: Memory, Node: l.Node, Name: ObjectionMemory, Text: l.shortage()})
		case l.lacksReserve():
			r.note(LowMemory, "", l.Node, fmt.Sprintf("%s would have only %s of memory left", l.Node, Gibibytes(l.MemSize-l.UsedAfter)))
		case l.MemSize == 0 && l.MemAfter > l.MemBefore:
			r.note(Unsure, "", l.Node, l.Node+" has not published how much memory it has")
		}
	}
}

// loads returns the total CPU and memory configured for the guests on every remaining
// node. Guests that are not managed by HA stay where they are.
func (w *world) loads() []NodeLoad {
	byNode := map[string]*NodeLoad{}
	for node, m := range w.members {
		if m.Online && !w.down[node] {
			size := w.nodeSizes[node]
			byNode[node] = &NodeLoad{Node: node, MemSize: size.MaxMem, CPUSize: size.MaxCPU}
		}
	}
	for sid, guest := range w.guestSizes {
		before, after := w.places(sid, guest)
		var stats usage.ServiceStats
		if guest.Stats != nil {
			stats = *guest.Stats
		}
		if l := byNode[before]; l != nil {
			l.MemBefore += stats.MaxMem
			l.CPUBefore += stats.MaxCPU
		}
		if l := byNode[after]; l != nil {
			l.Guests++
			l.MemAfter += stats.MaxMem
			l.CPUAfter += stats.MaxCPU
		}
	}
	memory := w.memoryUse()
	loads := make([]NodeLoad, 0, len(byNode))
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		l := *byNode[node]
		l.UsedBefore, l.UsedAfter = memory[node].before, memory[node].after
		loads = append(loads, l)
	}
	return loads
}

// places returns the nodes on which a guest runs before and after the failure, "" if it
// does not run.
func (w *world) places(sid ha.SID, guest usage.Service) (before, after string) {
	if guest.Running || guest.State == ha.RequestStarted {
		before = guest.Node
	}
	if s := w.Model.status.ServiceStatus[sid]; s != nil {
		before = runsOn(s)
	}
	if s := w.status.ServiceStatus[sid]; s != nil {
		return before, runsOn(s)
	}
	return before, before
}

func runsOn(s *ha.ServiceStatus) string {
	switch s.State {
	case ha.Started, ha.Migrate, ha.Relocate, ha.RequestStart, ha.RequestStop, ha.Freeze, ha.Fence:
		return s.Node
	case ha.RequestStartBalance:
		return s.Target
	case ha.Stopped, ha.Recovery, ha.Error:
	}
	return ""
}
