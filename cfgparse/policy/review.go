package policy

import (
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// The kinds of notes that only [Applied.Review] makes.
const (
	BadStartup NoteKind = "bad-startup" // the setting "startup" of a guest is invalid
	Unmarked   NoteKind = "unmarked"    // an entry lacks the mark that its guest has
	Markless   NoteKind = "markless"    // the guest has none
	Misspelled NoteKind = "misspelled"  // a tag or a command does not mean what it seems to
	Idle       NoteKind = "idle"        // a part of the policy does nothing for some services, or for all
	Futile     NoteKind = "futile"      // the whole policy can do nothing for any service that it lists
)

// maxNamed is how many services a note names.
const maxNamed = 10

// Counts reports whether a policy does something for a service. Of an order policy "after" holds for
// each member, whichever policy counts for it.
func (a *Applied) Counts(p *hacfg.Policy, sid ha.SID) bool {
	_, member := slices.BinarySearch(a.Members[p.ID], sid)
	counts := a.Of(p.Type)[sid]
	return member && (p.After != nil || counts != nil && counts.ID == p.ID)
}

// Served returns the services for which a policy counts, sorted.
func (a *Applied) Served(p *hacfg.Policy) []ha.SID {
	return only(a.Members[p.ID], func(sid ha.SID) bool { return a.Counts(p, sid) })
}

func only(sids []ha.SID, keep func(ha.SID) bool) []ha.SID {
	return slices.DeleteFunc(slices.Clone(sids), func(sid ha.SID) bool { return !keep(sid) })
}

// Review returns what else the administrator should know about the policies that were applied, in the order of
// the file. The daemons do not need it, and it asks for more traits than [Apply].
func (a *Applied) Review(file *hacfg.Policies, c Cluster) []Note {
	r := reviewer{Applied: a, Cluster: c, reported: map[ha.SID]bool{}}
	for _, p := range file.List {
		if _, applied := a.Members[p.ID]; !applied {
			continue
		}
		r.policy = p
		r.lists()
		served := a.Served(p)
		r.reach(served)
		r.otherCase()
		switch p.Type {
		case hacfg.OrderPolicy:
			r.order(served)
		case hacfg.HealthPolicy:
			r.health(served)
			r.overridden()
		case hacfg.SpreadPolicy:
			r.spread(served)
		case hacfg.RetryPolicy:
		}
	}
	return r.found
}

type reviewer struct {
	*Applied
	Cluster
	policy   *hacfg.Policy
	found    []Note
	reported map[ha.SID]bool // their invalid "startup"
	// spelled has the services by the lower case of their tags, and then by their spelling. It is nil until it is needed.
	spelled map[string]map[string][]ha.SID
}

// about adds a note if there are services. format has a place for them.
func (r *reviewer) about(kind NoteKind, sids []ha.SID, format string) {
	if len(sids) > 0 {
		r.found = append(r.found, newNote(kind, r.policy, "", format, ha.Some(sids, maxNamed)))
	}
}

func (r *reviewer) idle(text string) {
	r.found = append(r.found, newNote(Idle, r.policy, "", "%s", text))
}

// with returns the services whose guests are known to have a property.
func (r *reviewer) with(sids []ha.SID, has func(guest.Traits) bool) []ha.SID {
	return only(sids, func(sid ha.SID) bool {
		t := r.Traits(sid)
		return !t.Unread && has(t)
	})
}

// configured returns the services of a list that are HA resources, sorted.
func (r *reviewer) configured(list []hacfg.Named) []ha.SID {
	all := map[ha.SID]bool{}
	for _, n := range list {
		sid := r.service(n)
		if _, ok := r.Services[sid]; ok {
			all[sid] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func ofType(sids []ha.SID, typ string) []ha.SID {
	return only(sids, func(sid ha.SID) bool { return sid.Type() == typ })
}

func (r *reviewer) lists() {
	named := slices.Concat(r.policy.Services, r.policy.After)
	r.about(Idle, only(r.configured(named), func(sid ha.SID) bool { return r.Services[sid].State == ha.RequestIgnored }),
		"leaves out what HA ignores: %s")
	bare := r.configured(slices.DeleteFunc(named, func(n hacfg.Named) bool { return n.Mark != "" || n.SID.Guestless() }))
	r.about(Unmarked, r.with(bare, func(t guest.Traits) bool { return t.Mark != "" }),
		platform.Text("names %s by its ID alone, so a new {guest} with the same ID would inherit it"))
	r.about(Markless, r.with(bare, func(t guest.Traits) bool { return t.Mark == "" }),
		platform.Text("cannot tell %s from a new {guest} with the same ID, for lack of a UUID or a MAC address on net0"))
}

// reach is about services for which another policy counts. That a narrower one does is no surprise.
func (r *reviewer) reach(served []ha.SID) {
	p, others := r.policy, map[string][]ha.SID{}
	for _, sid := range r.Members[p.ID] {
		if other := r.Of(p.Type)[sid]; !r.Counts(p, sid) && (len(served) == 0 || breadth(other) == breadth(p)) {
			others[other.ID] = append(others[other.ID], sid)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(others)) {
		r.about(Idle, others[id], "gives way to policy '"+id+"' for %s")
	}
	if len(r.Members[p.ID]) == 0 && slices.Contains(r.RegisteredTags, p.Tag) {
		r.idle("applies to nothing: no HA resource has the tag '" + p.Tag + "'")
	}
	switch {
	case p.Pool == "" || len(r.Members[p.ID]) > 0:
	case r.Pools.Has(p.Pool):
		r.idle("applies to nothing: no HA resource is in the pool '" + p.Pool + "'. The pools below it do not count")
	default:
		r.idle("applies to nothing: there is no pool '" + p.Pool + "'")
	}
}

func (r *reviewer) spread(served []ha.SID) {
	if len(served) == 1 {
		r.about(Idle, served, "has nothing to keep apart: it applies only to %s")
	}
}

// otherCase is about guests whose tag is that of the policy in other letters. Anybody may set such a tag, so it
// does not count. Only the first policy for a tag tells.
func (r *reviewer) otherCase() {
	tag := r.policy.Tag
	if tag == "" {
		return
	}
	if r.spelled == nil {
		r.spelled = map[string]map[string][]ha.SID{}
		for _, sid := range slices.Sorted(maps.Keys(r.Services)) {
			for _, own := range r.Traits(sid).Tags {
				lower := strings.ToLower(own)
				if r.spelled[lower] == nil {
					r.spelled[lower] = map[string][]ha.SID{}
				}
				r.spelled[lower][own] = append(r.spelled[lower][own], sid)
			}
		}
	}
	spellings := r.spelled[strings.ToLower(tag)]
	delete(r.spelled, strings.ToLower(tag))
	for _, own := range slices.Sorted(maps.Keys(spellings)) {
		left := only(spellings[own], func(sid ha.SID) bool { return !slices.Contains(r.Traits(sid).Tags, tag) })
		if len(left) > 0 && !slices.Contains(r.RegisteredTags, own) {
			r.found = append(r.found, newNote(Misspelled, r.policy, "", platform.Text("does not apply to %s: the tag there is '%s', and only '%s' counts. Change the tag of the {guest}"),
				ha.Some(left, maxNamed), own, tag))
		}
	}
}

// inQuotes reports whether a command of several words stands in one pair of quotes.
func inQuotes(command string) bool {
	return strings.IndexAny(command, `"'`) == 0 && strings.IndexByte(command[1:], command[0]) == len(command)-2 && strings.Contains(command, " ")
}

func (r *reviewer) order(served []ha.SID) {
	p := r.policy
	first := r.configured(p.After)
	for _, sid := range slices.Concat(served, first) {
		if bad := r.Traits(sid).BadStartup; bad != "" && !r.reported[sid] {
			r.reported[sid] = true
			r.found = append(r.found, newNote(BadStartup, p, sid, "uses 'startup' of %s, which is invalid and counts as absent: '%s'", sid, bad))
		}
	}
	switch {
	case !p.AwaitAgent:
	case p.After == nil:
		r.idle("has 'ready agent' without 'after', so it waits for no agent")
	default:
		r.about(Idle, r.with(first, func(t guest.Traits) bool { return !t.Agent }), platform.Text("cannot wait for an agent of %s: without one a {guest} is ready when it runs"))
	}
}

// mayAffect reports whether the health policy can do anything for a service. A container may get its command later.
func (r *reviewer) mayAffect(sid ha.SID) bool {
	p := r.policy
	if p.MaxCrashes != nil && r.Services[sid].MaxRelocate > 0 {
		return true
	}
	if p.MoveAfter != nil && sid.Type() != ha.UnitType {
		return true
	}
	if sid.Guestless() {
		return sid.Type() == ha.UnitType && (p.Command+p.TCP+p.HTTP != "" || namesNeeds(p))
	}
	return sid.Type() == "vm" && p.TCP+p.HTTP == "" || p.Command != "" || p.TCP+p.HTTP == "" && p.MaxCrashes == nil
}

func (r *reviewer) health(served []ha.SID) {
	if inQuotes(r.policy.Command) {
		r.found = append(r.found, newNote(Misspelled, r.policy, "",
			"has its command in quotes, so the shell of the container takes all of it for the name of a program. Remove the quotes"))
	}
	p, containers, units := r.policy, ofType(served, "ct"), ofType(served, ha.UnitType)
	if p.Services != nil && len(served) > 0 && !slices.ContainsFunc(served, r.mayAffect) {
		r.about(Futile, served, "can have no effect on %s: a unit needs 'command', 'tcp', 'http', 'interfaces', 'mounts' or 'max-crashes', an address is watched without"+
			" a policy, 'tcp' and 'http' are only for units, and 'max-crashes' needs a 'max_relocate' above 0")
		return
	}
	r.moves(served)
	if p.TCP+p.HTTP != "" {
		r.about(Idle, only(served, func(sid ha.SID) bool { return !sid.Guestless() }), "does not connect to %s: 'tcp' and 'http' are only for units")
	} else if p.Command == "" && p.MaxCrashes == nil && !namesNeeds(p) {
		r.about(Idle, units, "does not check %s: a unit needs 'command', 'tcp' or 'http'")
	}
	if r.policy.Command == "" {
		r.about(Idle, containers, "does not check %s: a container needs 'command'")
	} else if len(containers)+len(units) == 0 && len(served) > 0 {
		r.idle(platform.Text("applies to no container, and 'command' does not run in a {VM}"))
	}
	r.about(Idle, r.with(ofType(served, "vm"), func(t guest.Traits) bool { return !t.Agent }),
		"cannot notice that %s falls silent: without 'agent: 1' only what QEMU reports counts")
}

// namesNeeds reports whether a health policy says what its units need of their node.
func namesNeeds(p *hacfg.Policy) bool { return len(p.Interfaces)+len(p.Mounts) > 0 }

// moves reviews the settings that move a service whose node lacks its link or storage.
func (r *reviewer) moves(served []ha.SID) {
	p, units := r.policy, ofType(served, ha.UnitType)
	switch {
	case namesNeeds(p) && len(units) == 0:
		r.about(Idle, served, "does not watch 'interfaces' or 'mounts' for %s: they are only for units")
	case !namesNeeds(p) && p.MoveAfter != nil && *p.MoveAfter > 0:
		r.about(Idle, units, "cannot tell which link or storage %s needs: set 'interfaces' or 'mounts'")
	}
}
