package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

// Config is a configuration of the HA stack.
type Config struct {
	Services map[ha.SID]ha.ServiceConfig // only services whose guest exists
	Rules    *hacfg.Rules
	Groups   *hacfg.Groups
}

// Change computes what would happen if the cluster got another configuration now. What is about to
// happen anyway is left out.
func (s *Model) Change(c Config) (*Report, error) {
	r, err := s.report(Edit)
	if err != nil || !r.Quorate {
		return r, err
	}
	w := newWorld(s)
	if _, err := w.run(0); err != nil {
		return nil, err
	}
	old := w.snapshot()
	held := w.explainer().Held()
	c.Services = maps.Clone(c.Services)
	for sid, cfg := range c.Services {
		cfg.Node = cmp.Or(old.services[sid].Node, cfg.Node)
		c.Services[sid] = cfg
	}
	next := *old
	next.configure(c)
	w = newWorld(&next)
	if _, err := w.run(0); err != nil {
		return nil, err
	}
	w.judge(r)
	r.Problems = slices.DeleteFunc(r.Problems, func(p Problem) bool { return p.Kind == Down || p.Kind == Disarmed || p.Kind == NoMaster })
	w.noteHeld(r, held)
	r.Services = differences(old.status, w.status, r.Services)
	if s.status.Disarm != nil {
		r.note(Unsure, "", "", "HA is disarmed: the change takes effect after 'ha-manager crm-command arm-ha'")
	} else if !s.hasMaster() && len(s.services) > 0 {
		r.note(NoMaster, "", "", noMaster)
	}
	known := old.conflicts()
	for _, text := range next.conflicts() {
		if !slices.Contains(known, text) {
			r.note(Conflict, "", "", text)
		}
	}
	return r, exposed(r, old, w.snapshot())
}

// snapshot returns the state that a world has reached.
func (w *world) snapshot() *Model {
	s := *w.Model
	s.now, s.status, s.services, s.lrms = w.wall(), w.status, w.services, map[string]*ha.LRMStatus{}
	for node := range w.lrms {
		s.lrms[node] = w.lrm(node)
	}
	return &s
}

// differences returns the services whose node or state has changed. It uses the more detailed entry
// from judged where there is one.
func differences(before, after *ha.ManagerStatus, judged []Change) (changes []Change) {
	known := map[ha.SID]Change{}
	for _, c := range judged {
		known[c.SID] = c
	}
	all := maps.Clone(after.ServiceStatus)
	if all == nil {
		all = before.ServiceStatus
	}
	maps.Copy(all, before.ServiceStatus)
	for _, sid := range slices.Sorted(maps.Keys(all)) {
		was := cmp.Or(before.ServiceStatus[sid], &ha.ServiceStatus{Node: all[sid].Node})
		is := cmp.Or(after.ServiceStatus[sid], &ha.ServiceStatus{Node: was.Node})
		c, more := known[sid]
		if !more {
			c = Change{SID: sid, From: was.Node, To: is.Node, State: is.State}
		}
		if was.Node != is.Node || was.State != is.State {
			changes = append(changes, c)
		}
	}
	return changes
}

// conflicts returns why rules are not applied.
func (s *Model) conflicts() (texts []string) {
	all := cloneRules(s.rules)
	rules.MigrateGroups(all, cloneGroups(s.groups), maps.Clone(s.services))
	for _, c := range rules.Check(all, s.nodes()) {
		texts = append(texts, fmt.Sprintf("rule '%s' would not be applied: %s", c.RuleID, c.Message))
	}
	return slices.Compact(texts)
}

// exposed reports the fatal problems that the loss of a single node would cause after a change, but
// not before it.
func exposed(r *Report, before, after *Model) error {
	old, err := before.Each()
	if err != nil {
		return err
	}
	reports, err := after.Each()
	if err != nil {
		return err
	}
	known := map[Problem]bool{}
	for _, loss := range old {
		for _, p := range loss.Problems {
			if p.Kind.Fatal() {
				known[Problem{Kind: p.Kind, SID: p.SID}] = true
			}
		}
	}
	for _, loss := range reports {
		for _, p := range loss.Problems {
			if p.Kind.Fatal() && p.Kind != Disarmed && !known[Problem{Kind: p.Kind, SID: p.SID}] {
				r.note(Exposed, p.SID, loss.Failed[0], fmt.Sprintf("if %s then failed: %s", loss.Failed[0], p.Text))
			}
		}
	}
	return nil
}
