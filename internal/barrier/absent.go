package barrier

import (
	"cmp"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/pmxcfsio"
)

// awaited returns those of the absent nodes that may have continued without this one. If some of them need the
// administrator, it returns only those.
//
// A node is settled if it is confirmed off, or if it had left and this node was current a moment ago. It gets
// the time to fence itself if it is unlikely to have continued, or if start-alone accepts that risk.
func (r *Barrier) awaited(v view, absent []string) []string {
	text, _ := r.env.Read(pmxcfsio.FenceOptionsFile) // without it the defaults apply
	options, _ := hacfg.ParseFenceOptions(pmxcfsio.FenceOptionsFile, text)
	var timed, unknown []string
	for _, node := range absent {
		left := slices.Contains(r.record.Left, node)
		_, confirmed := r.confirmed(node)
		_, stands := r.StandingConfirmation(node)
		switch {
		case confirmed, left && r.record.Current:
		case options.StartAlone, left, stands:
			timed = append(timed, node)
		default:
			unknown = append(unknown, node)
		}
	}
	now := r.env.Monotonic()
	lostEarlier := r.lostEarlier(v, unknown)
	unknown = slices.DeleteFunc(unknown, func(node string) bool { return slices.Contains(lostEarlier, node) })
	r.timed = len(unknown) == 0
	if !r.timed {
		r.call.timedSince = 0
		return unknown
	}
	r.call.timedSince = cmp.Or(r.call.timedSince, now)
	r.waitEnds = r.calm + SelfFenceTimeout + 1
	if len(lostEarlier) > 0 { // they may have had quorum until the administrator switched the others off
		r.waitEnds = max(r.calm, r.call.timedSince) + SelfFenceTimeout + 1
	}
	if now >= r.waitEnds {
		return nil
	}
	return slices.Sorted(slices.Values(append(timed, lostEarlier...)))
}

// lostEarlier returns those of some nodes that the cluster had lost while it still had a master, if they cannot
// have quorum by themselves. Once the other absent nodes are confirmed off, they have to fence themselves.
func (r *Barrier) lostEarlier(v view, nodes []string) []string {
	if len(nodes) == 0 || v.split() {
		return nil
	}
	master, err := r.env.ReadManagerStatus()
	if err != nil {
		return nil
	}
	lost := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		status, err := r.readStatus(node)
		return err != nil || !outlived(master, node, status)
	})
	if v.mayGoOn(func(node string) bool { return slices.Contains(lost, node) }) {
		return nil
	}
	return lost
}
