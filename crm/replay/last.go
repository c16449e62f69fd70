package replay

import (
	"pveha/crm/decide"
	"pveha/internal/history"
)

// LastInputs returns the inputs and the time of the last round recorded at or before until. The
// inputs are nil if there is no such round or its record is incomplete.
func LastInputs(events []history.Event, until history.Time) (*decide.Inputs, history.Time) {
	last := -1
	for i := range events {
		if e := &events[i]; e.Kind == history.KindRound && e.Time <= until && (last < 0 || e.Time >= events[last].Time) {
			last = i
		}
	}
	if last < 0 {
		return nil, 0
	}
	round, files := &events[last], history.Files{}
	for i := range events[:last] {
		if e := &events[i]; e.By == round.By && e.Kind == history.KindFile && e.File != nil {
			_ = files.Apply(*e.File) // restore notices that it is missing
		}
	}
	rec, err := restore(round.Round, files)
	if err != nil {
		return nil, 0
	}
	return rec.inputs, round.Time
}
