package hactl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/hactl/cmdline"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// fenceConfig reads the fencing configuration. If fence.cfg is unusable, it returns the rest
// together with a *hacfg.FenceError.
func (q *Query) fenceConfig(ctx context.Context) (c fence.Config, err error) {
	dc, err := config(ctx, q, pmxcfsio.DatacenterFile, hacfg.ParseDatacenter)
	if err != nil {
		return c, err
	}
	c.Mode = cmp.Or(dc.Fencing, hacfg.FencingWatchdog)
	if c.FenceOptions, err = config(ctx, q, pmxcfsio.FenceOptionsFile, hacfg.ParseFenceOptions); err != nil {
		return c, err
	}
	data, err := q.read(ctx, pmxcfsio.CorosyncFile)
	if err != nil {
		return c, err
	}
	c.Corosync = hacfg.ParseCorosync(data)
	if data, err = q.read(ctx, pmxcfsio.FenceFile); err != nil {
		return c, err
	}
	c.Devices, err = hacfg.ParseFenceStrictly(path(pmxcfsio.FenceFile), data)
	return c, err
}

// fenceReport is the output of "fence status".
type fenceReport struct {
	Mode         hacfg.FencingMode `json:"mode"`
	Nodes        []nodeFencing     `json:"nodes"`
	Notes        []string          `json:"notes"`
	DamagedFiles []damagedFile     `json:"damaged_files,omitempty"`
}

// nodeFencing is one node in it.
type nodeFencing struct {
	fence.Estimate
	Promise  ha.Epoch         `json:"promise"`            // seconds; 0: none
	Timeouts string           `json:"timeouts,omitempty"` // of the watchdog, from which the promise follows
	Devices  []string         `json:"devices"`            // by priority
	Unusable []unusableDevice `json:"unusable_devices,omitempty"`
	Step     string           `json:"step,omitempty"`
	Last     *ha.FenceRecord  `json:"last,omitempty"`
	// Unguarded are the services for which only a device or a person is proof. Waiting are those
	// of them whose node is lost.
	Unguarded []ha.SID         `json:"unguarded,omitempty"`
	Waiting   []ha.SID         `json:"waiting_for_proof,omitempty"`
	Confirmed *ha.Confirmation `json:"confirmed,omitempty"`
}

// fenceStatus is the command "fence status".
func fenceStatus(ctx context.Context, q *Query, p params) error {
	s, err := q.shownState(ctx)
	if err != nil {
		return err
	}
	nodes, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	c, err := q.fenceConfig(ctx)
	if _, unusable := errors.AsType[*hacfg.FenceError](err); err != nil && !unusable {
		return err
	}
	r := fenceReport{Mode: c.Mode, Nodes: []nodeFencing{}, Notes: append(s.fenceNotes(c), s.timeoutNotes(c)...)}
	r.DamagedFiles = s.damagedFiles()
	review := q.reviewDevices(ctx, &c)
	for _, node := range s.withWaiting(nodes) {
		n := s.nodeFencing(c, node)
		n.Unusable = review.unusable(node)
		r.Nodes = append(r.Nodes, n)
	}
	if s.doubt == "" && slices.ContainsFunc(r.Nodes, func(n nodeFencing) bool { return n.Proof == fence.ByPerson }) {
		r.Notes = append(r.Notes, "a person is needed where the nodes that would remain are no majority")
	}
	if p.Flag("json") {
		return cmp.Or(q.printJSON(r), q.failIfDamaged(s))
	}
	fmt.Fprint(q.Stdio.Out, s.fenceText(r, q.Stdio.TableOptions(p)))
	return q.failIfDamaged(s)
}

func (s *clusterState) nodeFencing(c fence.Config, node string) nodeFencing {
	lrm := cmp.Or(s.lrm[node], &ha.LRMStatus{})
	n := nodeFencing{Estimate: c.Estimate(node, s.manager, lrm), Promise: lrm.Promise, Devices: []string{}, Step: s.fenceStep(node)}
	if s.managerDamaged() || s.lrmDamaged(node) {
		n.Estimate = fence.Estimate{Node: node, Proof: unknown}
	}
	if t := lrm.Promised(); t != (ha.Timeouts{}) {
		n.Promise, n.Timeouts = t.Promise(), t.String()
	}
	for _, level := range c.Levels(node) {
		var parts []string
		for _, command := range level.Commands {
			parts = append(parts, partName(level, command))
		}
		n.Devices = append(n.Devices, strings.Join(parts, " + "))
	}
	if record, ok := s.manager.Fencing[node]; ok {
		n.Last = &record
	}
	n.Unguarded, n.Waiting, n.Confirmed = s.unguarded(node), s.waitingByNode()[node], s.confirmation(node)
	return n
}

// partName returns "pdu:2" for a part of a device, and "ipmi" if it is the only one.
func partName(level hacfg.FenceLevel, command hacfg.FenceCommand) string {
	if len(level.Commands) == 1 {
		return level.Device
	}
	return level.Device + ":" + command.Part
}

// fenceNotes returns what limits fencing in the whole cluster.
func (s *clusterState) fenceNotes(c fence.Config) []string {
	notes := []string{}
	switch {
	case s.managerDamaged(): // nothing is known of the master
	case s.isDisarmed():
		notes = append(notes, "HA is disarmed: no node is fenced")
	case !s.isManaged():
		notes = append(notes, "there is no active master")
	case s.manager.Promise == 0:
		notes = append(notes, fmt.Sprintf("the master on %s goes by the lock alone", s.manager.MasterNode))
	case len(s.nodes()) > 1 && !slices.ContainsFunc(s.nodes(), func(node string) bool {
		return node != s.manager.MasterNode && (s.runsOurs(node) || s.lrmDamaged(node))
	}):
		notes = append(notes, fmt.Sprintf("if %s is lost, a master of the Perl stack follows: that takes up to 180 s", s.manager.MasterNode))
	}
	notes = s.withWait(notes...)
	if c.StartAlone && !c.Corosync.Agreed() {
		notes = append(notes, fmt.Sprintf("with 'start-alone: 1', a node that boots alone goes on after %d s, although its files may be old", ha.LockLifetime))
	}
	if s.doubt != "" {
		notes = append(notes, "recovery is "+s.doubtNote())
	}
	switch {
	case c.Devices == nil:
		notes = append(notes, "no device is used, because fence.cfg has errors: see 'ha-manager lint'")
	case c.Mode.UsesDevices():
		notes = append(notes, s.hardwareMasters(), "the seconds do not include the time that a fence agent takes")
	case len(c.Devices.Devices) > 0:
		notes = append(notes, "no device is used without 'fencing: hardware' or 'both' in datacenter.cfg")
	}
	return notes
}

// readDoubt finds out whether lost nodes may have quorum, as the master would.
func (q *Query) readDoubt(ctx context.Context, s *clusterState) error {
	data, err := q.read(ctx, pmxcfsio.CorosyncFile)
	members := fence.Members{}
	for node, state := range s.manager.NodeStatus {
		members[node] = nodestate.Member{Online: state == ha.NodeOnline || state == ha.NodeMaintenance}
	}
	if s.manager.Proofs == nil || len(s.manager.Proofs.Waiting) == 0 {
		clear(members) // the states may be old, or list deleted nodes
	}
	s.doubt = fence.Config{Corosync: hacfg.ParseCorosync(data)}.Doubt(members)
	return err
}

// doubtNote says what follows if lost nodes may have quorum.
func (s *clusterState) doubtNote() string {
	if s.manager.Proofs == nil {
		return "unsafe (" + s.doubt + ", and this master would run guests twice)"
	}
	return "only by a device or a person (" + s.doubt + ")"
}

// timeoutNotes says why nodes have longer timeouts than the fast profile begins with.
func (s *clusterState) timeoutNotes(c fence.Config) (notes []string) {
	hang := c.Corosync.Hang(0)
	least := ha.LeastClientTimeout(hang)
	if slices.ContainsFunc(s.nodes(), func(node string) bool {
		t := s.lrm[node].Promised()
		return t.Client == least && t.Grace < ha.DefaultGrace
	}) {
		notes = append(notes, fmt.Sprintf("the shortest client timeout is %d s: by corosync.conf, writes can hang for %.0f s", least, hang.Seconds()))
	}
	return notes
}

// runsOurs reports whether the LRM of a node writes any key that the Perl stack does not have.
func (s *clusterState) runsOurs(node string) bool {
	lrm := s.lrm[node]
	return lrm.Guards != nil || lrm.Promise != 0 || lrm.HardwareFencing
}

// fenceText formats a report for people.
func (s *clusterState) fenceText(r fenceReport, o cmdline.TableOptions) string {
	var rows []cmdline.Row
	var steps, results, exposed, unusable []string
	for _, n := range r.Nodes {
		row := cmdline.Row{
			"node": n.Node, "promise": "none", "devices": cmp.Or(strings.Join(n.Devices, "\n"), "none"),
			"proof": string(n.Proof), "after": secondsOrPerson(n.Seconds), "fallback": secondsOrPerson(n.Fallback),
		}
		if n.Proof == unknown {
			row["after"], row["fallback"] = unknown, unknown
		}
		if s.lrmDamaged(n.Node) {
			row["promise"] = unknown
		} else if n.Promise != 0 {
			row["promise"] = fmt.Sprintf("%d s", n.Promise)
		}
		rows = append(rows, row)
		for _, u := range n.Unusable {
			unusable = append(unusable, n.Node+": "+u.String())
		}
		if n.Step != "" {
			steps = append(steps, n.Node+": "+n.Step)
		}
		if len(n.Unguarded) > 0 && !s.isDisarmed() {
			exposed = append(exposed, n.Node+": "+whatif.SomeOf(n.Unguarded))
		}
		if last := n.Last; last != nil {
			results = append(results, fmt.Sprintf("%s: %s ('%s', by %s, %s)", n.Node, last.Step, last.Device, last.By, s.time(last.Time)))
			if last.Error != "" {
				results = append(results, n.Node+": last error: "+last.Error)
			}
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "fencing: %s\n", r.Mode)
	b.WriteString(cmdline.Table([]string{"node", "promise", "devices", "proof", "after", "fallback"}, rows, o))
	section(&b, "Devices that are not used", unusable, o.Width)
	section(&b, "Under way", steps, o.Width)
	section(&b, "Not guarded, so that only a device or a person is proof", exposed, o.Width)
	section(&b, "Last results of devices", results, o.Width)
	section(&b, "Notes", r.Notes, o.Width)
	return b.String()
}

// secondsOrPerson formats a time of an estimate.
func secondsOrPerson(seconds ha.Epoch) string {
	if seconds == 0 {
		return "a person"
	}
	return fmt.Sprintf("%d s", seconds)
}

// fenceLines returns the lines of "status" about nodes that are lost. Scripts search the status for
// words, so a healthy cluster has none, however it is configured.
func (s *clusterState) fenceLines() (lines []statusLine) {
	devices := s.settings != nil && s.settings.Fencing.UsesDevices()
	nodes := s.withWaiting(s.nodes())
	if s.doubt != "" && slices.ContainsFunc(nodes, s.lost) {
		lines = append(lines, statusLine{"fence", s.doubtNote()})
	}
	for _, node := range nodes {
		if step := s.fenceStep(node); step != "" && (devices || s.manager.Promise != 0 || s.waitStep(node) != "") {
			lines = append(lines, statusLine{"fence", fmt.Sprintf("%s (%s)", node, step)})
		}
	}
	return lines
}

// lost reports whether the master misses a node, or waits for proof that it is off.
func (s *clusterState) lost(node string) bool {
	state := s.manager.NodeStatus[node]
	return state == ha.NodeUnknown || state == ha.NodeFence || s.waitStep(node) != ""
}

// hardwareMasters says which nodes could fence by hardware. Those with the Perl stack cannot.
func (s *clusterState) hardwareMasters() string {
	var able, unable []string
	for _, node := range s.nodes() {
		if s.lrm[node].HardwareFencing {
			able = append(able, node)
		} else if !s.lrmDamaged(node) {
			unable = append(unable, node)
		}
	}
	switch {
	case len(able) == 0:
		return "no node has reported yet that it can use devices"
	case len(unable) == 0 && len(able) < len(s.nodes()):
		return "as master, " + strings.Join(able, " and ") + " can use devices"
	case len(unable) == 0:
		return "every node can use devices as master"
	}
	return fmt.Sprintf("as master, %s can use devices, %s only the lock", strings.Join(able, " and "), strings.Join(unable, " and "))
}

// fenceStep returns what the master is doing to fence a node, or "".
func (s *clusterState) fenceStep(node string) string {
	switch record := s.manager.Fencing[node]; {
	case record.Step.UnderWay():
		return fmt.Sprintf("device '%s': %s", record.Device, record.Step)
	case s.waitStep(node) != "":
		return s.waitStep(node)
	case s.manager.NodeStatus[node] != ha.NodeFence:
		return ""
	case record.Time > s.lrm[node].Timestamp: // not from an earlier fencing
		return fmt.Sprintf("device '%s': %s, waiting for its lock", record.Device, record.Step)
	}
	return "waiting for its lock"
}

// fenceTest is the command "fence test".
func fenceTest(ctx context.Context, q *Query, p params) error {
	node := p.Get("node")
	if err := q.checkNode(ctx, node); err != nil {
		return err
	}
	c, err := q.fenceConfig(ctx)
	if err != nil {
		return err
	}
	unusable := q.reviewDevices(ctx, &c).unusable(node)
	levels, alive := c.Levels(node), q.seemsAlive(ctx, node)
	failed := len(levels) == 0 || len(unusable) > 0
	for _, u := range unusable {
		fmt.Fprintln(q.Stdio.Out, u)
	}
	if len(levels)+len(unusable) == 0 {
		fmt.Fprintf(q.Stdio.Err, "node '%s' has no device in %s\n", node, path(pmxcfsio.FenceFile))
	}
	for _, level := range levels {
		for _, command := range level.Commands {
			state := "on"
			switch answer := q.Agents.Status(ctx, command, c.Timeout); {
			case answer.Err != nil:
				state, failed = "FAILED: "+answer.Err.Error(), true
			case (answer.Off || answer.SeemsOff) && alive:
				state, failed = "WRONG: off, but the node is running: check address and plug", true
			case answer.Off:
				state = "off"
			case answer.SeemsOff:
				state = "off (no proof: this agent also says it for other states)"
			}
			fmt.Fprintf(q.Stdio.Out, "%s: %s\n", partName(level, command), state)
		}
	}
	if failed {
		return &exitError{exitProblem}
	}
	return nil
}

// seemsAlive reports whether a node is this one, or its LRM has just written its status.
func (q *Query) seemsAlive(ctx context.Context, node string) bool {
	lrm, err := q.quietly().lrmStatus(ctx, node)
	return node == q.Host.Node() || err == nil && freshness(q.Clock.Now(), lrm.Timestamp) != oldStatus
}
