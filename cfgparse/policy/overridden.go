package policy

import (
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// overridden is about the services that lose a setting of a health policy, because the policy that counts for them does
// not mention it. One that sets it to 0 does so on purpose.
func (r *reviewer) overridden() {
	p := r.policy
	r.noteLoss("move-after", func(other *hacfg.Policy, sid ha.SID) bool {
		return other.MoveAfter == nil && other.MoveDelay(sid) == 0 && p.MoveDelay(sid) > 0
	})
	r.noteLoss("max-crashes", func(other *hacfg.Policy, sid ha.SID) bool {
		return other.MaxCrashes == nil && other.CrashLimit(sid) == 0 && p.CrashLimit(sid) > 0
	})
}

func (r *reviewer) noteLoss(setting string, loses func(other *hacfg.Policy, sid ha.SID) bool) {
	byOther := map[string][]ha.SID{}
	for _, sid := range r.Members[r.policy.ID] {
		if other := r.Health[sid]; other != nil && loses(other, sid) {
			byOther[other.ID] = append(byOther[other.ID], sid)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byOther)) {
		note := newNote(Idle, r.policy, "", "does not give '%s' to %s, because policy '%s' applies instead. Set it there too",
			setting, ha.Some(byOther[id], maxNamed), id)
		note.Other = id
		r.found = append(r.found, note)
	}
}
