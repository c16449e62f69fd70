package pve

import (
	"context"

	"pveha/internal/store"
	"pveha/node"
)

// Run wakes the daemon when something has changed that a round of the LRM reads. It returns
// when the context ends.
func (l *LRM) Run(ctx context.Context) {
	statuses := l.StatusFilter()
	var sources []node.Source
	if l.workers != nil {
		sources = append(sources, node.Source{Changed: l.workers.Changed()})
	}
	if l.guests != nil {
		sources = append(sources, node.Source{Changed: l.guests.Changed(), Reset: func() { l.guests.TakeEnded() }})
	}
	if l.probe != nil {
		sources = append(sources, node.Source{Changed: l.probe.Changed()})
	}
	if l.hostChanged != nil {
		sources = append(sources, node.Source{Changed: l.hostChanged})
	}
	for _, monitor := range l.monitors {
		if changed := monitor.Changed(); changed != nil {
			sources = append(sources, node.Source{Changed: changed})
		}
	}
	l.Watch(ctx, store.WatchConfig{Files: []string{store.BarrierFile}}, sources, func(e store.Event) bool {
		switch e.Change {
		case store.QuorumChanged, store.MountBack, store.MembersChanged:
			return true
		case store.FileChanged:
			return e.File == store.BarrierFile || e.File == store.ManagerStatusFile && statuses.Update(e.File)
		case store.MountLost, store.GuestsChanged:
		}
		return false
	})
}
