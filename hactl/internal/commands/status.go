package commands

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/perljson"
	"pveha/internal/platform"
	"pveha/internal/store"
)

var checkOption = cmdline.Option{
	Name: "check", Kind: cmdline.Boolean, New: true, Standalone: true,
	Help: "Work as a plugin of Nagios, Icinga and the like: print one line, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN).",
}

// statusCommand describes "status".
var statusCommand = cmdline.Command{
	Words: "status", Family: cli.FamilyOwn, Help: "Display HA manager status.", Action: cli.Reader(runStatus),
	Options: []cmdline.Option{
		cli.BoolOption("verbose", "Verbose output. Include complete CRM and LRM status (JSON).", "0"),
		{Name: "watch", Kind: cmdline.Boolean, New: true, Help: "Show the status and update it continuously. Quit with q or ^C. With --json: one object on each line."},
		checkOption,
		cli.InSeconds(cmdline.Option{
			Name: "timeout", Kind: cmdline.Integer, Natural: true, New: true, Needs: "check", Default: strconv.Itoa(checkTimeout),
			Help: "With --check: report CRITICAL if {the cluster file system} has not answered after this time.",
		}),
	},
}

// ManKeys returns the section of the manual page about the keys of a [StatusReport].
func ManKeys() string {
	var b strings.Builder
	b.WriteString(".SH STATUS AS JSON\n.B status \\-\\-json\nprints one object.\n" +
		"With \\-\\-watch it prints one on a line at once, and another whenever more than a time has changed.\n" +
		"While the cluster cannot be read, that object has only version, node, time and error.\n" +
		"The keys, with a dot before those of inner objects:\n")
	describeKeys(&b, "", reflect.TypeFor[StatusReport]())
	return b.String()
}

func describeKeys(b *strings.Builder, prefix string, typ reflect.Type) {
	for typ.Kind() == reflect.Slice || typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct {
		return
	}
	for field := range typ.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		fmt.Fprintf(b, ".TP\n.B %s\n%s\n", cmdline.Roff(prefix+key), cmdline.RoffParagraph(platform.Text(field.Tag.Get("doc"))))
		describeKeys(b, prefix+key+".", field.Type)
	}
}

type object = map[string]any

func runStatus(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	switch verbose, json, watch := p.Flag("verbose"), p.Flag("json"), p.Flag("watch"); {
	case p.Flag("check") && (verbose || json || watch):
		return cmdline.Misuse("--check does not go with --verbose, --json or --watch")
	case verbose && (json || watch):
		return cmdline.Misuse("--verbose does not go with --json or --watch")
	case p.Flag("check"):
		return checkStatus(ctx, q, p)
	case watch:
		return watchStatus(ctx, q, json)
	case json:
		return statusJSON(ctx, q)
	}
	s, err := q.Snapshot(ctx)
	if err != nil {
		return err
	}
	var b strings.Builder
	for _, line := range statusLines(s, lossesOf(ctx, q, s)) {
		b.WriteString(line.kind + " " + inert.Line(line.text) + "\n")
	}
	fmt.Fprint(q.Stdio.Out, b.String())
	for _, rule := range s.IgnoredRules() {
		fmt.Fprintln(q.Stdio.Err, rule) // not on standard output, whose format scripts know
	}
	if err := failIfDamaged(q, s); err != nil || !p.Flag("verbose") {
		return err
	}
	return printState(ctx, q)
}

// printState prints the content of the status files.
func printState(ctx context.Context, q *cli.Query) error {
	fmt.Fprintln(q.Stdio.Out, "full cluster state:")
	data, err := q.Read(ctx, store.ManagerStatusFile)
	if err != nil {
		return err
	}
	manager, err := parseObject(data)
	if err != nil {
		return err
	}
	quorate, err := q.Quorate(ctx)
	if err != nil {
		return err
	}
	if manager["node_status"] == nil {
		manager["node_status"] = object{}
	}
	// In the Perl stack, false is the empty string.
	state := object{"manager_status": manager, "quorum": object{
		"node": q.Host.Node(), "quorate": strings.TrimSuffix(perljson.Digit(quorate), "0"),
	}}
	lrm := object{}
	nodes, _ := manager["node_status"].(object)
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		data, err := q.ReadLRM(ctx, node)
		if err != nil {
			return err
		}
		if data == nil {
			data = []byte(`{"mode":"unknown"}`)
		}
		if lrm[node], err = parseObject(data); err != nil {
			return err
		}
	}
	if len(lrm) > 0 {
		state["lrm_status"] = lrm
	}
	fmt.Fprintf(q.Stdio.Out, "%s", perljson.Pretty(state))
	return nil
}

// parseObject reads any status file. The result is empty if the file is not a JSON
// object.
func parseObject(data []byte) (object, error) {
	if len(data) == 0 {
		return object{}, nil
	}
	value, err := perljson.Parse(data)
	if o, ok := value.(object); ok || err != nil {
		return o, err
	}
	return object{}, nil
}

// statusLine is a line of the status.
type statusLine struct{ kind, text string }

// statusLines returns the status as text.
func statusLines(s *snapshot.Snapshot, losses []outlook.Loss) []statusLine {
	quorum := "OK"
	if !s.Quorate {
		quorum = fmt.Sprintf("No quorum on node '%s'!", s.Node)
	}
	lines := []statusLine{{"quorum", quorum}}
	for _, f := range s.StoreFaults {
		lines = append(lines, statusLine{"fault", f.Text}, statusLine{"remedy", f.Remedy})
	}
	for _, file := range s.DamagedFiles() {
		lines = append(lines, statusLine{"damaged", file.String()})
	}
	if s.ManagerDamaged() {
		lines = append(lines, statusLine{"master", snapshot.Unknown})
	} else if s.HasMaster() {
		lines = append(lines, statusLine{"master", s.Master()})
	}
	lines = append(lines, statusLine{"fencing", fencingText(s)})
	if text := s.ClusterText(); text != "" {
		lines = append(lines, statusLine{"cluster", text})
	}
	if !hasGoDaemons(s) && !platform.InObserver() {
		losses = nil // the output for a cluster of Perl nodes is that of the Perl command
	}
	lines = slices.Concat(lines, lossLines(s, losses), drainLines(s), alarmLines(s, losses), fenceLines(s))
	for _, node := range s.ManagedNodes() {
		lines = append(lines, statusLine{"lrm", lrmText(s, node)})
	}
	for _, service := range s.ServiceList() {
		lines = append(lines, statusLine{"service", fmt.Sprintf("%s (%s, %s)", service.SID, service.Place(), service.State)})
	}
	return lines
}

// fencingText returns the text about fencing.
func fencingText(s *snapshot.Snapshot) string {
	r := fencingReport(s)
	mode := ""
	if r.ResourceMode != "" {
		mode = ", resource mode: " + r.ResourceMode
	}
	return fmt.Sprintf("%s%s (CRM watchdog %s)", r.State, mode, r.CRMWatchdog)
}

// lrmText returns the text about the LRM of a node.
func lrmText(s *snapshot.Snapshot, node string) string {
	lrm := s.LRM(node)
	if lrm.Timestamp == 0 {
		return node + " (unable to read lrm status)"
	}
	state, watchdog := s.LRMState(node)
	return fmt.Sprintf("%s (%s, watchdog %s, %s)", node, state, watchdog, s.Time(lrm.Timestamp))
}

// drainLines returns the lines of "status" about a drain or a reboot of the cluster.
func drainLines(s *snapshot.Snapshot) []statusLine {
	if err := s.ParseErrs[store.DrainFile]; err != nil {
		return []statusLine{{"drain", snapshot.Unknown + " (" + err.Error() + ")"}}
	}
	report := s.DrainReport()
	if report == nil {
		return nil
	}
	lines := []statusLine{{"drain", fmt.Sprintf("%s (%s)", report.Node, report.Text)}}
	if report.Remedy != "" {
		lines = append(lines, statusLine{"remedy", report.Remedy})
	}
	return lines
}

// alarmLines returns the lines of "status" about the wait, and about guests that are misplaced or delayed. It
// leaves out the remedy of a delay if the lines about a loss know more.
func alarmLines(s *snapshot.Snapshot, losses []outlook.Loss) (lines []statusLine) {
	if s.Isolation != nil {
		lines = append(lines, statusLine{"isolated", s.Node + " (" + doctor.IsolationText(s.Isolation, s.Now) + ")"})
	}
	if lock := s.StuckLock; lock != nil {
		lines = append(lines, statusLine{"lock", lock.Name + " (" + s.StuckLockText() + ")"}, statusLine{"remedy", lock.Remedy})
	}
	for _, text := range s.WithWait() {
		lines = append(lines, statusLine{"waiting", snapshot.SomeOf(s.Alarms.Waiting) + " (" + text + ")"})
	}
	for _, node := range s.Alarms.Contested {
		lines = append(lines, statusLine{"watchdog", node + " (" + s.LRMs[node].Answer.Contest() + ")"})
	}
	for _, m := range s.Alarms.Misplaced {
		lines = append(lines, statusLine{"misplaced", m.String()})
	}
	for _, g := range snapshot.GroupDelays(s.Alarms.Delays, snapshot.Delay.NeedsLine) {
		kind := "delayed"
		if g.Down {
			kind = "down"
		}
		lines = append(lines, statusLine{kind, fmt.Sprintf("%s (%s, waiting %s)", snapshot.SomeOf(g.SIDs), g.Node, g.Wait)})
		if !isForeseen(losses, g.SIDs[0]) {
			lines = append(lines, statusLine{"remedy", fmt.Sprintf("%s (%s)", g.Remedy(g.Node), g.Outlook(s.Now))})
		}
	}
	return lines
}

// fenceLines returns the lines of "status" about nodes that are lost. Scripts search the status for
// words, so a healthy cluster has none, however it is configured.
func fenceLines(s *snapshot.Snapshot) (lines []statusLine) {
	devices := s.Datacenter != nil && s.Datacenter.Fencing.UsesDevices()
	nodes := s.WithWaiting(s.ManagedNodes())
	if s.SplitBrainRisk != "" && slices.ContainsFunc(nodes, func(node string) bool { return lost(s, node) }) {
		lines = append(lines, statusLine{"fence", s.SplitBrainNote()})
	}
	for _, node := range nodes {
		if step := s.FenceStep(node); step != "" && (devices || s.Manager.Promise != 0 || s.WaitStep(node) != "") {
			lines = append(lines, statusLine{"fence", fmt.Sprintf("%s (%s)", node, step)})
		}
	}
	return lines
}

// lost reports whether the master misses a node, or waits for a fencing confirmation that it is off.
func lost(s *snapshot.Snapshot, node string) bool {
	state := s.Manager.NodeStatus[node]
	return state == ha.NodeUnknown || state == ha.NodeFence || s.WaitStep(node) != ""
}

// maintenanceQueued reports whether one of the commands begins or ends the maintenance of a node.
func maintenanceQueued(commands []ha.Command, node string) bool {
	return slices.ContainsFunc(commands, func(c ha.Command) bool {
		return c.Node == node && (c.Kind == ha.CommandEnableMaintenance || c.Kind == ha.CommandDisableMaintenance)
	})
}

// failIfDamaged reports the status files that cannot be parsed. A command calls it after it has shown the
// remaining information.
func failIfDamaged(q *cli.Query, s *snapshot.Snapshot) error {
	if len(s.Damaged) == 0 {
		return nil
	}
	for _, e := range s.Damaged {
		fmt.Fprint(q.Stdio.Err, cli.ErrorText(e))
	}
	return cli.ExitError(cli.ExitFailed)
}
