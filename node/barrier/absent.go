package barrier

import (
	"cmp"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/store"
)

// updateAbsentWait returns those of the absent nodes that may have continued without this one. If some of them need the
// administrator, it returns only those.
//
// A node is settled if it is confirmed off, or if it had left and this node was current a moment ago. It gets
// the time to fence itself if it is unlikely to have continued, or if start-alone accepts that risk.
func (b *Barrier) updateAbsentWait(v view, absent []string) []string {
	text, _ := b.env.Read(store.FenceOptionsFile) // without it the defaults apply
	options, _ := hacfg.ParseFenceOptions(store.FenceOptionsFile, text)
	var timed, unknown []string
	for _, node := range absent {
		left := slices.Contains(b.record.Left, node)
		_, confirmed := b.confirmed(node)
		_, stands := b.StandingConfirmation(node)
		switch {
		case confirmed, left && b.record.Current:
		case options.StartAlone, left, stands:
			timed = append(timed, node)
		default:
			unknown = append(unknown, node)
		}
	}
	now := b.env.Monotonic()
	lostEarlier := b.lostEarlier(v, unknown)
	unknown = slices.DeleteFunc(unknown, func(node string) bool { return slices.Contains(lostEarlier, node) })
	b.timed = len(unknown) == 0
	if !b.timed {
		b.request.timedSince = 0
		return unknown
	}
	b.request.timedSince = cmp.Or(b.request.timedSince, now)
	b.waitEnds = b.stableSince + SelfFenceTimeout + 1
	if len(lostEarlier) > 0 { // they may have had quorum until the administrator switched the others off
		b.waitEnds = max(b.stableSince, b.request.timedSince) + SelfFenceTimeout + 1
	}
	if now >= b.waitEnds {
		return nil
	}
	return slices.Sorted(slices.Values(append(timed, lostEarlier...)))
}

// lostEarlier selects the nodes that the cluster had lost while it still had a master, provided
// that they cannot have quorum by themselves. Once the other absent nodes are confirmed off, these
// have no quorum and fence themselves.
func (b *Barrier) lostEarlier(v view, nodes []string) []string {
	if len(nodes) == 0 || v.allowsSplitBrain() {
		return nil
	}
	master, err := b.env.ReadManagerStatus()
	if err != nil {
		return nil
	}
	lost := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		status, err := b.readStatus(node)
		return err != nil || !outlived(master, node, status)
	})
	if v.canHaveQuorum(func(node string) bool { return slices.Contains(lost, node) }) {
		return nil
	}
	return lost
}
