package doctor

import (
	"fmt"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/cfgparse/risks"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Policies is the policy file as it applies to the cluster.
type Policies struct {
	File *hacfg.Policies
	*policy.Applied
	// Findings has the notes of Applied, those of its review, and those of the kinds [NoEffect], [Dropped] and [Limited].
	Findings     []policy.Note
	LimitedMoves []LimitedMove
	// Err is the reason why the resources of the policies are unknown. The policies are then treated as
	// applying to none.
	Err error
}

// NoEffect marks a note about a policy that has no effect, because the responsible LRM or master does not support it.
const NoEffect policy.NoteKind = "resting"

// policies reads the configuration of those guests that the policies need, each once.
func (g gatherer) policies(read func(name string) ([]byte, error)) {
	f := g.facts
	p := &f.Policies
	p.Applied = &policy.Applied{}
	for _, name := range []string{store.PoliciesFile, store.ResourcesFile, store.DatacenterFile, snapshot.GuestList} {
		p.Err = f.Fault(name)
		if p.Err != nil || len(p.File.List) == 0 {
			return
		}
	}
	c := policy.Cluster{Services: map[ha.SID]ha.ServiceConfig{}, RegisteredTags: f.Datacenter.RegisteredTags}
	if slices.ContainsFunc(p.File.List, func(one *hacfg.Policy) bool { return one.Pool != "" }) {
		raw, err := read(store.UserFile)
		if p.Err = err; err != nil {
			return
		}
		c.Pools = hacfg.ParsePools(raw)
	}
	for sid, service := range f.Services {
		if service.Node != "" {
			c.Services[sid] = service
		}
	}
	known := map[ha.SID]guest.Traits{}
	c.Traits = func(sid ha.SID) guest.Traits {
		t, asked := known[sid]
		if !asked {
			t.Unread = true // also if the guest has just moved
			if name, err := guest.ConfigName(ha.SID(f.guestType(sid.Name())+":"+sid.Name()), f.Home(sid)); err == nil {
				if raw, _ := read(name); raw != nil {
					t = guest.ParseTraits(raw)
				}
			}
			known[sid] = t
		}
		return t
	}
	p.Applied = policy.Apply(p.File, c)
	review := p.Review(p.File, c)
	p.LimitedMoves = f.limitedMoves(read)
	p.Findings = slices.Concat(p.Notes, review, f.inactivePolicyNotes(), f.dropped(), p.limitNotes())
	slices.SortStableFunc(p.Findings, func(a, b policy.Note) int { return a.Line - b.Line })
}

// otherStack names the stack of a node whose daemons do not support policies. It returns "" if they do, or
// if the node has no status.
func (f *Facts) otherStack(node string) string {
	switch lrm := f.LRMs[node]; {
	case lrm == nil:
		return ""
	case lrm.Daemons() == "":
		return "the Perl stack"
	case lrm.Boot == "":
		return "an older release of pve-ha-go"
	}
	return ""
}

// otherMaster is otherStack for the master.
func (f *Facts) otherMaster() string {
	ms := f.Manager
	stack := f.otherStack(ms.MasterNode)
	if stack == "" && ms.MasterNode != "" && !ms.TracksProtection() {
		stack = "the Perl stack"
	}
	if stack == "" {
		return ""
	}
	return fmt.Sprintf("%s is the master with %s", ms.MasterNode, stack)
}

// InactiveReason returns why a type of policy does nothing for a service now, or "". The master carries out
// retry and spread policies, and the LRM of the service's node the others.
func (f *Facts) InactiveReason(typ hacfg.PolicyType, sid ha.SID) string {
	if typ.ByMaster() {
		return f.otherMaster()
	}
	node := f.Home(sid)
	if stack := f.otherStack(node); stack != "" {
		return node + " runs " + stack
	}
	return ""
}

// inactiveNote is a note of the kind [NoEffect], with the node whose daemon is its cause.
type inactiveNote struct {
	policy.Note
	node string
}

func (f *Facts) inactiveNotes() (notes []inactiveNote) {
	for _, p := range f.Policies.File.List {
		note := func(node, text string) {
			notes = append(notes, inactiveNote{policy.Note{Kind: NoEffect, Policy: p.ID, Line: p.Line, Text: text}, node})
		}
		byCause := map[string][]ha.SID{}
		for _, sid := range f.Policies.Served(p) {
			if why := f.InactiveReason(p.Type, sid); why != "" {
				byCause[why] = append(byCause[why], sid)
			}
		}
		if why := f.otherMaster(); why != "" && p.MoveAfter != nil && *p.MoveAfter > 0 && len(f.Policies.Served(p)) > 0 {
			note(f.Manager.MasterNode, fmt.Sprintf("'move-after' of policy '%s' has no effect while %s", p.ID, why))
		}
		for _, why := range sorted(byCause) {
			node := f.Home(byCause[why][0])
			if p.Type.ByMaster() {
				node = f.Manager.MasterNode
			}
			note(node, fmt.Sprintf("policy '%s' has no effect on %s while %s", p.ID, snapshot.SomeOf(byCause[why]), why))
		}
	}
	return notes
}

func (f *Facts) inactivePolicyNotes() (notes []policy.Note) {
	for _, n := range f.inactiveNotes() {
		notes = append(notes, n.Note)
	}
	return notes
}

// policyNotes returns the check for some kinds of notes.
func policyNotes(kinds ...policy.NoteKind) func(*checkRun) {
	return func(x *checkRun) {
		for _, n := range x.Policies.Findings {
			if slices.Contains(kinds, n.Kind) {
				found := x.addFindingAt(store.PoliciesFile, n.Line, "%s", n.Text).withAdvice(policyAdvice[n.Kind])
				if n.SID != "" {
					found.aboutResources([]ha.SID{n.SID})
				}
			}
		}
	}
}

var policyAdvice = map[policy.NoteKind]string{
	policy.Unusable:     "Correct it",
	policy.Unregistered: "Register the tag under Datacenter, Options, Registered Tags",
	policy.Circle:       "Take one of them out of 'after'",
}

// masterWithoutPolicies reports the features that such a master lacks even for resources without a policy.
// In a cluster without any policy, the check "other-stack" covers this.
func masterWithoutPolicies(x *checkRun) {
	if why := x.otherMaster(); why != "" && len(x.Policies.Members) > 0 {
		x.addFinding("nodes are chosen without checking what a {guest} needs, and {'ha-manager cluster shutdown'} does not work, while %s", why).onNodes(x.Manager.MasterNode)
	}
}

func inactivePolicies(x *checkRun) {
	for _, n := range x.inactiveNotes() {
		found := x.addFindingAt(store.PoliciesFile, n.Line, "%s", n.Text).onNodes(n.node)
		x.addChoice(found, n.node, risks.NoSubject) // releases before 0.20 have accepted it without a subject
	}
	droppedPolicies(x)
	masterWithoutPolicies(x)
}
