package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// FenceStatusReport is the output of "fence status".
type FenceStatusReport struct {
	Mode         hacfg.FencingMode      `json:"mode"`
	Nodes        []FenceNodeReport      `json:"nodes"`
	Connections  []ConnectionReport     `json:"connections"`
	Notes        []string               `json:"notes"`
	DamagedFiles []snapshot.DamagedFile `json:"damaged_files,omitempty"`
}

// FenceNodeReport is one node of a [FenceStatusReport].
type FenceNodeReport struct {
	fence.Estimate
	Online           bool       `json:"online"`             // it is a member of the cluster, as this node sees it
	SelfFenceTimeout ha.Seconds `json:"promise"`            // the self-fencing timeout in seconds, or 0
	Timeouts         string     `json:"timeouts,omitempty"` // the watchdog timeouts that determine it
	// Survives is the longest outage, in seconds, that stops no guest with `on-isolation: stop`.
	Survives *ha.Seconds      `json:"outage_survived,omitempty"`
	Devices  []string         `json:"devices"` // by priority
	Unusable []unusableDevice `json:"unusable_devices,omitempty"`
	Step     string           `json:"step,omitempty"`
	Last     *ha.FenceRecord  `json:"last,omitempty"`
	// Unprotected lists the services that are not watchdog-protected, so that their recovery needs a fence
	// device or the administrator. Waiting lists those of them whose node is lost.
	Unprotected []ha.SID         `json:"unguarded,omitempty"`
	Waiting     []ha.SID         `json:"waiting_for_proof,omitempty"`
	Confirmed   *ha.Confirmation `json:"confirmed,omitempty"`
	// Obstacle is what would keep its services from being recovered if it failed now. Lost is set instead if it has
	// failed, and has services that are to run or is the master.
	Obstacle *whatif.Problem `json:"obstacle,omitempty"`
	Lost     *outlook.Loss   `json:"lost,omitempty"`
}

// fenceStatus implements "fence status".
func fenceStatus(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	s, err := q.Snapshot(ctx)
	if err != nil {
		return err
	}
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return err
	}
	c, err := readFenceConfig(ctx, q)
	if _, unusable := errors.AsType[*hacfg.FenceError](err); err != nil && !unusable {
		return err
	}
	r := FenceStatusReport{Mode: c.Mode, Notes: slices.Concat(fenceNotes(s, c), timeoutNotes(s, c), isolationNotes(s, c))}
	r.DamagedFiles = s.DamagedFiles()
	review := reviewDevices(ctx, q, &c)
	model := modelOf(ctx, q, s)
	losses := outlook.Losses(s, func() *whatif.Model { return model })
	reliable := s.FenceDevices.Reliable(c)
	for _, node := range s.WithWaiting(nodes) {
		n := fenceNodeReport(s, reliable, node)
		n.Devices = deviceNames(c, node)
		r.Connections = append(r.Connections, review.connections(ctx, q, s, node)...)
		n.Unusable = review.unusable(node)
		n.addOutlook(model, losses)
		r.Nodes = append(r.Nodes, n)
	}
	r.Notes = append(r.Notes, wiringNotes(c.Mode, r.Connections)...)
	if s.SplitBrainRisk == "" && slices.ContainsFunc(r.Nodes, FenceNodeReport.needsConfirmation) {
		r.Notes = append(r.Notes, "a manual confirmation is needed where the nodes that would remain are no majority")
	}
	return cmp.Or(q.Print(r, fenceText(s, r, q.Stdio.TableOptions(p))), failIfDamaged(q, s))
}

// addOutlook adds what follows from the state of the whole cluster. Where no fencing can take place, the estimate
// names none. model may be nil.
func (n *FenceNodeReport) addOutlook(model *whatif.Model, losses []outlook.Loss) {
	if i := slices.IndexFunc(losses, func(l outlook.Loss) bool { return l.Node == n.Node }); i >= 0 {
		n.Lost = &losses[i]
	}
	if model == nil || n.Method == snapshot.Unknown {
		return
	}
	obstacle := model.Obstacle(n.Node)
	if obstacle != nil && obstacle.Kind != whatif.NoMaster {
		n.Estimate = fence.Estimate{Node: n.Node, Method: fence.ByAdministrator}
	}
	if n.Lost == nil {
		n.Obstacle = obstacle
	}
}

// needsConfirmation reports whether the failure of an online node would be followed by a manual confirmation.
func (n FenceNodeReport) needsConfirmation() bool {
	return n.Online && n.Obstacle == nil && n.Method == fence.ByAdministrator
}

// fenceNodeReport returns the method by which a node would be fenced, and the progress of its fencing.
func fenceNodeReport(s *snapshot.Snapshot, c fence.Config, node string) FenceNodeReport {
	lrm := s.LRM(node)
	n := FenceNodeReport{Estimate: c.Estimate(node, s.Manager, lrm), Online: s.Online[node], SelfFenceTimeout: lrm.Promise, Step: s.FenceStep(node)}
	if s.ManagerDamaged() || s.LRMDamaged(node) {
		n.Estimate = fence.Estimate{Node: node, Method: snapshot.Unknown}
	}
	if t := lrm.PublishedTimeouts(); t != (ha.Timeouts{}) {
		n.SelfFenceTimeout, n.Timeouts = t.SelfFenceTimeout(), t.String()
	}
	if c.Isolation.Stop && doctor.StopsOnIsolation(lrm) {
		survived, _ := c.Isolation.Outage(cmp.Or(lrm.PublishedTimeouts(), ha.DefaultTimeouts), c.Corosync.Hang(0))
		n.Survives = &survived
	}
	if record, ok := s.Manager.Fencing[node]; ok {
		n.Last = &record
	}
	n.Unprotected, n.Waiting, n.Confirmed = s.Unprotected(node), s.WaitingByNode()[node], s.Confirmation(node)
	return n
}

// fenceNotes returns what limits fencing in the whole cluster.
func fenceNotes(s *snapshot.Snapshot, c fence.Config) []string {
	var notes []string
	switch {
	case s.ManagerDamaged(): // nothing is known of the master
	case s.IsDisarmed():
		notes = append(notes, "HA is disarmed: no node is fenced")
	case s.HasMaster() && !s.IsOnline(s.Manager.MasterNode) && len(s.Services) > 0: // see the lost nodes
	case !s.IsManaged():
		notes = append(notes, "there is no active master")
	case s.Manager.Promise == 0:
		notes = append(notes, fmt.Sprintf("the master on %s fences a node only by waiting for its lock", s.Manager.MasterNode))
	case len(s.ManagedNodes()) > 1 && !slices.ContainsFunc(s.ManagedNodes(), func(node string) bool {
		return node != s.Manager.MasterNode && (runsGoStack(s, node) || s.LRMDamaged(node))
	}):
		notes = append(notes, fmt.Sprintf("if %s is lost, a master of the Perl stack follows: that takes up to 180 s", s.Manager.MasterNode))
	}
	notes = s.WithWait(notes...)
	if c.StartAlone && !c.Corosync.Agreed() {
		notes = append(notes, fmt.Sprintf("with 'start-alone: 1', a node that boots alone continues after %d s, although its files may be stale", ha.LockLifetime))
	}
	if s.SplitBrainRisk != "" {
		notes = append(notes, "recovery is "+s.SplitBrainNote())
	}
	switch {
	case c.Devices == nil:
		notes = append(notes, "no device is used, because fence.cfg has errors: see 'ha-manager lint'")
	case c.Mode.UsesDevices():
		notes = append(notes, hardwareMasters(s))
		notes = append(notes, mixedPairNotes(s, c)...)
	case len(c.Devices.Devices) > 0:
		notes = append(notes, "no device is used until you set the fencing mode to 'hardware' or 'both'")
	}
	return notes
}

// mixedPairNotes says why the devices of the Perl node of a mixed pair have a longer delay.
func mixedPairNotes(s *snapshot.Snapshot, c fence.Config) (notes []string) {
	nodes := s.ManagedNodes()
	if !slices.ContainsFunc(nodes, func(node string) bool { return runsGoStack(s, node) }) {
		return nil
	}
	for _, node := range nodes {
		if len(c.Levels(node)) > 0 && fence.IsPerlNodeOfPair(s.LRM(node), len(nodes)) {
			notes = append(notes, fmt.Sprintf("%s runs the Perl stack, which cannot take over while it is being fenced: "+
				"it is powered off only after %d s, whatever 'delay' says", node, fence.LongDelay))
		}
	}
	return notes
}

// timeoutNotes says why nodes have longer timeouts than the fast profile begins with.
func timeoutNotes(s *snapshot.Snapshot, c fence.Config) (notes []string) {
	hang := c.Corosync.Hang(0)
	least := ha.LeastClientTimeout(hang)
	if slices.ContainsFunc(s.ManagedNodes(), func(node string) bool {
		t := s.LRM(node).PublishedTimeouts()
		return t.Client == least && t.Grace < ha.DefaultGrace
	}) {
		notes = append(notes, platform.Sprintf("watchdog-mux waits at least %d s for a silent daemon: {by corosync.conf,|on etcd,} writes can hang for %.0f s", least, hang.Seconds()))
	}
	return notes
}

// isolationNotes says what `on-isolation: stop` does on the nodes.
func isolationNotes(s *snapshot.Snapshot, c fence.Config) (notes []string) {
	if !c.Isolation.Stop {
		return nil
	}
	nodes := map[string][]string{}
	for _, node := range s.ManagedNodes() {
		text := isolationNote(s.LRM(node), c)
		nodes[text] = append(nodes[text], node)
	}
	for _, text := range slices.Sorted(maps.Keys(nodes)) {
		notes = append(notes, fmt.Sprintf("'on-isolation: stop' on %s: %s", snapshot.SomeOf(nodes[text]), text))
	}
	return notes
}

// isolationNote says what `on-isolation: stop` does on the node of one LRM.
func isolationNote(lrm *ha.LRMStatus, c fence.Config) string {
	switch {
	case !doctor.StopsOnIsolation(lrm):
		return "the LRM does not know it, so the node is reset"
	case doctor.LacksTimeToStop(lrm, c):
		return "the watchdog's timeout leaves no time for the stop, so the node is reset"
	}
	survived, stopped := c.Isolation.Outage(cmp.Or(lrm.PublishedTimeouts(), ha.DefaultTimeouts), c.Corosync.Hang(0))
	return fmt.Sprintf("the resources survive an outage of about %d s; after %d s at most they are stopped, and the node stays up", survived, stopped)
}

// runsGoStack reports whether the LRM of a node writes any key that the Perl stack does not have.
func runsGoStack(s *snapshot.Snapshot, node string) bool {
	lrm := s.LRM(node)
	return lrm.AcknowledgesCommands() || lrm.Promise != 0 || lrm.HardwareFencing
}

// methodMeanings has the lines of the legend.
var methodMeanings = map[fence.Method]string{
	fence.BySelfFencing:   "the master waits until the watchdog must have reset the node",
	fence.ByLock:          "the master waits until the lock of the node has expired",
	fence.ByDevice:        "a fence device switches the node off",
	fence.ByBoth:          "a fence device switches the node off, and its lock has to expire",
	fence.ByAdministrator: "you switch the node off, and run 'ha-manager fence confirm'",
}

const fallbackColumn = "if devices fail"

// fenceText formats a report for display.
func fenceText(s *snapshot.Snapshot, r FenceStatusReport, o cmdline.TableOptions) string {
	var rows []cmdline.Row
	var steps, results, exposed, unusable []string
	obstacles := map[string][]string{}
	legend := []string{
		"watchdog: how soon it resets a node that is cut off, if the node reports that",
		"after: from the failure of the node until the recovery of its resources begins",
	}
	for _, n := range r.Nodes {
		row := cmdline.Row{
			"node": n.Node, "watchdog": "-", "devices": cmp.Or(strings.Join(n.Devices, "\n"), "none"),
			"fenced by": n.Method.Name(), "after": secondsOrManual(n.Seconds), fallbackColumn: secondsOrManual(n.Fallback),
		}
		if n.Obstacle != nil {
			row["fenced by"], row["after"], row[fallbackColumn] = "-", "no recovery", "-"
			obstacles[n.Obstacle.Text] = append(obstacles[n.Obstacle.Text], n.Node)
		}
		meaning, known := methodMeanings[n.Method]
		if line := n.Method.Name() + ": " + meaning; known && n.Obstacle == nil && !slices.Contains(legend, line) {
			legend = append(legend, line)
		}
		if n.Method == snapshot.Unknown {
			row["fenced by"], row["after"], row[fallbackColumn] = snapshot.Unknown, snapshot.Unknown, snapshot.Unknown
		}
		if s.LRMDamaged(n.Node) {
			row["watchdog"] = snapshot.Unknown
		} else if n.SelfFenceTimeout != 0 {
			row["watchdog"] = fmt.Sprintf("%d s", n.SelfFenceTimeout)
		}
		rows = append(rows, row)
		for _, u := range n.Unusable {
			unusable = append(unusable, n.Node+": "+u.String())
		}
		if n.Step != "" {
			steps = append(steps, n.Node+": "+n.Step)
		}
		if len(n.Unprotected) > 0 && !s.IsDisarmed() {
			exposed = append(exposed, n.Node+": "+snapshot.SomeOf(n.Unprotected))
		}
		if last := n.Last; last != nil {
			results = append(results, fmt.Sprintf("%s: %s ('%s', by %s, %s)", n.Node, last.Step, last.Device, last.By, s.Time(last.Time)))
			if last.Error != "" {
				results = append(results, n.Node+": last error: "+last.Error)
			}
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "fencing: %s\n", r.Mode)
	columns := []string{"node", "watchdog", "devices", "fenced by", "after"}
	if slices.ContainsFunc(r.Nodes, func(n FenceNodeReport) bool { return n.Fallback != n.Seconds }) {
		columns = append(columns, fallbackColumn)
	}
	b.WriteString(cmdline.Table(columns, rows, o))
	cmdline.Section(&b, "Lost nodes", lostNodeLines(s, r.Nodes), o.Width)
	cmdline.Section(&b, "No recovery if one of these fails now", obstacleLines(obstacles), o.Width)
	cmdline.Section(&b, "State of the devices", connectionLines(s, r.Connections), o.Width)
	cmdline.Section(&b, "Legend", legend, o.Width)
	cmdline.Section(&b, "Devices that are not used", unusable, o.Width)
	cmdline.Section(&b, "Under way", steps, o.Width)
	cmdline.Section(&b, "Not covered by the watchdog: recovery needs a fence device or 'fence confirm'", exposed, o.Width)
	cmdline.Section(&b, "Last results of devices", results, o.Width)
	cmdline.Section(&b, "Notes", r.Notes, o.Width)
	return b.String()
}

// lostNodeLines says what happens to the services of the nodes that are lost.
func lostNodeLines(s *snapshot.Snapshot, nodes []FenceNodeReport) (lines []string) {
	for _, n := range nodes {
		if n.Lost != nil {
			lines = append(lines, n.Lost.Paragraphs(s.Now.Location())...)
		}
	}
	return lines
}

// obstacleLines formats the nodes that each obstacle applies to.
func obstacleLines(nodes map[string][]string) (lines []string) {
	for _, text := range slices.Sorted(maps.Keys(nodes)) {
		lines = append(lines, strings.Join(nodes[text], ", ")+": "+text)
	}
	return lines
}

// secondsOrManual formats a time of an estimate.
func secondsOrManual(seconds ha.Seconds) string {
	if seconds == 0 {
		return "manual"
	}
	return fmt.Sprintf("%d s", seconds)
}

// hardwareMasters says which nodes could fence by hardware. Those with the Perl stack cannot.
func hardwareMasters(s *snapshot.Snapshot) string {
	var able, unable []string
	for _, node := range s.ManagedNodes() {
		if s.LRM(node).HardwareFencing {
			able = append(able, node)
		} else if !s.LRMDamaged(node) {
			unable = append(unable, node)
		}
	}
	failing := mastersWithFailures(s)
	switch {
	case len(able) == 0:
		return "no node has reported yet that it can use devices"
	case len(unable) == 0 && len(failing) > 0:
		return "as master, " + strings.Join(failing, " and ") + " could not use all devices, so the times do not count on these"
	case len(unable) == 0 && len(s.FenceDevices.Suspensions) > 0:
		return "no master uses a suspended device, so the times do not count on it"
	case len(unable) == 0 && len(able) < len(s.ManagedNodes()):
		return "as master, " + strings.Join(able, " and ") + " can use devices"
	case len(unable) == 0:
		return "every node can use devices as master"
	}
	return fmt.Sprintf("as master, %s can use devices, %s only the lock", strings.Join(able, " and "), strings.Join(unable, " and "))
}
