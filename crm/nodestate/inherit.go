package nodestate

// InheritLRMs takes over what another tracker has seen of the LRMs. A new master then need not judge them by the
// clocks of their nodes. It must be called before the first [Tracker.View].
func (t *Tracker) InheritLRMs(earlier *Tracker) {
	for node, seen := range earlier.lrms {
		t.lrms[node] = &lrm{known: seen.known, written: seen.written, changedAt: seen.changedAt}
	}
}
