package agent

import (
	"context"
	"maps"
	"slices"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/supervise"
)

// Forget drops the state of the guests that do not run and are not to be kept. It does not block.
func (w *Watcher) Forget(keep func(ha.SID) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.guests, func(sid ha.SID, g *watched) bool { return !g.armed && !w.pending[sid] && !keep(sid) })
	if w.agent.cfg.Remains == nil {
		return
	}
	unneeded := slices.DeleteFunc(w.agent.cfg.Remains.AllRecorded(), func(sid ha.SID) bool { return w.guests[sid] != nil || keep(sid) })
	if len(unneeded) > 0 {
		supervise.Go(supervise.Guests, func() { w.forgetRecords(unneeded) })
	}
}

// forgetRecords removes the records of guests that were stopped outside HA, and whose configuration has left this node.
// The record of an unverified stop stays.
func (w *Watcher) forgetRecords(sids []ha.SID) {
	cfg := w.agent.cfg
	for _, sid := range sids {
		name, err := guest.ConfigName(sid, cfg.Node)
		if err != nil {
			continue
		}
		isHere, err := cfg.Files.Exists(context.Background(), name)
		if err == nil && !isHere && !cfg.Remains.Unverified(sid) {
			_ = cfg.Remains.Forget(sid) // then it stays until the next boot
		}
	}
}
