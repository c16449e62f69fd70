// Package policy works out which policies apply to which service. It does no I/O. The file is read
// by [hacfg.ParsePolicies].
package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/order"
	"pveha/internal/platform"
)

// Source is a part of the environment of both daemons. Nothing in it fails, since no safety rule
// depends on a policy: what cannot be read is as it was before, or unknown. It goes by the services
// that were read last.
type Source interface {
	// Policies returns the same value for as long as nothing has changed, and never nil. Callers must
	// not change it.
	Policies() *Applied
	// Traits returns the settings of a service's guest, zero if they are unknown. It is cheap, except
	// for the first call after a change of the guest.
	Traits(sid ha.SID) guest.Traits
}

// Applied has the policies of each service. The zero value has none.
type Applied struct {
	// Of several policies of one type, the one that lists the service counts, else one for a tag, else one for its
	// pool, else one for all; among equals the first. But Plan has the names in "after" of all of them.
	Order, Health, Retry, Spread map[ha.SID]*hacfg.Policy
	// SpreadGroups has the services for which each spread policy counts, sorted, by its ID.
	SpreadGroups map[string][]ha.SID
	// Plan has the services with an order policy, and those that they wait for.
	Plan order.Plan
	// Members has the services to which a policy applies, sorted, by its ID. Another policy may count
	// for some of them.
	Members map[string][]ha.SID
	Notes   []Note // in the order of the file, circles last
	// Beyond has the IDs of the policies that are not applied because of [MaxPairs].
	Beyond []string
	// Unknown means that the policies could not be evaluated. No default applies then, as a policy may disable it.
	Unknown bool
}

// MoveDelay is [hacfg.Policy.MoveDelay] for the health policy of a service.
func (a *Applied) MoveDelay(sid ha.SID) ha.Seconds {
	if a.Unknown {
		return 0
	}
	return a.Health[sid].MoveDelay(sid)
}

// CrashLimit is [hacfg.Policy.CrashLimit] for the health policy of a service.
func (a *Applied) CrashLimit(sid ha.SID) int {
	if a.Unknown {
		return 0
	}
	return a.Health[sid].CrashLimit(sid)
}

// MaxPairs limits the time and the memory that policies take, since a few lines can say that thousands wait
// for thousands. A policy counts once for each service to which it applies, or that many times for each in
// its "after".
const MaxPairs = 500_000

// NoteKind is why something in a policy has no effect.
type NoteKind string

// The kinds of notes.
const (
	Unusable     NoteKind = "unusable"     // the whole policy, see [hacfg.Policy.Unusable]
	Unregistered NoteKind = "unregistered" // its tag is one that anybody may give to a guest
	Missing      NoteKind = "missing"      // a service that it names is not an HA resource
	Replaced     NoteKind = "replaced"     // another guest has that ID now
	Circle       NoteKind = "circle"       // guests wait for each other
)

// Note is something in a policy that has no effect.
type Note struct {
	Kind   NoteKind
	Policy string
	Line   int
	SID    ha.SID // with Missing and Replaced
	Text   string // names the policy, but not file and line
	Other  string // another policy that causes it, if any
}

// Cluster is what decides to whom a policy applies.
type Cluster struct {
	Services       map[ha.SID]ha.ServiceConfig
	RegisteredTags []string
	Pools          hacfg.Pools
	Traits         func(sid ha.SID) guest.Traits
	Rules          *hacfg.Rules // nil: none
}

// Of returns the policies of one type by service.
func (a *Applied) Of(typ hacfg.PolicyType) map[ha.SID]*hacfg.Policy {
	switch typ {
	case hacfg.OrderPolicy:
		return a.Order
	case hacfg.HealthPolicy:
		return a.Health
	case hacfg.RetryPolicy:
		return a.Retry
	case hacfg.SpreadPolicy:
		return a.Spread
	}
	return nil
}

type resolver struct {
	Cluster
	*Applied
	sids    []ha.SID            // those that HA manages, sorted
	tagged  map[string][]ha.SID // nil until it is needed
	planned map[ha.SID]order.Guest
	pairs   int // of the policies so far
}

// Apply works out the policies of each service. It asks only for the traits that it needs.
func Apply(file *hacfg.Policies, c Cluster) *Applied {
	r := resolver{Cluster: c, planned: map[ha.SID]order.Guest{}, Applied: &Applied{
		Order: map[ha.SID]*hacfg.Policy{}, Health: map[ha.SID]*hacfg.Policy{}, Retry: map[ha.SID]*hacfg.Policy{}, Members: map[string][]ha.SID{},
		Spread: map[ha.SID]*hacfg.Policy{}, SpreadGroups: map[string][]ha.SID{},
	}}
	if len(file.List) == 0 {
		return r.Applied
	}
	r.sids = slices.DeleteFunc(slices.Sorted(maps.Keys(c.Services)), func(sid ha.SID) bool { return c.Services[sid].State == ha.RequestIgnored })
	for _, p := range file.List {
		if line, why := p.Unusable(); why != nil {
			r.Notes = append(r.Notes, Note{Kind: Unusable, Policy: p.ID, Line: line, Text: fmt.Sprintf("policy '%s' is not applied: %v", p.ID, why)})
		} else if !p.Disabled {
			r.apply(p)
		}
	}
	r.plan(file)
	for _, sid := range slices.Sorted(maps.Keys(r.Spread)) {
		id := r.Spread[sid].ID
		r.SpreadGroups[id] = append(r.SpreadGroups[id], sid)
	}
	return r.Applied
}

// breadth is lower for a policy that is meant for fewer guests.
func breadth(p *hacfg.Policy) int {
	return slices.Index([]bool{p.Services != nil, p.Tag != "", p.Pool != "", p.All}, true)
}

func (r *resolver) apply(p *hacfg.Policy) {
	members, counts := r.members(p), r.Of(p.Type)
	pairs := r.pairs + len(members)*max(len(p.After), 1)
	if pairs > MaxPairs {
		r.Beyond = append(r.Beyond, p.ID)
		r.note(Unusable, p, "", platform.Text("is not applied: with it the policies would have %d pairs of a resource and a policy or an entry of 'after',"+
			" and the limit is %d. Order large groups by the 'startup' of their {guests}"), pairs, MaxPairs)
		return
	}
	r.pairs, r.Members[p.ID] = pairs, members
	for _, sid := range members {
		if other := counts[sid]; other == nil || breadth(p) < breadth(other) {
			counts[sid] = p
		}
	}
	first := r.named(p, p.After)
	needs := make([]order.Need, len(first))
	for i, sid := range first {
		needs[i] = order.Need{SID: sid, Agent: p.AwaitAgent && sid.Type() == "vm" && r.Traits(sid).Agent}
		r.planned[sid] = order.Guest{After: r.planned[sid].After} // it is in the plan without a policy of its own
	}
	for _, sid := range members {
		// "All after the database" does not mean the database.
		if _, isFirst := slices.BinarySearch(first, sid); len(needs) > 0 && (p.Services != nil || !isFirst) {
			r.planned[sid] = order.Guest{After: append(r.planned[sid].After, needs...)}
		}
	}
}

func (r *resolver) members(p *hacfg.Policy) []ha.SID {
	switch {
	case p.All:
		return r.sids
	case p.Pool != "":
		return r.pooled(p.Pool)
	case p.Tag == "":
		return r.named(p, p.Services)
	case !slices.Contains(r.RegisteredTags, p.Tag):
		r.note(Unregistered, p, "", platform.Text("is not applied: '%s' is not among the registered-tags of datacenter.cfg, so anybody who may edit a {guest} can set it"), p.Tag)
		return nil
	}
	if r.tagged == nil {
		r.tagged = map[string][]ha.SID{}
		for _, sid := range r.sids {
			for _, tag := range slices.Compact(slices.Sorted(slices.Values(r.Traits(sid).Tags))) {
				r.tagged[tag] = append(r.tagged[tag], sid)
			}
		}
	}
	return r.tagged[p.Tag]
}

// pooled returns the services that HA manages among the guests of a pool, sorted.
func (r *resolver) pooled(pool string) (sids []ha.SID) {
	for _, id := range r.Pools[pool] {
		sid := r.service(hacfg.Named{SID: ha.SID(id)})
		if _, managed := slices.BinarySearch(r.sids, sid); managed {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// named returns the services of a list that HA manages, and whose guests are still the same.
func (r *resolver) named(p *hacfg.Policy, list []hacfg.Named) (sids []ha.SID) {
	for _, n := range list {
		n.SID = r.service(n)
		switch cfg, configured := r.Services[n.SID]; {
		case !configured:
			r.note(Missing, p, n.SID, platform.Text("names %s, which is not an HA resource or has no {guest}"), n.SID)
		case n.Mark != "" && n.Mark != r.Traits(n.SID).Mark:
			if !r.Traits(n.SID).Unread {
				r.note(Replaced, p, n.SID, platform.Text("names %s, but the {guest} with that ID is another one now, or has another %s"), n.SID, identitySetting(n.SID))
			}
		case cfg.State != ha.RequestIgnored:
			sids = append(sids, n.SID)
		}
	}
	slices.Sort(sids)
	return slices.Compact(sids)
}

// service returns the service that an entry names, also by its number alone.
func (c Cluster) service(n hacfg.Named) ha.SID {
	if !strings.Contains(string(n.SID), ":") {
		for _, sid := range []ha.SID{"vm:" + n.SID, "ct:" + n.SID} {
			if _, configured := c.Services[sid]; configured {
				return sid
			}
		}
	}
	return n.SID
}

func identitySetting(sid ha.SID) string {
	if sid.Type() == "ct" {
		return "MAC address on net0"
	}
	return "UUID"
}

func (r *resolver) plan(file *hacfg.Policies) {
	for sid, p := range r.Order {
		r.planned[sid] = order.Guest{After: r.planned[sid].After, Ranked: true, Timeout: p.Timeout}
	}
	group := newTogether(r.Rules)
	for _, sid := range slices.Sorted(maps.Keys(r.planned)) {
		g := r.planned[sid]
		for i, n := range g.After {
			g.After[i].Beside = group.has(sid, n.SID)
		}
		g.Startup = r.Traits(sid).Startup
		r.planned[sid] = g
	}
	r.Plan = order.New(r.planned)
	circleOf := map[ha.SID]int{} // from 1
	for i, circle := range r.Plan.Circles {
		for _, sid := range circle {
			circleOf[sid] = i + 1
		}
	}
	for _, p := range file.List {
		awaited := map[int]bool{}
		for _, n := range p.After {
			awaited[circleOf[r.service(n)]] = true
		}
		for _, sid := range r.Members[p.ID] {
			if i := circleOf[sid]; i > 0 && awaited[i] {
				awaited[i] = false
				r.note(Circle, p, "", "is part of a dependency cycle, which is not applied: %s", ha.Some(r.Plan.Circles[i-1], maxNamed))
			}
		}
	}
}

func (r *resolver) note(kind NoteKind, p *hacfg.Policy, sid ha.SID, format string, args ...any) {
	r.Notes = append(r.Notes, newNote(kind, p, sid, format, args...))
}

func newNote(kind NoteKind, p *hacfg.Policy, sid ha.SID, format string, args ...any) Note {
	return Note{Kind: kind, Policy: p.ID, Line: p.Line, SID: sid, Text: "policy '" + p.ID + "' " + fmt.Sprintf(format, args...)}
}
