package pve

import (
	"context"

	"pveha/node"
	"pveha/pmxcfsio"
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
	for _, monitor := range l.monitors {
		if changed := monitor.Changed(); changed != nil {
			sources = append(sources, node.Source{Changed: changed})
		}
	}
	l.Watch(ctx, pmxcfsio.WatchConfig{Files: []string{pmxcfsio.RollCallFile}}, sources, func(e pmxcfsio.Event) bool {
		switch e.Change {
		case pmxcfsio.QuorumChanged, pmxcfsio.MountBack, pmxcfsio.MembersChanged:
			return true
		case pmxcfsio.FileChanged:
			return e.File == pmxcfsio.RollCallFile || e.File == pmxcfsio.ManagerStatusFile && statuses.Update(e.File)
		case pmxcfsio.MountLost, pmxcfsio.GuestsChanged:
		}
		return false
	})
}
