package hactl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/crm"
	"pveha/crm/feasible"
	"pveha/internal/ha"
	"pveha/internal/inert"
)

var errNoSnapshot = errors.New("not possible here: there is no snapshot of the cluster")

func (q *Query) snapshot(ctx context.Context) (Snapshot, error) {
	if q.Snapshot == nil {
		return nil, errNoSnapshot
	}
	snapshot, err := q.Snapshot(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot take a snapshot of the cluster: %w", err)
	}
	return snapshot, nil
}

// printJSON prints a value as JSON.
func (q *Query) printJSON(value any) error {
	data, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot print JSON: %w", err)
	}
	fmt.Fprintf(q.Stdio.Out, "%s\n", data)
	return nil
}

// explain is the command "explain".
func explain(ctx context.Context, q *Query, p params) error {
	id, err := q.service(ctx, p.Get("sid"))
	if err != nil {
		return err
	}
	snapshot, err := q.snapshot(ctx)
	if err != nil {
		q.printConfigured(ctx, id.sid, p)
		return err
	}
	e, err := snapshot.Explain(id.sid)
	switch {
	case err != nil:
		if e, err = q.explainUnmanaged(ctx, id, err); err != nil {
			return err
		}
	case q.History == nil:
	case e.WaitingForProof:
		e.Since = q.History.WaitsSince(e.SID, e.Node)
	default:
		e.Since = q.History.Since(e.SID, e.State, e.Node)
	}
	commands, err := q.pendingCommands(ctx)
	if err != nil {
		return err
	}
	for _, c := range parseCommands(commands) {
		if c.SID == id.sid {
			e.Notes = append(e.Notes, fmt.Sprintf("the command '%s' is queued: no master has read it yet", c.Name()))
		}
	}
	whole := q.explainPolicies(ctx, e)
	q.explainAlarms(ctx, whole)
	if p.Flag("json") {
		return q.printJSON(whole)
	}
	fmt.Fprint(q.Stdio.Out, whole.text(q.Clock.Now()))
	return nil
}

// printConfigured prints what is known of a resource without the status of the master.
func (q *Query) printConfigured(ctx context.Context, sid ha.SID, p params) {
	c, err := q.quietly().wholeConfig(ctx)
	if s, configured := c.Services[sid]; err == nil && configured && !p.Flag("json") {
		e := explained{Explanation: &crm.Explanation{SID: sid, State: "unknown", Request: s.State, Node: s.Node}}
		fmt.Fprint(q.Stdio.Out, e.text(q.Clock.Now()))
	}
}

// explainUnmanaged explains a configured resource that is not in the status of the master, with the
// state that "status" shows for it. For any other it returns cause.
func (q *Query) explainUnmanaged(ctx context.Context, id serviceID, cause error) (*crm.Explanation, error) {
	if queued, ok := errors.AsType[*crm.NotTakenUpError](cause); ok {
		state := ha.ServiceState(verboseState(ha.ServiceStatus{}, &queued.Config))
		because := []string{"it is not managed: " + queued.Why}
		return &crm.Explanation{SID: id.sid, State: state, Request: queued.Config.State, Node: queued.Config.Node, Because: because}, nil
	}
	resources, err := q.quietly().resources(ctx)
	if err != nil || !errors.Is(cause, crm.ErrNotManaged) || resources.ByID[id.sid] == nil {
		return nil, cmp.Or(err, cause)
	}
	service := resources.ByID[id.sid].Service()
	return &crm.Explanation{
		SID: id.sid, State: "not found", Request: service.State,
		Because: []string{fmt.Sprintf("it is in resources.cfg, but no node has a guest %s: restore that, or run 'ha-manager remove %s'", id.name, id.sid)},
	}, nil
}

// text formats an explanation for people.
func (e *explained) text(now time.Time) string {
	var p page
	state, began := string(e.State), e.Since
	if e.WaitingForProof {
		state = waitingForProof
	} else if e.Down != nil {
		state, began = "down", ha.Epoch(e.Down.Since)
	}
	p.say("%s: %s on %s, requested: %s", e.SID, state, cmp.Or(e.Node, "no node"), e.Request)
	if e.Down != nil {
		p.say("%s", inert.Line(e.Down.Text))
	}
	if since := time.Unix(int64(began), 0).In(now.Location()); began != 0 {
		p.say("since %s (%s)", since.Format(time.DateTime), ago(now.Sub(since)))
	} else if len(e.Nodes) > 0 {
		p.say("since when is not in the history of this node")
	}
	if e.Target != "" {
		p.say("on its way to %s", e.Target)
	}
	if len(e.Nodes) > 0 {
		p.say("best node now: %s (%s load)", cmp.Or(e.Choice, "none"), e.Scheduler)
	}
	if e.Fencing != nil {
		p.say("if %s fails: fenced %s", e.Node, e.Fencing)
		if e.Unguarded {
			p.say("it is not guarded: only a fence device or a person would be proof for it")
		}
	}
	p.list("Why", e.Because)
	if len(e.Nodes) > 0 {
		p.WriteString("\nNodes, the best first\n")
	}
	for _, v := range e.Nodes {
		p.verdict(v)
	}
	p.list("What would move it", e.Moves)
	p.list("Policies and order", e.policyLines())
	p.list("Notes", e.Notes)
	return p.String()
}

// ago returns an age in its largest unit that leaves at least two.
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

// verdict adds a node, and what speaks for and against it.
func (p *page) verdict(v crm.Verdict) {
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
	p.item("- ", v.Node+": "+strings.Join(facts, ", "))
	for _, text := range says {
		p.item("  - ", text)
	}
}
