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

	"pveha/cfgparse"
	"pveha/crm"
	"pveha/hactl/cmdline"
	"pveha/hactl/whatif"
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
		return err
	}
	e, err := snapshot.Explain(id.sid)
	if err != nil {
		return err
	}
	if p.Flag("json") {
		return q.printJSON(e)
	}
	fmt.Fprint(q.Stdio.Out, explanationText(e, q.Stdio.TableOptions(p)))
	return nil
}

// explanationText formats an explanation for people.
func explanationText(e *crm.Explanation, o cmdline.TableOptions) string {
	var b strings.Builder
	state := string(e.State)
	if e.WaitingForProof {
		state = waitingForProof
	}
	fmt.Fprintf(&b, "%s: %s on %s, requested: %s\n", e.SID, state, cmp.Or(e.Node, "---"), e.Request)
	if e.Target != "" {
		fmt.Fprintf(&b, "on its way to %s\n", e.Target)
	}
	fmt.Fprintf(&b, "best node now: %s (%s load)\n", cmp.Or(e.Choice, "none"), e.Scheduler)
	if e.Fencing != nil {
		fmt.Fprintf(&b, "if %s fails: fenced %s\n", e.Node, e.Fencing)
		if e.Unguarded {
			b.WriteString("it is not guarded: only a fence device or a person would be proof for it\n")
		}
	}
	section(&b, "Why it is there", e.Because)
	rows := make([]cmdline.Row, len(e.Nodes))
	for i, node := range e.Nodes {
		rows[i] = verdictRow(i, node)
	}
	if len(rows) > 0 {
		b.WriteString("\nNodes\n")
		b.WriteString(cmdline.Table([]string{"#", "node", "state", "usable", "score", "why"}, rows, o))
	}
	section(&b, "What would move it", e.Moves)
	section(&b, "Notes", e.Notes)
	return b.String()
}

// verdictRow returns a row of the table of nodes. Tables are sorted by their first
// column, so this is the position.
func verdictRow(position int, v crm.Verdict) cmdline.Row {
	row := cmdline.Row{
		"#": fmt.Sprintf("%2d", position+1), "node": v.Node, "state": string(v.State),
		"usable": "no", "why": strings.Join(v.Says, "\n"),
	}
	if v.Refused != "" {
		row["why"] = strings.Join(append(slices.Clone(v.Says), "migrate and relocate are refused: "+v.Refused), "\n")
	}
	if v.Usable {
		row["usable"] = "yes"
	}
	if v.Score != nil {
		row["score"] = strconv.FormatFloat(*v.Score, 'g', 4, 64)
	}
	return row
}

func section(b *strings.Builder, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	b.WriteString("\n" + title + "\n")
	for _, line := range lines {
		b.WriteString("- " + line + "\n")
	}
}

// simulate is the command "simulate".
func simulate(ctx context.Context, q *Query, p params) error {
	nodes := cfgparse.SplitList(p.Get("fail"))
	if len(nodes) == 0 {
		return cmdline.Misuse("no nodes were specified")
	}
	for _, node := range nodes {
		if err := q.checkNode(ctx, node); err != nil {
			return err
		}
	}
	slices.Sort(nodes)
	snapshot, err := q.snapshot(ctx)
	if err != nil {
		return err
	}
	report, err := snapshot.Fail(slices.Compact(nodes)...)
	if err != nil {
		return err
	}
	if p.Flag("json") {
		err = q.printJSON(report)
	} else {
		fmt.Fprint(q.Stdio.Out, reportText(report, q.Stdio.TableOptions(p)))
	}
	if err == nil && !report.OK() {
		return &exitError{exitProblem}
	}
	return err
}

// reportText formats the result of a simulation for people.
func reportText(r *whatif.Report, o cmdline.TableOptions) string {
	var b strings.Builder
	fmt.Fprintf(&b, "If %s failed now", strings.Join(r.Failed, " and "))
	if !r.Quorate {
		b.WriteString(", there would be no quorum: nothing would be recovered.\n")
	} else {
		fmt.Fprintf(&b, ", all would have settled after %d s.\n", r.Seconds)
	}
	for _, e := range r.Fencing {
		fmt.Fprintf(&b, "%s would be fenced %s.\n", e.Node, e)
	}
	var moves []cmdline.Row
	var lost []string
	for _, c := range r.Services {
		to := cmp.Or(c.To, "nowhere")
		moves = append(moves, cmdline.Row{"service": string(c.SID), "from": c.From, "to": to, "state": string(c.State)})
		if c.Lost {
			line := string(c.SID) + " would not run"
			if len(c.Blocked) > 0 {
				line += ": " + strings.Join(c.Blocked, "; ")
			}
			lost = append(lost, line)
		}
	}
	if len(moves) == 0 {
		b.WriteString("No resource would move.\n")
	} else {
		b.WriteString(cmdline.Table([]string{"service", "from", "to", "state"}, moves, o))
	}
	section(&b, "Lost", lost)
	loads, tight := loadRows(r.Nodes)
	if len(loads) > 0 {
		b.WriteString("\nWhat the configurations of the guests add up to\n")
		b.WriteString(cmdline.Table([]string{"node", "guests", "memory", "cores"}, loads, o))
	}
	section(&b, "What would not fit", tight)
	return b.String()
}

// loadRows returns a row for each remaining node, and the nodes that would be
// overcommitted.
func loadRows(nodes []whatif.NodeLoad) (rows []cmdline.Row, tight []string) {
	for _, n := range nodes {
		rows = append(rows, cmdline.Row{
			"node": n.Node, "guests": n.Guests,
			"memory": fmt.Sprintf("%s -> %s of %s", gibibytes(n.MemBefore), gibibytes(n.MemAfter), known(gibibytes(n.MemSize), n.MemSize > 0)),
			"cores":  fmt.Sprintf("%g -> %g of %s", n.CPUBefore, n.CPUAfter, known(fmt.Sprint(n.CPUSize), n.CPUSize > 0)),
		})
		if !n.MemFits() {
			tight = append(tight, fmt.Sprintf("the memory of the guests on %s: %s of %s", n.Node, gibibytes(n.MemAfter), gibibytes(n.MemSize)))
		}
		if !n.CPUFits() {
			tight = append(tight, fmt.Sprintf("the cores of the guests on %s: %g of %g", n.Node, n.CPUAfter, n.CPUSize))
		}
	}
	return rows, tight
}

func known(size string, isKnown bool) string {
	if !isKnown {
		return "unknown"
	}
	return size
}

func gibibytes(n uint64) string { return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30)) }
