package replay

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// fileAdvice has what a round has learnt of guests and their policies. Most rounds have none.
const fileAdvice = "round/advice"

// advice is the entry of one guest in fileAdvice.
type advice struct {
	Flaws  map[string]string     `json:"flaws,omitempty"`  // by "WAY/FROM/TO", and "/ORIGIN" if there is one
	Lags   map[string]ha.Seconds `json:"lags,omitempty"`   // of older replicas, by the same keys
	Doubts map[string]string     `json:"doubts,omitempty"` // by the same keys
	Failed map[string]int        `json:"failed,omitempty"` // the numbers of failed moves, by the same keys
	Traits map[string]traits     `json:"traits,omitempty"` // by the same keys
	Retry  *retryPolicy          `json:"retry,omitempty"`
	Memory int64                 `json:"memory,omitempty"` // the bytes that it needs
	Spread string                `json:"spread,omitempty"` // the ID of its spread policy
	AtRest bool                  `json:"at_rest,omitempty"`
}

// traits is the stored form of the flags of a [placement.Fit].
type traits struct {
	LeavesData  bool `json:"leaves_data,omitempty"`
	LacksDisks  bool `json:"lacks_disks,omitempty"`
	IsOwnDefect bool `json:"own_defect,omitempty"`
}

// retryPolicy is the stored form of [decide.RetryPolicy].
type retryPolicy struct {
	ID       string     `json:"id"`
	Pause    ha.Seconds `json:"pause"`
	MaxPause ha.Seconds `json:"max_pause"`
	Tries    int        `json:"tries,omitempty"`
}

var (
	ways  = map[feasible.Way]string{feasible.Recovery: "recovery", feasible.Relocation: "relocation", feasible.Migration: "migration"}
	flaws = map[placement.Flaw]string{
		placement.Unasked: "unasked", placement.Flapping: "shaky", placement.NoReplica: "no-replica", placement.CannotStart: "cannot-start",
		placement.NoLink: "no-link", placement.OlderReplica: "older-replica",
	}
	doubts = map[feasible.Doubt]string{feasible.OneWay: "one-way", feasible.MayFail: "may-fail", feasible.MayCrash: "may-crash"}
)

// adviceText returns the text of fileAdvice, or "" if the round needs none.
func adviceText(facts *decide.Facts) string {
	all := map[ha.SID]*advice{}
	of := func(sid ha.SID) *advice {
		if all[sid] == nil {
			all[sid] = &advice{Flaws: map[string]string{}}
		}
		return all[sid]
	}
	for q, fit := range facts.Fits {
		key := ways[q.Way] + "/" + q.From + "/" + q.To
		if q.Origin != "" {
			key += "/" + q.Origin
		}
		if t := (traits{fit.LeavesData, fit.LacksDisks, fit.IsOwnDefect}); t != (traits{}) {
			lazymap.Set(&of(q.SID).Traits, key, t)
		}
		if fit.Flaw != placement.NoFlaw {
			of(q.SID).Flaws[key] = flaws[fit.Flaw]
		}
		if fit.Misgiving.Doubt != feasible.NoDoubt {
			lazymap.Set(&of(q.SID).Doubts, key, doubts[fit.Misgiving.Doubt])
		}
		if fit.Misgiving.Failures > 0 {
			lazymap.Set(&of(q.SID).Failed, key, fit.Misgiving.Failures)
		}
		if fit.ReplicaLag > 0 {
			lazymap.Set(&of(q.SID).Lags, key, fit.ReplicaLag)
		}
	}
	for sid, p := range facts.Retry {
		if p != (decide.RetryPolicy{}) {
			of(sid).Retry = new(retryPolicy(p))
		}
	}
	for sid, need := range facts.Needs {
		if need != 0 {
			of(sid).Memory = need
		}
	}
	for id, members := range facts.Spread {
		for _, sid := range members {
			of(sid).Spread = id
		}
	}
	for sid, why := range facts.NotStopped {
		if why == "" {
			of(sid).AtRest = true
		}
	}
	if len(all) == 0 {
		return ""
	}
	text, _ := json.Marshal(all) // it has no value that could fail
	return history.Lines(text)
}

func restoreAdvice(facts *decide.Facts, text string) error {
	var all map[ha.SID]advice
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return err
	}
	for _, sid := range slices.Sorted(maps.Keys(all)) {
		a := all[sid]
		if err := a.restoreFits(facts, sid); err != nil {
			return err
		}
		if a.Retry != nil {
			lazymap.Set(&facts.Retry, sid, decide.RetryPolicy(*a.Retry))
		}
		if a.Memory != 0 {
			lazymap.Set(&facts.Needs, sid, a.Memory)
		}
		if a.Spread != "" {
			lazymap.Set(&facts.Spread, a.Spread, append(facts.Spread[a.Spread], sid))
		}
		if a.AtRest {
			lazymap.Set(&facts.NotStopped, sid, "")
		}
	}
	return nil
}

func (a advice) restoreFits(facts *decide.Facts, sid ha.SID) error {
	keys := slices.Collect(maps.Keys(a.Flaws))
	keys = slices.AppendSeq(keys, maps.Keys(a.Doubts))
	keys = slices.AppendSeq(keys, maps.Keys(a.Traits))
	for _, key := range slices.AppendSeq(keys, maps.Keys(a.Failed)) {
		wayWord, nodes, _ := strings.Cut(key, "/")
		from, to, _ := strings.Cut(nodes, "/")
		to, origin, _ := strings.Cut(to, "/")
		way, knownWay := keyOf(ways, wayWord)
		flaw, _ := keyOf(flaws, a.Flaws[key])
		doubt, _ := keyOf(doubts, a.Doubts[key])
		if !knownWay || flaws[flaw] != a.Flaws[key] || doubts[doubt] != a.Doubts[key] {
			return fmt.Errorf("the answer %.40q to %.100q is of a newer release", strings.TrimSpace(a.Flaws[key]+" "+a.Doubts[key]), key)
		}
		fit := placement.Fit{Flaw: flaw, ReplicaLag: a.Lags[key], Misgiving: placement.Misgiving{Doubt: doubt, Failures: a.Failed[key]}}
		t := a.Traits[key]
		fit.LeavesData, fit.LacksDisks, fit.IsOwnDefect = t.LeavesData, t.LacksDisks, t.IsOwnDefect
		lazymap.Set(&facts.Fits, feasible.Question{SID: sid, From: from, To: to, Way: way, Origin: origin}, fit)
	}
	return nil
}

func keyOf[K comparable](words map[K]string, word string) (none K, found bool) {
	for key, w := range words {
		if w == word {
			return key, true
		}
	}
	return none, false
}
