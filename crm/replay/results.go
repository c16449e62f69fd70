package replay

import (
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// results is the stored form of [decide.Results].
//
// Every stored round contains its merged results, and formats 3 and 4 contain no others. The
// masters that wrote those formats obtained each result as soon as they needed it, so their rounds
// are replayed with the merged results as an input. A round with follow-ups also lists the results
// of each plan, and is replayed from that list.
type results struct {
	Lost   map[string]bool   `json:"lost,omitempty"`
	Dead   map[string]bool   `json:"dead,omitempty"`
	Off    map[string]string `json:"off,omitempty"`
	Failed map[ha.SID]bool   `json:"failed,omitempty"`
}

var outcomes = []string{fence.Pending: "pending", fence.Confirmed: "confirmed", fence.Failed: "failed"}

func storeResults(r decide.Results) results {
	return results{
		Lost:   r.Lost,
		Dead:   only(r.Fenced, func(count int) bool { return count > 0 }),
		Off:    mapped(r.Off, func(o fence.Outcome) string { return outcomes[o] }),
		Failed: only(r.Failed, func(err error) bool { return err != nil }),
	}
}

// restore is the opposite of storeResults. Each fenced node gets the given count.
func (r results) restore(fencings int) decide.Results {
	restored := decide.Results{
		Lost:   r.Lost,
		Off:    mapped(r.Off, func(o string) fence.Outcome { return fence.Outcome(max(slices.Index(outcomes, o), 0)) }),
		Failed: mapped(r.Failed, func(bool) error { return errRecorded }),
	}
	for node, dead := range r.Dead {
		if dead {
			lazymap.Set(&restored.Fenced, node, fencings)
		}
	}
	return restored
}

// setResults stores the results of a trace, including the nodes that its facts report as lost.
func (r *round) setResults(trace *decide.Trace) {
	read := decide.Results{Lost: only(trace.Facts.Lost, func(lost bool) bool { return lost })}
	r.results = storeResults(decide.Merged(read, trace.Inputs.Results, decide.Merged(trace.FollowUps...)))
	for _, followUp := range trace.FollowUps {
		r.FollowUps = append(r.FollowUps, storeResults(followUp))
	}
}

// restoreResults is the opposite of setResults.
func (rec *recorded) restoreResults(r *round) {
	if len(r.FollowUps) == 0 {
		rec.inputs.Results = r.restore(decide.AlwaysFenced)
		return
	}
	rec.facts.Lost = r.Lost
	for _, followUp := range r.FollowUps {
		rec.followUps = append(rec.followUps, followUp.restore(1))
		for node := range followUp.Lost {
			delete(rec.facts.Lost, node) // the first round did not know yet
		}
	}
}
