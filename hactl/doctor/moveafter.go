package doctor

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Limited is the kind of a note about guests that move-after cannot move, or may not.
const Limited policy.NoteKind = "limited"

// LimitedMove is one limit of the option move-after of a policy, with all guests that have it.
type LimitedMove struct {
	feasible.MoveLimit
	Policy *hacfg.Policy
	SIDs   []ha.SID
}

// Describe returns the limit as a sentence about some of its guests.
func (l LimitedMove) Describe(sids ...ha.SID) string {
	return "'move-after' of policy '" + l.Policy.ID + "': " + l.Text(snapshot.SomeOf(sids))
}

// limitedMoves returns the limits of all policies with move-after, in the order of their first guest.
func (f *Facts) limitedMoves(read func(name string) ([]byte, error)) (all []LimitedMove) {
	homes := map[ha.SID]string{}
	for sid, p := range f.Policies.Health {
		if p.MoveDelay(sid) > 0 {
			homes[sid] = f.Home(sid)
		}
	}
	type groupKey struct {
		feasible.MoveLimit
		policy string
	}
	index := map[groupKey]int{}
	limits := feasible.MoveLimits(func(name string) ([]byte, error) {
		data, _ := read(name) // it records its errors
		return data, f.Fault(name)
	}, homes)
	for _, sid := range sorted(limits) {
		p := f.Policies.Health[sid]
		for _, limit := range limits[sid] {
			key := groupKey{limit, p.ID}
			if _, seen := index[key]; !seen {
				index[key] = len(all)
				all = append(all, LimitedMove{MoveLimit: limit, Policy: p})
			}
			all[index[key]].SIDs = append(all[index[key]].SIDs, sid)
		}
	}
	return all
}

func (p *Policies) limitNotes() (notes []policy.Note) {
	for _, l := range p.LimitedMoves {
		notes = append(notes, policy.Note{Kind: Limited, Policy: l.Policy.ID, Line: l.Policy.Line, Text: l.Describe(l.SIDs...)})
	}
	return notes
}

// LimitsOf describes the limits of move-after for one guest.
func (p *Policies) LimitsOf(sid ha.SID) (texts []string) {
	for _, l := range p.LimitedMoves {
		if slices.Contains(l.SIDs, sid) {
			texts = append(texts, l.Describe(sid))
		}
	}
	return texts
}

// moveAfterLimits returns the check for the limits that are certain, or for the others.
func moveAfterLimits(verdict feasible.Verdict) func(*checkRun) {
	return func(x *checkRun) {
		for _, l := range x.Policies.LimitedMoves {
			if l.Verdict != verdict {
				continue
			}
			for _, sids := range x.byAcceptance(l.SIDs) {
				x.addFindingAt(store.PoliciesFile, l.Policy.Line, "%s", l.Describe(sids...)).aboutResources(sids)
			}
		}
	}
}
