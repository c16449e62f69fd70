package whatif

import (
	"fmt"

	"pveha/internal/ha"
)

// memoryUse is the memory of one node before and after an event, in bytes.
type memoryUse struct {
	before, after uint64
	guests        uint64 // the sum of the needs of its guests afterwards
	measured      bool   // the node has reported its usage
}

// memoryUse estimates as the master does: it starts from the figure of each node, and adds the need of each guest which
// that does not include. The sum of all guests would be too high with KSM, and is used only if a node has no figure.
func (w *world) memoryUse() map[string]*memoryUse {
	nodes, freed := map[string]*memoryUse{}, map[string]uint64{}
	for node := range w.members {
		var used uint64
		if w.needs != nil {
			used = w.needs.NodeMemory(node)
		}
		nodes[node] = &memoryUse{before: used, after: used, measured: used > 0}
	}
	for sid, guest := range w.guestSizes {
		from, to := w.places(sid, guest)
		if use := nodes[from]; use != nil {
			need := w.memoryNeed(sid, use)
			freed[from] += need
			if !use.measured || !w.Advisor().InNodeReport(sid, from) {
				use.before += need
				use.after += need
			}
		}
		if use := nodes[to]; use != nil {
			need := w.memoryNeed(sid, use)
			use.after += need
			use.guests += need
		}
	}
	for node, use := range nodes {
		use.after -= min(use.after, freed[node])
	}
	return nodes
}

// memoryNeed returns the master's figure for a guest. Where neither it nor its node has one, its limit counts.
func (w *world) memoryNeed(sid ha.SID, on *memoryUse) uint64 {
	if used := w.guestMemory(sid); used > 0 {
		return used
	}
	if on.measured {
		return uint64(w.Advisor().MemoryNeed(sid, ""))
	}
	if limits := w.guestSizes[sid].Stats; limits != nil {
		return limits.MaxMem
	}
	return 0
}

// guestMemory returns the reported usage of a guest, or 0. It is kept, because each prediction asks for all guests.
func (s *Model) guestMemory(sid ha.SID) uint64 {
	used, isKnown := s.usedMemory[sid]
	if !isKnown && s.needs != nil {
		used = s.needs.GuestMemory(sid)
		s.usedMemory[sid] = used
	}
	return used
}

// mayFitWithoutCache reports whether a lack of memory may be due only to a cache that would shrink.
func (w *world) mayFitWithoutCache(l NodeLoad) bool {
	return w.needs != nil && w.needs.MayIncludeCache(l.Node) && w.memoryUse()[l.Node].guests <= l.MemSize
}

func (l NodeLoad) shortage() string {
	return fmt.Sprintf("%s would need %s of memory, and has %s", l.Node, Gibibytes(l.UsedAfter), Gibibytes(l.MemSize))
}

// lacksReserve reports whether the additional guests leave less than five percent and less than 4 GiB of the memory.
func (l NodeLoad) lacksReserve() bool {
	reserve := min(l.MemSize/20, 4<<30)
	return l.MemSize > 0 && l.UsedAfter > max(l.UsedBefore, l.MemSize-reserve)
}
