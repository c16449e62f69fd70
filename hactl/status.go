package hactl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/perljson"
	"pveha/pmxcfsio"
)

// managerStatus reads the status of the manager, empty if there is none.
func (q *Query) managerStatus(ctx context.Context) (*ha.ManagerStatus, error) {
	data, err := q.read(ctx, pmxcfsio.ManagerStatusFile)
	if err != nil || len(data) == 0 {
		return &ha.ManagerStatus{}, err
	}
	return orEmpty(ha.ParseManagerStatus(path(pmxcfsio.ManagerStatusFile), data))
}

// orEmpty treats JSON without any key of a status as an empty status, like the Perl
// command.
func orEmpty[T any](status *T, err error) (*T, error) {
	if errors.Is(err, ha.ErrNoStatus) {
		return new(T), nil
	}
	return status, err
}

// lrmStatus reads the status of a node's LRM. If it is missing, lrmStatus prints a
// message and returns the mode "unknown".
func (q *Query) lrmStatus(ctx context.Context, node string) (*ha.LRMStatus, error) {
	data, err := q.readLRM(ctx, node)
	switch {
	case err != nil:
		return nil, err
	case data == nil:
		return &ha.LRMStatus{Mode: ha.ModeUnknown}, nil
	case len(data) == 0:
		return &ha.LRMStatus{}, nil
	}
	return orEmpty(ha.ParseLRMStatus(path(pmxcfsio.LRMStatusFile(node)), data))
}

// readLRM reads the status file of a node's LRM. If it is missing, readLRM prints a
// message and returns nil.
func (q *Query) readLRM(ctx context.Context, node string) ([]byte, error) {
	name := pmxcfsio.LRMStatusFile(node)
	data, err := q.Cluster.Read(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, pmxcfsio.ErrBadName): // a node with a bad name has no file
		fmt.Fprintf(q.Stdio.Err, "unable to read file '%s'\n", path(name))
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read %s: %w", path(name), err)
	}
	return append([]byte{}, data...), nil
}

const (
	freshStatus = "active"
	oldStatus   = "old timestamp - dead?"
	driftStatus = "detected time drift!"
)

// freshness reports whether the age of a status is valid.
func freshness(now time.Time, written ha.Epoch) string {
	switch age := now.Unix() - int64(written); {
	case age > doctor.MaxStatusAge:
		return oldStatus
	case age < -doctor.MaxStatusDrift:
		return driftStatus
	}
	return freshStatus
}

type object = map[string]any

// clusterState has the content of all files that the status uses.
type clusterState struct {
	node     string
	now      time.Time
	quorate  bool
	manager  *ha.ManagerStatus
	services map[ha.SID]ha.ServiceConfig
	settings *hacfg.Datacenter        // nil if not needed
	lrm      map[string]*ha.LRMStatus // by node, for all nodes in the manager status
	ignored  []ignoredRule            // rules that are not applied
	doubt    string                   // why lost nodes may have quorum; "": they have none
	online   map[string]bool          // of the members
	alarms   doctor.Alarms
	// damaged are the status files that cannot be parsed. An empty status stands in for each.
	damaged []*ha.StatusError
}

// state reads the files that the status uses, for a command that decides by them. It fails if one
// is damaged.
func (q *Query) state(ctx context.Context) (*clusterState, error) {
	s, err := q.shownState(ctx)
	if err != nil {
		return nil, err
	}
	if len(s.damaged) > 0 {
		return nil, s.damaged[0]
	}
	return s, nil
}

// shownState is state for a command that only shows it. A damaged status file is noted, and the rest
// is read.
func (q *Query) shownState(ctx context.Context) (*clusterState, error) {
	s := &clusterState{node: q.Host.Node(), lrm: map[string]*ha.LRMStatus{}}
	var err error
	if s.quorate, err = q.Cluster.Quorate(ctx); err != nil {
		return nil, fmt.Errorf("cannot ask for quorum: %w", err)
	}
	if s.manager, err = q.managerStatus(ctx); s.noteDamage(err) {
		s.manager, err = q.nodesAlone(ctx)
	}
	if err != nil {
		return nil, err
	}
	resources, err := q.resources(ctx)
	if err != nil {
		return nil, err
	}
	if s.services, err = q.services(ctx, resources); err != nil {
		return nil, err
	}
	if s.ignored, err = q.ignoredRules(ctx); err != nil {
		return nil, err
	}
	s.now = q.Clock.Now()
	if s.hasMaster() {
		if s.settings, err = config(ctx, q, pmxcfsio.DatacenterFile, hacfg.ParseDatacenter); err != nil {
			return nil, err
		}
		if err := q.readDoubt(ctx, s); err != nil {
			return nil, err
		}
	}
	for _, node := range s.nodes() {
		if s.lrm[node], err = q.lrmStatus(ctx, node); s.noteDamage(err) {
			s.lrm[node] = &ha.LRMStatus{}
		} else if err != nil {
			return nil, err
		}
	}
	q.readAlarms(ctx, s)
	return s, nil
}

// nodes returns the nodes in the status of the manager, sorted.
func (s *clusterState) nodes() []string {
	return slices.Sorted(maps.Keys(s.manager.NodeStatus))
}

func (s *clusterState) hasMaster() bool {
	return s.manager.MasterNode != "" && s.manager.Timestamp != 0
}

// status is the command "status".
func status(ctx context.Context, q *Query, p params) error {
	switch verbose, json, watch := p.Flag("verbose"), p.Flag("json"), p.Flag("watch"); {
	case p.Flag("check") && (verbose || json || watch):
		return cmdline.Misuse("--check does not go with --verbose, --json or --watch")
	case verbose && (json || watch):
		return cmdline.Misuse("--verbose does not go with --json or --watch")
	case p.Flag("check"):
		return q.checkStatus(ctx)
	case watch:
		return q.watchStatus(ctx, json)
	case json:
		return q.statusJSON(ctx)
	}
	s, err := q.shownState(ctx)
	if err != nil {
		return err
	}
	var b strings.Builder
	for _, line := range s.lines() {
		b.WriteString(line.kind + " " + inert.Line(line.text) + "\n")
	}
	fmt.Fprint(q.Stdio.Out, b.String())
	for _, rule := range s.ignored {
		fmt.Fprintln(q.Stdio.Err, rule) // not on standard output, whose format scripts know
	}
	if err := q.failIfDamaged(s); err != nil || !p.Flag("verbose") {
		return err
	}
	return q.printState(ctx)
}

// printState prints the content of the status files.
func (q *Query) printState(ctx context.Context) error {
	fmt.Fprintln(q.Stdio.Out, "full cluster state:")
	data, err := q.read(ctx, pmxcfsio.ManagerStatusFile)
	if err != nil {
		return err
	}
	manager, err := parseObject(data)
	if err != nil {
		return err
	}
	quorate, err := q.Cluster.Quorate(ctx)
	if err != nil {
		return fmt.Errorf("cannot ask for quorum: %w", err)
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
		data, err := q.readLRM(ctx, node)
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

// lines returns the status as text.
func (s *clusterState) lines() []statusLine {
	quorum := "OK"
	if !s.quorate {
		quorum = fmt.Sprintf("No quorum on node '%s'!", s.node)
	}
	lines := []statusLine{{"quorum", quorum}}
	for _, file := range s.damagedFiles() {
		lines = append(lines, statusLine{"damaged", file.String()})
	}
	if s.managerDamaged() {
		lines = append(lines, statusLine{"master", unknown})
	} else if s.hasMaster() {
		lines = append(lines, statusLine{"master", s.master()})
	}
	lines = append(lines, statusLine{"fencing", s.fencing()})
	if text := s.clusterText(); text != "" {
		lines = append(lines, statusLine{"cluster", text})
	}
	lines = slices.Concat(lines, s.alarmLines(), s.fenceLines())
	for _, node := range s.nodes() {
		lines = append(lines, statusLine{"lrm", s.lrmText(node)})
	}
	for _, service := range s.serviceList() {
		lines = append(lines, statusLine{"service", fmt.Sprintf("%s (%s, %s)", service.sid, service.place(), service.state)})
	}
	return lines
}

const timeLayout = "Mon Jan _2 15:04:05 2006"

func (s *clusterState) time(written ha.Epoch) string {
	return time.Unix(int64(written), 0).In(s.now.Location()).Format(timeLayout)
}

func (s *clusterState) isDisarmed() bool { return s.manager.Disarm != nil }

// master returns the text about the master.
func (s *clusterState) master() string {
	out := fmt.Sprintf("%s (%s, %s)", s.manager.MasterNode, s.masterState(), s.time(s.manager.Timestamp))
	if disarm := s.manager.Disarm; disarm != nil {
		out += fmt.Sprintf(" - %s, resource mode: %s", disarm.State, disarm.Mode)
	}
	if crs := s.settings.CRS; crs != nil && crs.Mode != "" && crs.Mode != hacfg.SchedulerBasic {
		out += fmt.Sprintf(" - %s load CRS", crs.Mode)
	}
	return out
}

// masterState returns the state of the master. A master without services does not
// update its status, so an old one means "idle".
func (s *clusterState) masterState() string {
	state := freshness(s.now, s.manager.Timestamp)
	if s.quorate && state != freshStatus && len(s.services) == 0 {
		return "idle"
	}
	return state
}

// isManaged tells whether there is an active master. It holds a watchdog.
func (s *clusterState) isManaged() bool {
	return s.hasMaster() && freshness(s.now, s.manager.Timestamp) == freshStatus
}

// fencing returns the text about fencing.
func (s *clusterState) fencing() string {
	r := s.fencingReport()
	mode := ""
	if r.ResourceMode != "" {
		mode = ", resource mode: " + r.ResourceMode
	}
	return fmt.Sprintf("%s%s (CRM watchdog %s)", r.State, mode, r.CRMWatchdog)
}

// lrmText returns the text about the LRM of a node.
func (s *clusterState) lrmText(node string) string {
	lrm := s.lrm[node]
	if lrm.Timestamp == 0 {
		return node + " (unable to read lrm status)"
	}
	state, watchdog := s.lrmState(node)
	return fmt.Sprintf("%s (%s, watchdog %s, %s)", node, state, watchdog, s.time(lrm.Timestamp))
}

// lrmState returns the states of a node's LRM and of its watchdog.
func (s *clusterState) lrmState(node string) (state, watchdog string) {
	lrm := s.lrm[node]
	age := freshness(s.now, lrm.Timestamp)
	mode, inner := lrm.Mode, cmp.Or(lrm.State, "unknown")
	holds := inner == ha.LRMActive || inner == ha.LRMMaintenance
	switch {
	case age == freshStatus && holds:
		watchdog = "active"
	case mode == ha.ModeDisarm:
		watchdog = "released"
	default:
		watchdog = "standby"
	}
	switch {
	case s.waits(node):
		return waitingForNodes, watchdog
	case age != freshStatus && (mode == ha.ModeMaintenance || mode == ha.ModeDisarm):
		return string(mode) + " mode", watchdog
	case age != freshStatus:
		return age, watchdog
	case mode != "" && mode != ha.ModeActive:
		return string(mode) + " mode", watchdog
	case inner == ha.LRMWaitForAgentLock && s.activeServices(node) == 0 && !s.managerDamaged():
		return "idle", watchdog
	}
	return string(inner), watchdog
}

// activeServices counts the services that keep a node busy.
func (s *clusterState) activeServices(node string) int {
	return ha.CountActiveServices(s.manager.ServiceStatus, node)
}

// serviceLine is the status of a service.
type serviceLine struct {
	sid    ha.SID
	node   string // "" if unknown
	state  string
	waits  bool             // for proof that its node is off
	down   *doctor.Down     // why its guest is down although it is started, or nil
	status ha.ServiceStatus // record of the manager, empty if there is none; not running while it is down
	config *ha.ServiceConfig
}

func (l serviceLine) place() string {
	if l.node == "" {
		return "---"
	}
	return l.node
}

// serviceList returns all services: first those in the status of the manager, then
// those that are only configured. Both are sorted.
func (s *clusterState) serviceList() []serviceLine {
	known := s.manager.ServiceStatus
	var list []serviceLine
	for _, sid := range slices.Sorted(maps.Keys(known)) {
		list = append(list, s.service(sid))
	}
	for _, sid := range slices.Sorted(maps.Keys(s.services)) {
		if known[sid] == nil {
			list = append(list, s.service(sid))
		}
	}
	return list
}

func (s *clusterState) service(sid ha.SID) serviceLine {
	line := serviceLine{sid: sid}
	if config, ok := s.services[sid]; ok {
		line.config = &config
	}
	if status := s.manager.ServiceStatus[sid]; status != nil {
		line.node, line.status = status.Node, *status
	} else if line.config != nil {
		line.node = line.config.Node
	}
	if down, is := s.alarms.Down[sid]; is {
		line.down, line.status.Running = &down, false
	}
	if line.state = verboseState(line.status, line.config); line.state == "starting" {
		line.state = startingIn(s.manager.Cluster(), line.status.State)
	}
	if line.state == "queued" && s.managerDamaged() {
		line.state = unknown
	}
	if s.isDisarmed() && s.manager.Disarm.Mode == ha.DisarmIgnore {
		line.state = "ignore"
	}
	if line.waits = s.manager.WaitsForProof(sid); line.waits {
		line.state = waitingForProof
	}
	return line
}

// verboseState returns the state of a service for people, which depends on the
// requested state.
func verboseState(status ha.ServiceStatus, config *ha.ServiceConfig) string {
	switch {
	case config == nil:
		return "deleting"
	case config.State == ha.RequestIgnored:
		return "ignored"
	case config.Node == "":
		return "not found"
	case status.Raw != nil, status.Extra["state"] != nil:
		return "unknown"
	case status.State == "":
		return "queued"
	}
	state, asked := status.State, config.State
	switch {
	case state == ha.Stopped && asked == ha.RequestStarted:
		return "starting"
	case state == ha.Stopped && asked == ha.RequestDisabled:
		return "disabled"
	case state == ha.Started && !status.Running:
		return "starting"
	case state == ha.Started && (asked == ha.RequestStopped || asked == ha.RequestDisabled):
		return "stopping"
	case state == ha.Error && asked == ha.RequestDisabled:
		return "clearing error flag"
	}
	return string(state)
}
