package snapshot

import (
	"context"
	"fmt"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

func (s *Snapshot) readDrain(ctx context.Context, source Source) {
	data := s.ReadFile(ctx, source, store.DrainFile)
	if data == nil {
		return
	}
	var err error
	if s.Drain, err = record.Parse(Path(store.DrainFile), data); err != nil {
		s.ParseErrs[store.DrainFile] = err
	}
	if s.hasDeletedDrainedNode() && !s.Drain.Turn.LeavesWork() {
		s.ObsoleteDrain, s.Drain = s.Drain, nil
	}
}

func (s *Snapshot) hasDeletedDrainedNode() bool {
	return s.Drain != nil && s.Drain.State == record.Drained && s.IsDeleted(s.Drain.Turn.Node)
}

// DriverLost returns why the run has lost its driver, or "". See [record.Record.Lapse].
func (s *Snapshot) DriverLost() string {
	r := s.Drain
	if r == nil || !s.Quorate { // the record may be stale
		return ""
	}
	silence := ha.Seconds(s.StatusAge(r.Driver.Node, r.Driver.Seen))
	return r.Lapse(silence - record.ClockTolerance)
}

// DrainReport describes a drain or a reboot of the cluster. Scripts read its JSON form.
type DrainReport struct {
	Kind          record.Kind  `json:"kind" doc:"drain for 'node drain', reboot for 'cluster reboot'."`
	State         record.State `json:"state" doc:"running, drained or halted. A run that is over is done, canceled or forgotten."`
	Node          string       `json:"node" doc:"The node whose turn it is."`
	Phase         record.Phase `json:"phase" doc:"check, drain, verify, upgrade, reboot or return."`
	Canceling     bool         `json:"canceling" doc:"Whether the run ends after the return of that node."`
	NodesDone     []string     `json:"nodes_done" doc:"The nodes whose turn is over."`
	NodesLeft     []string     `json:"nodes_left" doc:"The nodes after the current one, in their order."`
	Driver        string       `json:"driver" doc:"The node on which pve-ha-drain.service executes it."`
	By            string       `json:"by" doc:"The user who has begun it."`
	Began         int64        `json:"began" doc:"When it began, in seconds since 1970."`
	Reasons       []string     `json:"reasons" doc:"What it waits for, or why it is halted."`
	FlaggedOSDs   []int        `json:"flagged_osds,omitempty" doc:"The OSDs on which it has set the flag noout; absent if there are none."`
	Step          bool         `json:"step,omitempty" doc:"Whether it halts after each node; absent otherwise."`
	Upgrade       bool         `json:"upgrade,omitempty" doc:"Whether it installs the updates of each node; absent otherwise."`
	Settle        int64        `json:"settle,omitempty" doc:"The seconds for which the first node has to run {guests} before the second goes down; absent if 0."`
	Paused        bool         `json:"paused,omitempty" doc:"Whether it is halted by --step or --halt, and not by a failure; absent otherwise."`
	Acceptable    []string     `json:"acceptable,omitempty" doc:"The names with which --accept overrules reasons for the halt; absent if there are none."`
	Down          []ha.SID     `json:"down,omitempty" doc:"The {guests} that ran before it, and did not when it halted; absent if there are none."`
	Ignored       []ha.SID     `json:"ignored,omitempty" doc:"The services that it has set to 'ignored' for the moment; absent if there are none."`
	Text          string       `json:"text" doc:"The state in words."`
	Remedy        string       `json:"remedy,omitempty" doc:"How to go on; absent while it runs, and when it is over."`
	ResumeCommand string       `json:"resume_command,omitempty" doc:"The command that continues it; absent likewise."`

	Updated []UpdatedNode `json:"updated,omitempty" doc:"The nodes that it has begun to upgrade or has rebooted, in that order; absent if there are none."`

	Actions []remedy.Action `json:"actions,omitempty" doc:"The commands in the remedy that the web interface has a button or a panel for."`
	Parts   []remedy.Part   `json:"parts,omitempty" doc:"The remedy, divided at those commands; absent if there are none."`
}

// UpdatedNode is a node that a run has changed.
type UpdatedNode struct {
	Node     string           `json:"node" doc:"Its name."`
	Packages []record.Package `json:"packages,omitempty" doc:"The packages of its upgrade; absent if there are none."`
}

// DrainState returns the run that is under way, or nil. One whose driver is lost is shown as halted, and so is one
// whose node has been deleted.
func (s *Snapshot) DrainState() *record.Record {
	if s.hasDeletedDrainedNode() {
		run := *s.Drain
		run.State, run.Waiting = record.Halted, []string{run.Turn.Node + " has been deleted from the cluster"}
		run.Canceling, run.Halt.Paused = true, true // there is no cause to remove, and "node return" ends it
		return &run
	}
	if s.Drain == nil || !s.Drain.HasDriver() {
		return s.Drain
	}
	run := *s.Drain
	if why := s.DriverLost(); why != "" {
		run.State, run.Waiting = record.Halted, []string{why}
	}
	if s.Quorate && !s.Online[run.Driver.Node] && !s.Drain.RebootsDriver() {
		run.Waiting = []string{run.Driver.Node + ", which drives it, is offline"}
	}
	return &run
}

// DrainReport describes the run that is under way, or returns nil.
func (s *Snapshot) DrainReport() *DrainReport {
	if s.Drain == nil {
		return nil
	}
	return NewDrainReport(s.DrainState())
}

// NewDrainReport describes a run as its record shows it.
func NewDrainReport(run *record.Record) *DrainReport {
	r := &DrainReport{
		Kind: run.Kind, State: run.State, Node: run.Turn.Node, Phase: run.Turn.Phase, Canceling: run.Canceling,
		NodesDone: run.Done, NodesLeft: run.Left, Driver: run.Driver.Node, By: run.By, Began: int64(run.Began),
		Reasons: run.Waiting, FlaggedOSDs: run.Turn.Flagged, Ignored: run.Turn.IgnoredGuests(),
		Step: run.Options.Step, Paused: run.Halt.Paused, Acceptable: run.Halt.Acceptable, Down: run.Halt.Down,
		Upgrade: run.Options.Upgrade, Settle: int64(run.Options.Settle),
	}
	for _, updated := range run.Updated {
		r.Updated = append(r.Updated, UpdatedNode{Node: updated.Node, Packages: updated.Packages})
	}
	switch run.State {
	case record.Requested, record.Running:
		r.State, r.Text = record.Running, fmt.Sprintf("%s is at %s", run.Name(), run.Position())
		if run.Canceling && run.Kind == record.Reboot {
			r.Text += ", and is being canceled"
		}
	case record.Drained:
		r.Text = run.Turn.Node + " is drained"
	case record.Halted:
		r.Text = fmt.Sprintf("%s is halted at %s", run.Name(), run.Position())
	case record.Done, record.Canceled, record.Forgotten:
		r.Text = fmt.Sprintf("%s is %s", run.Name(), run.State)
	}
	if len(r.Reasons) > 0 {
		r.Text += ": " + strings.Join(r.Reasons, "; ")
	}
	if r.Ignored != nil && r.State == record.Halted {
		r.Text += "; HA ignores " + SomeOf(r.Ignored) + " until the run continues"
	}
	if len(r.FlaggedOSDs) > 0 && r.State == record.Halted {
		r.Text += "; the OSDs of " + r.Node + " keep the flag noout"
	}
	if r.State == record.Halted || r.State == record.Drained {
		r.ResumeCommand = run.ResumeCommand()
		r.Remedy, r.Actions, r.Parts = run.Remedy().Render()
	}
	return r
}
