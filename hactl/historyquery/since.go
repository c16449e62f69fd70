package historyquery

import (
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// Since returns when a service reached its current state and node, according to the local record.
// It returns 0 if the last recorded change led to another state or node, or happened while this
// node was not recording.
func (m *Machine) Since(sid ha.SID, state ha.ServiceState, node string) ha.Epoch {
	return m.last(history.KindService, sid, func(e history.Event) (counts, fits bool) {
		c := e.ServiceChange
		return c != nil && (c.From.State != c.To.State || c.From.Node != c.To.Node), c != nil && c.To.State == state && c.To.Node == node
	})
}

// WaitsSince returns when a service began to wait for a fencing confirmation.
func (m *Machine) WaitsSince(sid ha.SID, node string) ha.Epoch {
	return m.last(history.KindWaiting, sid, func(e history.Event) (counts, fits bool) { return true, e.Node == node })
}

// last finds the newest event of a service for which judge returns counts. It returns the time of
// that event if judge also returns fits and the event was not recorded late, and otherwise 0.
func (m *Machine) last(kind history.Kind, sid ha.SID, judge func(history.Event) (counts, fits bool)) (since ha.Epoch) {
	events, _ := recorder.Read(m.Dir, recorder.Filter{Only: kind}) // without a record the time is not known
	var newest history.Time
	for _, e := range events {
		if e.Kind != kind || e.SID != sid || e.Time < newest {
			continue
		}
		if counts, fits := judge(e); counts {
			newest, since = e.Time, 0
			if fits && !e.Late {
				since = ha.Epoch(e.Time.Time().Unix())
			}
		}
	}
	return since
}
