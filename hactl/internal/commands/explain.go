package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/crm/feasible"
	"pveha/crm/rationale"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// explainCommand describes "explain".
var explainCommand = cmdline.Command{
	Words: "explain", Family: cli.FamilyOwn, New: true, Action: cli.Reader(runExplain), Args: []string{"sid"},
	Brief:   "why a resource is on its node",
	Help:    "Explain why a resource is on its node and since when, why each node is or is not eligible, and what would move it.",
	Options: []cmdline.Option{cli.SIDArg(cli.CompleteSID)},
}

func runExplain(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	id, err := q.ServiceID(ctx, p.Get("sid"))
	if err != nil {
		return err
	}
	predictor, err := q.Predictor(ctx)
	if err != nil {
		printConfigured(ctx, q, id.SID, p)
		return err
	}
	e, err := predictor.Explain(id.SID)
	switch {
	case err != nil:
		if e, err = explainUnmanaged(ctx, q, id, err); err != nil {
			return err
		}
	case q.History == nil:
	case e.AwaitsConfirmation:
		e.Since = q.History.WaitsSince(e.SID, e.Node)
	default:
		e.Since = q.History.Since(e.SID, e.State, e.Node)
	}
	commands, err := q.PendingCommands(ctx)
	if err != nil {
		return err
	}
	for _, c := range parseCommands(commands) {
		if c.SID == id.SID {
			e.Notes = append(e.Notes, fmt.Sprintf("the command '%s' is queued: no master has read it yet", c.Name()))
		}
	}
	whole := explainPolicies(ctx, q, e)
	if s, err := q.Quietly().Snapshot(ctx); err == nil { // the explanation stands without it
		q.ReadNames(ctx, s)
		whole.Name = s.GuestName(e.SID)
		whole.addOutlook(s, predictor)
		whole.addAlarms(s)
	}
	if q.History != nil {
		whole.LastMove = q.History.LastMove(e.SID, e.Node)
	}
	whole.RequestState = e.Request
	whole.addActions()
	if p.Flag("json") {
		return q.Answer.Print(whole)
	}
	fmt.Fprint(q.Stdio.Out, whole.text(q.Clock.Now()))
	return nil
}

// printConfigured prints what is known of a resource without the status of the master.
func printConfigured(ctx context.Context, q *cli.Query, sid ha.SID, p cmdline.Params) {
	c, err := q.Quietly().WholeConfig(ctx)
	if s, configured := c.Services[sid]; err == nil && configured && !p.Flag("json") {
		e := ExplainReport{Explanation: &rationale.Explanation{SID: sid, State: "unknown", Request: s.State, Node: s.Node}}
		fmt.Fprint(q.Stdio.Out, e.text(q.Clock.Now()))
	}
}

// explainUnmanaged explains a configured resource that is not in the status of the master, with the
// state that "status" shows for it. For any other it returns cause.
func explainUnmanaged(ctx context.Context, q *cli.Query, id cli.ServiceID, cause error) (*rationale.Explanation, error) {
	if queued, ok := errors.AsType[*rationale.NotTakenUpError](cause); ok {
		state := ha.ServiceState(snapshot.VerboseState(ha.ServiceStatus{}, &queued.Config))
		because := []string{"it is not managed: " + queued.Why}
		return &rationale.Explanation{SID: id.SID, State: state, Request: queued.Config.State, Node: queued.Config.Node, Because: because}, nil
	}
	resources, err := q.Quietly().Resources(ctx)
	if err != nil || !errors.Is(cause, rationale.ErrNotManaged) || resources.ByID[id.SID] == nil {
		return nil, cmp.Or(err, cause)
	}
	service := resources.ByID[id.SID].Service()
	return &rationale.Explanation{
		SID: id.SID, State: "not found", Request: service.State,
		Because: []string{platform.Sprintf("it is in resources.cfg, but no node has a {guest} %s: restore that, or run 'ha-manager remove %s'", id.Name, id.SID)},
	}, nil
}

// text formats an explanation for display.
func (e *ExplainReport) text(now time.Time) string {
	var p cmdline.Page
	state, began := string(e.State), e.Since
	if e.AwaitsConfirmation {
		state = snapshot.AwaitsConfirmation
	} else if e.Down != nil {
		state, began = "down", ha.Epoch(e.Down.Since)
	}
	p.Say("%s: %s on %s, requested: %s", e.SID, state, cmp.Or(e.Node, "no node"), e.Request)
	if e.Lost != nil {
		for _, text := range e.Lost.Paragraphs(now.Location()) {
			p.Say("%s", inert.Line(text))
		}
	} else if e.Delay != nil {
		p.Say("%s (%s)", inert.Line(e.Delay.Text), e.outlook)
	}
	if since := time.Unix(int64(began), 0).In(now.Location()); began != 0 {
		p.Say("since %s (%s)", since.Format(time.DateTime), ago(now.Sub(since)))
	} else if len(e.Nodes) > 0 {
		p.Say("the history on this node does not show since when")
	}
	if e.Target != "" {
		p.Say("on its way to %s", e.Target)
	}
	if len(e.Nodes) > 0 {
		p.Say("best node now: %s (scheduler mode: %s)", cmp.Or(e.Choice, "none"), e.Scheduler)
	}
	if e.IfNodeFails != nil {
		p.Say("if %s fails: %s", e.Node, e.IfNodeFails.Text)
	} else if e.Fencing != nil && e.Lost == nil {
		p.Say("if %s fails: fenced %s", e.Node, e.Fencing)
		if e.Unprotected {
			p.Say("it is not covered by the watchdog: its recovery would wait for a fence device, or for 'fence confirm'")
		}
	}
	because := e.Because
	if move := e.LastMove; move != nil {
		because = append([]string{inert.Line(move.Text) + " (" + time.Unix(move.Time, 0).In(now.Location()).Format(time.DateTime) + ")"}, because...)
	}
	p.List("Why", because)
	if len(e.Nodes) > 0 {
		p.WriteString("\nNodes, the best first (the score stands for load: lower is better)\n")
	}
	for _, v := range e.bestFirst() {
		addVerdict(&p, v)
	}
	p.List("What would move it", e.Moves)
	p.List("Policies and order", e.policyLines())
	p.List("Notes", e.Notes)
	return p.String()
}

// bestFirst returns the master's choice, followed by the other nodes in order of rank. Nodes on which the
// guest cannot start come last.
func (e *ExplainReport) bestFirst() []rationale.Verdict {
	place := func(v rationale.Verdict) int {
		return slices.Index([]bool{v.Node == e.Choice, v.Usable && (v.Start == nil || v.Start.Verdict != feasible.No), v.Usable, true}, true)
	}
	return slices.SortedStableFunc(slices.Values(e.Nodes), func(a, b rationale.Verdict) int { return place(a) - place(b) })
}

// ago formats an age in the largest unit that gives a value of at least two.
func ago(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days ago", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours ago", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes ago", d/time.Minute)
	}
	return fmt.Sprintf("%d s ago", max(d, 0)/time.Second)
}

var startWords = map[feasible.Verdict]string{feasible.Yes: "can start", feasible.No: "CANNOT start", feasible.Unknown: "might not start"}

// addVerdict adds a node, and what speaks for and against it.
func addVerdict(p *cmdline.Page, v rationale.Verdict) {
	facts, says := []string{string(v.State), "not allowed"}, slices.Clone(v.Says)
	if v.Usable {
		facts[1] = "allowed"
	}
	if v.Refused != "" {
		says = append(says, "migrate and relocate are refused: "+v.Refused)
	}
	if v.Start != nil {
		facts, says = append(facts, startWords[v.Start.Verdict]), append(says, v.Start.Why()...)
	}
	if v.Score != nil {
		facts = append(facts, "score "+strconv.FormatFloat(*v.Score, 'g', 4, 64))
	}
	p.Item("- ", v.Node+": "+strings.Join(facts, ", "))
	for _, text := range says {
		p.Item("  - ", text)
	}
}

// addAlarms adds what the LRMs report. The outlook for a lost node replaces the remedy of a delay.
func (e *ExplainReport) addAlarms(s *snapshot.Snapshot) {
	var advice remedy.Remedy
	switch d := s.Alarms.Delays[e.SID]; {
	case !d.Holds() || d.Node != e.Node:
	case d.IfDown:
		advice = remedy.New("if its {guest} is down, it waits %s (%s). %s", remedy.Text(d.String()), remedy.Text(d.Outlook(s.Now)), d.Remedy(d.Node))
	default:
		e.Down = s.Service(e.SID).DownReport()
		e.Delay, e.outlook = d.Report(), d.Outlook(s.Now)
		advice = d.Remedy(d.Node)
	}
	var notes []string
	if e.Lost == nil && !advice.IsZero() {
		notes = append(notes, inert.Line(e.Sentence(advice)))
	}
	for _, m := range s.Alarms.Misplaced {
		if m.SID == e.SID {
			notes = append(notes, m.String())
		}
	}
	if s.StuckLock != nil {
		notes = append(notes, s.StuckLockSentence()+". "+s.StuckLock.Remedy)
	}
	if s.Alarms.Waiting != nil {
		notes = append(notes, e.Sentence(s.Alarms.Answer.WaitAndRemedy()))
	}
	e.Notes = append(notes, e.Notes...)
}
