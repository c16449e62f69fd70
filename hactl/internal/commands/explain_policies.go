package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/crm/rationale"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// ExplainReport is the output of "explain". Its additional fields are omitted from the JSON when they are
// empty.
type ExplainReport struct {
	*rationale.Explanation
	RequestState ha.RequestState `json:"request_state"`  // "request", under the name that "status" has for it
	Name         string          `json:"name,omitempty"` // in the configuration of its guest
	// Actions are the commands in its sentences that the web interface has a button or a panel for.
	Actions []remedy.Action `json:"actions,omitempty"`
	// Sentences are those sentences, divided at the commands.
	Sentences []explainedSentence `json:"sentences,omitempty"`
	// LastMove is how it came to its node, if the history of this node shows that.
	LastMove *historyquery.Move `json:"last_move,omitempty"`
	// Lost is set while its node is lost, and IfNodeFails otherwise.
	Lost        *outlook.Loss     `json:"lost,omitempty"`
	IfNodeFails *failureOutcome   `json:"if_node_fails,omitempty"`
	Policies    []explainedPolicy `json:"policies,omitempty"`
	Startup     *explainedStartup `json:"startup,omitempty"`
	// After has the services that its order policies name, without those in a cycle.
	After []awaitedResource `json:"after,omitempty"`
	// Earlier has the other services that it waits for, since they or what needs them have a lower startup order.
	Earlier []ha.SID              `json:"earlier,omitempty"`
	Turn    *ha.Turn              `json:"turn,omitempty"`   // as its LRM has published it
	Health  *ha.GuestHealth       `json:"health,omitempty"` // as its LRM has published it
	Down    *snapshot.DownReport  `json:"down,omitempty"`
	Delay   *snapshot.DelayReport `json:"delay,omitempty"`
	Faults  []snapshot.FaultGroup `json:"faults,omitempty"`

	now     ha.Epoch
	outlook string // of the delay
}

type explainedPolicy struct {
	ID       string            `json:"policy"`
	Type     hacfg.PolicyType  `json:"type"`
	Settings map[string]string `json:"settings"`        // with the defaults
	Inactive string            `json:"rests,omitempty"` // why the policy currently has no effect

	settings []hacfg.Setting
}

// explainedStartup is [guest.Startup].
type explainedStartup struct {
	Order *int        `json:"order,omitempty"`
	Up    ha.Seconds  `json:"up,omitempty"`
	Down  *ha.Seconds `json:"down,omitempty"`
}

type awaitedResource struct {
	SID   ha.SID `json:"sid"`
	Agent bool   `json:"agent"` // until its agent answers, and not until it runs
}

// explainPolicies adds what the policies and the guest's own settings say.
func explainPolicies(ctx context.Context, q *cli.Query, base *rationale.Explanation) *ExplainReport {
	e := &ExplainReport{Explanation: base, now: ha.Epoch(q.Clock.Now().Unix())}
	if manager, err := q.Quietly().ManagerStatus(ctx); err == nil && manager.Cluster() != nil {
		s := &snapshot.Snapshot{Now: q.Clock.Now(), Manager: manager}
		e.Notes = append(e.Notes, e.Sentence(remedy.New("the cluster %s", s.ClusterState())))
	}
	e.addFaults(ctx, q)
	if guests, err := q.Guests(ctx); err == nil {
		traits, _ := q.Traits(ctx, e.SID, guests[e.SID.Name()]) // then nothing is said about it
		if traits.Startup != (guest.Startup{}) {
			e.Startup = new(explainedStartup(traits.Startup))
		}
		if traits.BadStartup != "" {
			e.Notes = append(e.Notes, fmt.Sprintf("its 'startup' is invalid and counts as absent: '%s'", traits.BadStartup))
		}
	}
	if file, err := q.Quietly().Policies(ctx); err == nil && len(file.List) == 0 {
		return e
	}
	facts := q.Examine(ctx)
	if err := facts.Policies.Err; err != nil {
		e.Notes = append(e.Notes, "its policies are not known: "+err.Error())
		return e
	}
	e.addPolicies(facts)
	e.addWaits(facts.Policies.Applied)
	if lrm := facts.LRMs[e.Node]; lrm != nil && facts.Freshness(e.Node, lrm.Timestamp) != snapshot.OldStatus {
		e.addPublished(lrm)
	}
	return e
}

func (e *ExplainReport) addFaults(ctx context.Context, q *cli.Query) {
	var err error
	if e.Faults, err = q.Quietly().FaultsOf(ctx, e.SID); err != nil {
		e.Notes = append(e.Notes, "its faults are not checked: "+err.Error())
	}
	for _, f := range e.Faults {
		if !f.Accepted {
			e.Notes = append(e.Notes, "on "+f.Node+" "+f.Text)
		}
	}
}

func (e *ExplainReport) addPolicies(facts *doctor.Facts) {
	all := &facts.Policies
	counts, lists := map[string]bool{}, map[string]bool{}
	for _, p := range all.File.List {
		lists[p.ID] = slices.ContainsFunc(p.Services, func(named hacfg.Named) bool { return named.Is(e.SID) })
		counts[p.ID] = all.Counts(p, e.SID)
		if !counts[p.ID] {
			continue
		}
		one := explainedPolicy{ID: p.ID, Type: p.Type, Settings: map[string]string{}, Inactive: facts.InactiveReason(p.Type, e.SID), settings: p.Settings()}
		if all.Of(p.Type)[e.SID] != p { // the timeout is that of the other
			one.settings = slices.DeleteFunc(one.settings, func(s hacfg.Setting) bool { return s.Key == "timeout" })
		}
		for _, s := range one.settings {
			one.Settings[s.Key] = s.Value
		}
		e.Policies = append(e.Policies, one)
	}
	for _, n := range all.Notes {
		if n.SID == e.SID || counts[n.Policy] || lists[n.Policy] && n.SID == "" {
			e.Notes = append(e.Notes, n.Text)
		}
	}
	for _, n := range all.Findings {
		if n.Kind == doctor.Dropped && counts[n.Policy] {
			e.Notes = append(e.Notes, n.Text)
		}
	}
	e.Notes = append(e.Notes, all.LimitsOf(e.SID)...)
}

func (e *ExplainReport) addWaits(applied *policy.Applied) {
	plan := &applied.Plan
	own, _ := plan.Guest(e.SID)
	if !own.Ranked {
		return
	}
	named := map[ha.SID]bool{}
	for _, need := range own.After {
		named[need.SID] = named[need.SID] || need.Agent
	}
	for _, sid := range slices.Sorted(maps.Keys(named)) {
		e.After = append(e.After, awaitedResource{sid, named[sid]})
	}
	for sid := range applied.Order {
		if _, printed := named[sid]; !printed && plan.Rank(sid) < plan.Rank(e.SID) {
			e.Earlier = append(e.Earlier, sid)
		}
	}
	slices.Sort(e.Earlier)
}

// addPublished adds what the recent status of its LRM says.
func (e *ExplainReport) addPublished(lrm *ha.LRMStatus) {
	if turn, published := lrm.Order[e.SID]; published {
		e.Turn = &turn
	}
	if health, published := lrm.Health[e.SID]; published {
		e.Health = &health
	}
}

// policyLines returns the additions for display.
func (e *ExplainReport) policyLines() (lines []string) {
	for _, p := range e.Policies {
		settings := make([]string, len(p.settings))
		for i, s := range p.settings {
			settings[i] = settingText(s)
		}
		if p.Type == hacfg.SpreadPolicy {
			settings = []string{"it is kept apart from the other members where that is possible"}
		}
		line := fmt.Sprintf("%s policy '%s': %s", p.Type, p.ID, strings.Join(settings, "; "))
		if p.Inactive != "" {
			line += ". It has no effect while " + p.Inactive
		}
		lines = append(lines, line)
	}
	if e.Startup != nil {
		lines = append(lines, e.Startup.text())
	}
	for agent, until := range []string{"running", platform.Text("answering through the {guest} agent")} {
		var sids []ha.SID
		for _, a := range e.After {
			if a.Agent == (agent == 1) {
				sids = append(sids, a.SID)
			}
		}
		if sids != nil {
			lines = append(lines, fmt.Sprintf("it starts after these are %s: %s", until, ha.Some(sids, cmdline.MaxListed)))
		}
	}
	if e.Earlier != nil {
		lines = append(lines, "it starts after those with a lower order: "+ha.Some(e.Earlier, cmdline.MaxListed))
	}
	if e.Turn != nil {
		lines = append(lines, "now "+turnText(*e.Turn))
	}
	if e.Health != nil {
		lines = append(lines, "health: "+e.Health.Describe(e.now))
	}
	return lines
}

func (s *explainedStartup) text() string {
	parts := []string{"no order, so after all that have one"}
	if s.Order != nil {
		parts[0] = fmt.Sprintf("order %d", *s.Order)
	}
	if s.Up > 0 {
		parts = append(parts, fmt.Sprintf("up %d s", s.Up))
	}
	if s.Down != nil {
		parts = append(parts, fmt.Sprintf("down %d s", *s.Down))
	}
	return platform.Text("startup of the {guest}: ") + strings.Join(parts, "; ")
}

func turnText(t ha.Turn) string {
	switch t.Stage {
	case ha.StageWaiting:
		return fmt.Sprintf("it waits for %s", t.For)
	case ha.StageStarting:
		return "it is starting, and does not run yet"
	case ha.StageStopping:
		return "it is stopping"
	case ha.StagePause:
		return "it runs, and those after it wait until its 'up' is over"
	case ha.StageAgent:
		return platform.Text("it runs, and its {guest} agent has not answered yet")
	}
	return fmt.Sprintf("it is in the stage '%s' of a newer release", t.Stage)
}
