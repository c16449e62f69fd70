package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// simulateCommand describes "simulate".
var simulateCommand = cmdline.Command{
	Words: "simulate", Family: cli.FamilyOwn, New: true, Action: cli.Reader(runSimulate),
	Brief: "what would happen if a node failed",
	Help: "Predict what would happen to the resources if nodes failed now, or if one rebooted or went into maintenance: where they would go," +
		" and what would keep them from running. Nothing is changed. Exit status 1 means that a resource would not run or fit.",
	Options: []cmdline.Option{
		{
			Name: "fail", Kind: cmdline.String, TypeText: "<node>{,<node>}*",
			Help: "The nodes that fail at the same time.", Check: cli.CheckNode, List: true, Complete: cli.CompleteNode,
		},
		{Name: "each", Kind: cmdline.Boolean, Help: "Simulate the failure of each node in turn, to check that the cluster survives the loss of any single node. This is the default."},
		{
			Name: "reboot", Kind: cmdline.String, TypeText: "<node>", Check: cli.CheckNode, Complete: cli.CompleteNode,
			Help: "The node that reboots, under the shutdown policy of datacenter.cfg. The answer includes whether it may go down now.",
		},
		{Name: "maintenance", Kind: cmdline.String, TypeText: "<node>", Check: cli.CheckNode, Complete: cli.CompleteNode, Help: "The node that goes into maintenance."},
	},
}

func runSimulate(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	given := slices.DeleteFunc([]string{"fail", "each", "reboot", "maintenance"}, func(name string) bool {
		return !p.Has(name) || name == "each" && !p.Flag(name)
	})
	if len(given) > 1 {
		return cmdline.Misuse("give one of --fail, --each, --reboot and --maintenance")
	}
	if len(given) == 0 || given[0] == "each" {
		return simulateEach(ctx, q, p)
	}
	nodes := slices.Compact(slices.Sorted(slices.Values(cfgparse.SplitList(p.Get(given[0])))))
	if len(nodes) == 0 {
		return cmdline.Misuse("no nodes were specified")
	}
	for _, node := range nodes {
		if err := q.CheckNode(ctx, node); err != nil {
			return err
		}
	}
	if given[0] != "fail" {
		return simulatePlanned(ctx, q, p, nodes[0])
	}
	predictor, err := q.LossPredictor(ctx, snapshot.Read(ctx, q.Cluster, q.Host.Node(), q.Clock.Now))
	if err != nil {
		return err
	}
	report, err := predictor.Fail(nodes...)
	if err != nil {
		return err
	}
	return printPrediction(q, report, p)
}

// Prediction is the JSON form of a report. It adds the conclusions that the text output draws.
type Prediction struct {
	*whatif.Report
	Problems  []RatedProblem `json:"problems"`
	Survived  bool           `json:"survived"`
	Summary   string         `json:"summary"`
	Unchecked string         `json:"unchecked,omitempty"`  // what could not be verified
	Downtime  *Downtime      `json:"downtime,omitempty"`   // for a reboot or a maintenance
	SwitchOff *SwitchOff     `json:"switch_off,omitempty"` // for a maintenance
	Restarted []ha.SID       `json:"restarted,omitempty"`  // the guests that a planned move interrupts
}

// RatedProblem is a problem of a [Prediction].
type RatedProblem struct {
	whatif.Problem
	Fatal bool `json:"fatal"` // because of it, the event is not survived
	// Unrelated marks a fault that a guest has already, on a node that the event does not concern.
	Unrelated bool `json:"unrelated,omitempty"`
}

func newPrediction(r *whatif.Report) Prediction {
	p := Prediction{Report: r, Survived: r.Survived(), Summary: headline(r), Unchecked: unchecked(r)}
	for _, problem := range r.Problems {
		p.Problems = append(p.Problems, RatedProblem{Problem: problem, Fatal: problem.Kind.Fatal(), Unrelated: isUnrelated(r, problem)})
	}
	for _, change := range r.Services {
		if isRestarted(r, change) {
			p.Restarted = append(p.Restarted, change.SID)
		}
	}
	return p
}

// printPrediction prints a report, and returns its exit status.
func printPrediction(q *cli.Query, r *whatif.Report, p cmdline.Params) (err error) {
	if p.Flag("json") {
		err = q.Answer.Print(newPrediction(r))
	} else {
		fmt.Fprint(q.Stdio.Out, reportText(r, nil))
	}
	if err == nil && !r.AllRun() {
		return cli.ExitError(cli.ExitProblem)
	}
	return err
}

// conclusion is what follows from a planned event for its node.
type conclusion interface {
	addTo(p *cmdline.Page, r *whatif.Report)
}

// reportText formats a report for display. verdict may be nil.
func reportText(r *whatif.Report, verdict conclusion) string {
	var p cmdline.Page
	p.Say("%s", headline(r))
	for _, e := range r.Fencing {
		p.Say("%s would be fenced %s.", e.Node, e)
	}
	moves := [][]string{{"service", "from", "to", "state"}}
	for _, c := range r.Services {
		state := cmp.Or(string(c.State), "not under HA")
		if c.Lost && c.State == ha.Started && c.To != "" {
			state += ", but down"
		}
		if isRestarted(r, c) {
			state += ", with a restart"
		}
		moves = append(moves, []string{string(c.SID), c.From, cmp.Or(c.To, "nowhere"), state})
	}
	if len(r.Services) == 0 {
		p.Say("No resource would move.")
	}
	p.Columns(moves)
	p.List("Problems", whatif.Summarize(r.Problems, whatif.Kind.Fatal))
	p.List("Down already", whatif.Summarize(r.Problems, isDown))
	notes := whatif.Summarize(r.Problems, isNote)
	loads := [][]string{{"node", platform.Text("{guests}"), "memory in use", platform.Text("cores of {guests}")}}
	for _, n := range r.Nodes {
		loads = append(loads, []string{
			n.Node, strconv.Itoa(n.Guests),
			fmt.Sprintf("%s -> %s of %s", whatif.Gibibytes(n.UsedBefore), whatif.Gibibytes(n.UsedAfter), known(whatif.Gibibytes(n.MemSize), n.MemSize > 0)),
			fmt.Sprintf("%g -> %g of %s", n.CPUBefore, n.CPUAfter, known(fmt.Sprint(n.CPUSize), n.CPUSize > 0)),
		})
		if n.Overcommitted() {
			notes = append(notes, platform.Sprintf("the {guests} on %s may use up to %s of memory, and the node has %s", n.Node, whatif.Gibibytes(n.MemAfter), whatif.Gibibytes(n.MemSize)))
		}
		if !n.CPUFits() {
			notes = append(notes, platform.Sprintf("the {guests} on %s would have %g cores, and the node has %g", n.Node, n.CPUAfter, n.CPUSize))
		}
	}
	p.List("Notes", notes)
	if len(r.Services) > 0 && r.CanWrite() {
		p.Columns(loads)
	}
	if verdict != nil {
		verdict.addTo(&p, r)
	}
	if open := unchecked(r); open != "" {
		p.WriteString("\n")
		p.Say("Not checked: %s.", open)
	}
	return p.String()
}

// unchecked describes what the predictions could not verify, or returns "".
func unchecked(reports ...*whatif.Report) string {
	var sids, replicated []ha.SID
	var nodes, open []string
	for _, r := range reports {
		for _, p := range r.Problems {
			switch {
			case p.Kind == whatif.Replica && p.ReplicaTime == 0:
				replicated = append(replicated, p.SID)
			case p.Kind != whatif.Unsure:
			case p.SID != "":
				sids = append(sids, p.SID)
			case p.Node != "":
				nodes = append(nodes, p.Node)
			}
		}
	}
	slices.Sort(sids)
	if sids != nil {
		open = append(open, "whether "+snapshot.SomeOf(slices.Compact(sids))+" would start")
	}
	slices.Sort(replicated)
	if replicated != nil {
		open = append(open, "whether the replication of "+snapshot.SomeOf(slices.Compact(replicated))+platform.Text(" works (see {'ha-manager doctor'})"))
	}
	slices.Sort(nodes)
	if nodes != nil {
		open = append(open, "whether "+snapshot.SomeOf(slices.Compact(nodes))+platform.Text(" could take more {guests}"))
	}
	if slices.ContainsFunc(reports, hasUncheckedStorage) {
		open = append(open, "whether all storages can do without the node")
	}
	return strings.Join(open, ", and ")
}

func isDown(k whatif.Kind) bool { return k == whatif.Down }

func isDegraded(r *whatif.Report) bool {
	return slices.ContainsFunc(r.Problems, func(p whatif.Problem) bool { return p.Kind == whatif.Degraded })
}

func isNote(k whatif.Kind) bool { return !k.Fatal() && !isDown(k) }

// headline returns the answer in one sentence.
func headline(r *whatif.Report) string {
	nodes := strings.Join(r.Failed, " and ")
	event := map[whatif.Event]string{
		whatif.Failure: "If " + nodes + " failed now", whatif.Reboot: "If " + nodes + " rebooted now",
		whatif.Maintenance: "If " + nodes + " went into maintenance now", whatif.Edit: "Nothing was changed. With this change",
	}[r.Event]
	switch {
	case !r.Quorate:
		return event + ", there would be no quorum: nothing would be recovered."
	case !r.CanWrite():
		return event + ", a member that hangs would block all others: nothing would be recovered."
	case !r.Survived():
		return event + ", there would be problems."
	case !r.AllRun():
		return event + ", it would get no worse, but resources are down already."
	case isDegraded(r):
		return event + ", it would get no worse, but a service, link or storage has a fault already."
	case r.Event == whatif.Failure && len(r.Services) > 0:
		return fmt.Sprintf("%s, the recovery would be over after %d s.", event, r.Seconds)
	}
	return event + ", no problem is known."
}

func known(size string, isKnown bool) string {
	if !isKnown {
		return "unknown"
	}
	return size
}

// EachReport is the output of "simulate --each".
type EachReport struct {
	Survives bool         `json:"survives"` // the loss of any one node
	Summary  string       `json:"summary"`
	Losses   []Prediction `json:"losses"`
}

func newEachReport(losses []*whatif.Report) EachReport {
	if len(losses) == 0 {
		return EachReport{Summary: "No node is online."}
	}
	var r EachReport
	var fatal []string
	for _, loss := range losses {
		r.Losses = append(r.Losses, newPrediction(loss))
		if !loss.Survived() {
			fatal = append(fatal, loss.Failed[0])
		}
	}
	r.Survives = fatal == nil
	open := unchecked(losses...)
	switch {
	case !r.Survives:
		r.Summary = fmt.Sprintf("The cluster would not survive the loss of %s.", strings.Join(fatal, " or "))
	case !losses[0].AllRun():
		r.Summary = "Resources are down already. What runs now would survive the loss of any one node."
	case isDegraded(losses[0]):
		r.Summary = platform.Text("A service, link or storage has a fault already (see {'ha-manager doctor'}). " +
			"No loss of one node is known to do further harm.")
	case open != "":
		r.Summary = "No loss of one node is known to do harm."
	default:
		r.Summary = "The cluster would survive the loss of any one node."
	}
	if open != "" {
		r.Summary += " Not checked: " + open + "."
	}
	return r
}

// simulateEach is "simulate --each".
func simulateEach(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	predictor, err := q.LossPredictor(ctx, snapshot.Read(ctx, q.Cluster, q.Host.Node(), q.Clock.Now))
	if err != nil {
		return err
	}
	losses, err := predictor.Each()
	if err != nil {
		return err
	}
	r := newEachReport(losses)
	if p.Flag("json") {
		err = q.Answer.Print(r)
	} else {
		fmt.Fprint(q.Stdio.Out, r.text())
	}
	if err == nil && (!r.Survives || !losses[0].AllRun()) {
		return cli.ExitError(cli.ExitProblem)
	}
	return err
}

func (r EachReport) text() string {
	if len(r.Losses) == 0 {
		return r.Summary + "\n"
	}
	var p cmdline.Page
	for _, loss := range r.Losses {
		node, moved := loss.Failed[0], 0
		for _, c := range loss.Services {
			if c.From == node && c.To != "" && c.To != node && !c.Lost {
				moved++
			}
		}
		switch {
		case !loss.Survived:
			p.Say("%s: NOT survived", node)
		case moved == 0:
			p.Say("%s: survived, with nothing to recover", node)
		default:
			p.Say("%s: survived, with %d recovered after %d s", node, moved, loss.Seconds)
		}
		someOf(&p, "  - ", whatif.Summarize(loss.Report.Problems, whatif.Kind.Fatal), node)
		someOf(&p, "  - note: ", whatif.Summarize(loss.Report.Problems, isNote), node)
	}
	down := whatif.Summarize(r.Losses[0].Report.Problems, isDown)
	p.List("Down already", down)
	p.WriteString("\n")
	p.Say("%s", r.Summary)
	return p.String()
}

// someOf adds the first of the lines about the loss of a node.
func someOf(p *cmdline.Page, mark string, lines []string, node string) {
	const most = 5
	for _, text := range lines[:min(len(lines), most)] {
		p.Item(mark, text)
	}
	if len(lines) > most {
		p.Item(mark, platform.Sprintf("and %d more: see {'ha-manager simulate --fail %s'}", len(lines)-most, node))
	}
}
