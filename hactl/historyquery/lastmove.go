package historyquery

import (
	"cmp"
	"slices"

	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// Move is the last move of a service. Scripts read its JSON form.
type Move struct {
	Time  int64         `json:"time"` // of its arrival, in seconds since 1970
	From  string        `json:"from"`
	Cause history.Cause `json:"cause"`
	// Probably means that the cause is inferred. Only the record of the master that has decided the move states it.
	Probably bool   `json:"probably,omitempty"`
	Text     string `json:"text"`
}

// LastMove returns how a service came to its node, according to the local record. It returns nil if the last recorded
// move led to another node, or if there is none.
func (m *Machine) LastMove(sid ha.SID, node string) *Move {
	arrival := m.lastArrival(sid)
	if arrival == 0 {
		return nil
	}
	around := TimeRange{Since: arrival.Time(), Until: arrival.Time()}.around()
	events, _ := recorder.Read(m.Dir, around) // without a record the move is not known
	for _, line := range slices.Backward(timeline.Build(events)) {
		if line.SID != sid || line.What != timeline.Moved {
			continue
		}
		if line.Node != node {
			return nil
		}
		return &Move{Time: line.Time.Unix(), From: line.From, Cause: line.Cause, Probably: line.Probably, Text: cmp.Or(line.Why, line.Text)}
	}
	return nil
}

// lastArrival returns when the node of a service has last changed, or 0.
func (m *Machine) lastArrival(sid ha.SID) (last history.Time) {
	events, _ := recorder.Read(m.Dir, recorder.Filter{Only: history.KindService})
	for _, e := range events {
		c := e.ServiceChange
		if e.SID == sid && c != nil && c.From.Node != "" && c.From.Node != c.To.Node {
			last = max(last, e.Time)
		}
	}
	return last
}
