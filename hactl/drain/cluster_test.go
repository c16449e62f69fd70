package drain_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/hactl"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

// cluster is a small stand-in for Proxmox VE, on the clock of a synctest bubble. The commands, the driver and the
// predictions are real. The tests with the real daemons are in testbed/storm and testbed/e2e.
type cluster struct {
	t  *testing.T
	mu sync.Mutex

	nodes  map[string]*node
	guests map[ha.SID]*guest
	files  map[string]string
	status ha.ManagerStatus
	ceph   cephState
	// isPerl means that master and LRMs neither obey the steering nor stop a guest without force.
	isPerl       bool
	steeringText string // the record from which steered was read
	steered      map[ha.SID]ha.SteeredService
	// offered has the versions in the repository, and badPackage what installing one does to a node.
	offered    map[string]string
	badPackage func(n *node) (failure string)

	notices []drain.Notice
	history []string
	// events lists what has happened to nodes and guests, such as "reboot node2".
	events []string
	// afterWrite is called with the number of the write when a driver has written the record.
	afterWrite func(count int, run *record.Record, p *process)
	writes     int
	uids       int
	// typed is what the administrator enters. Unless it is empty, commands run on a terminal.
	typed string
	// extendEnv is called with the environment of each command, before that runs.
	extendEnv func(env *cli.Env, p *process)
	// beforeMembers is called whenever a driver asks which nodes are online.
	beforeMembers func()

	ctx       context.Context //nolint:containedctx // it ends all processes of the cluster
	processes sync.WaitGroup
}

type node struct {
	online, stopping bool
	boots            int
	volatileJournal  bool
	ignoresReboot    bool
	staysOff         bool
	inactive         string // a storage
	uplinks, paths   int    // of vmbr0, and of a multipath device
	crashesInBoot    bool   // its next boot ends before anybody has seen it
	bootsBroken      bool   // its next boot loses the uplink
	refusesGuests    bool   // migrations to it fail
	upgrading        bool
	unconfigured     []string
	installed        map[string]string
	needsReboot      bool
	upgrades         map[string]*drain.UpgradeProgress
	tasks            []*nodeTask
	strays           []ha.SID       // processes without a configuration
	report           *ha.NodeReport // what its LRM publishes
	driver           *process
	unitStopped      <-chan struct{} // closed when the last driver and its ExecStopPost have ended
}

type guest struct {
	node, config, lock string
	running            bool
	starts             int
	// failure makes its migrations fail: "abort" leaves it behind, "silent" also reports nothing, "crash" leaves it stopped on
	// the target, and "problems" moves it with an error. With "late", it dies just after a successful one, and with "source"
	// during the transfer.
	failure       string
	cannotStartOn string
	fallback      string        // the node to which HA relocates it after a failed start
	shutdownTime  time.Duration // 0 for moveTime
	agentDelay    time.Duration // from its start until its agent answers
	agentAt       time.Time
	paused        string
	stays         bool // the master does not return it by itself
	pinned        bool // nor by a command
}

// The durations of the stand-in.
const (
	moveTime     = 8 * time.Second
	shutdownTime = 5 * time.Second
	bootTime     = 40 * time.Second
)

// withCluster runs a test on a cluster whose master is node1, once with each stack.
func withCluster(t *testing.T, size int, test func(c *cluster)) {
	t.Helper()
	t.Run("own", func(t *testing.T) { withStack(t, size, false, test) })
	t.Run("perl", func(t *testing.T) { withStack(t, size, true, test) })
}

// withSampledStack is withCluster for the cases of a long test. With -short, they take turns with the stacks.
func withSampledStack(t *testing.T, size int, test func(c *cluster)) {
	t.Helper()
	if !testing.Short() {
		withCluster(t, size, test)
		return
	}
	withStack(t, size, crc32.ChecksumIEEE([]byte(t.Name()))%2 == 0, test)
}

func withStack(t *testing.T, size int, isPerl bool, test func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		c := &cluster{t: t, ctx: ctx, isPerl: isPerl, nodes: map[string]*node{}, guests: map[ha.SID]*guest{}}
		c.files = map[string]string{"storage.cfg": "rbd: shared\n\nlvmthin: thin\n\nzfspool: tank\n"}
		c.status = ha.ManagerStatus{
			MasterNode: "node1", Proofs: &ha.Proofs{Steers: !isPerl}, NodeStatus: map[string]ha.NodeState{}, NodeRequest: map[string]ha.NodeRequest{},
			ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
		}
		for i := range size {
			c.nodes[fmt.Sprint("node", i+1)] = &node{online: true, uplinks: 2, paths: 4}
		}
		c.round()
		c.processes.Go(func() {
			for sleep(ctx, time.Second) == nil {
				c.do(c.round)
			}
		})
		defer c.processes.Wait()
		defer stop()
		test(c)
	})
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

func (c *cluster) do(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// state is a copy of what the rounds of the cluster change. A round may run at the instant at which a command returns.
type state struct {
	files    map[string]string
	requests map[string]ha.NodeRequest
	guests   map[ha.SID]guest
}

func (c *cluster) state() state {
	c.mu.Lock()
	defer c.mu.Unlock()
	copied := state{files: maps.Clone(c.files), requests: maps.Clone(c.status.NodeRequest), guests: map[ha.SID]guest{}}
	for sid, g := range c.guests {
		copied.guests[sid] = *g
	}
	return copied
}

func (c *cluster) after(d time.Duration, change func()) {
	c.processes.Go(func() {
		if sleep(c.ctx, d) == nil {
			c.do(change)
		}
	})
}

// add adds a running guest outside HA.
func (c *cluster) add(sid ha.SID, home string, settings ...string) *guest {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.guests[sid] = &guest{node: home, running: true, config: strings.Join(append(settings, ""), "\n")}
	return c.guests[sid]
}

// addService adds a running guest in HA.
func (c *cluster) addService(sid ha.SID, home string, settings ...string) *guest {
	g := c.add(sid, home, settings...)
	c.do(func() { c.manage(sid) })
	return g
}

func (c *cluster) manage(sid ha.SID) {
	c.files[store.ResourcesFile] += sid.Type() + ": " + sid.Name() + "\n\tstate started\n\n"
	c.status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: c.guests[sid].node, UID: string(sid), Running: true, Guarded: true}
	c.round()
}

// addUsual gives each of three nodes a VM in HA, a VM outside HA, and a container.
func (c *cluster) addUsual() {
	for i, home := range []string{"node1", "node2", "node3"} {
		c.add(ha.SID(fmt.Sprint("vm:", 111+i)), home, "scsi0: shared:a")
		c.add(ha.SID(fmt.Sprint("ct:", 201+i)), home)
		c.addService(ha.SID(fmt.Sprint("vm:", 101+i)), home, "scsi0: shared:a")
	}
}

// places returns the nodes of the running guests.
func (c *cluster) places() map[ha.SID]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	places := map[ha.SID]string{}
	for sid, g := range c.guests {
		if g.running {
			places[sid] = g.node
		}
	}
	return places
}

func (c *cluster) runningOn(name string) []ha.SID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.guests)), func(sid ha.SID) bool {
		return c.guests[sid].node != name || !c.guests[sid].running
	})
}

// happened returns the events that begin with a word.
func (c *cluster) happened(word string) (rest []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, event := range c.events {
		if text, found := strings.CutPrefix(event, word+" "); found {
			rest = append(rest, text)
		}
	}
	return rest
}

// round is a round of the master and of the LRMs.
func (c *cluster) round() {
	now := ha.Epoch(time.Now().Unix())
	c.takeCommands()
	for name, n := range c.nodes {
		lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Guards: []string{}, CleanStop: !c.isPerl}
		lrm.Fitness.Report = n.report
		switch {
		case c.status.NodeRequest[name].Maintenance:
			c.status.NodeStatus[name], lrm.Mode = ha.NodeMaintenance, ha.ModeMaintenance
		case n.online:
			c.status.NodeStatus[name] = ha.NodeOnline
		case c.status.NodeStatus[name] != ha.NodeFence:
			c.status.NodeStatus[name] = ha.NodeUnknown
		}
		if n.online {
			c.files[store.LRMStatusFile(name)] = string(lrm.Encode())
		}
	}
	resources, _ := hacfg.ParseResources("", []byte(c.files[store.ResourcesFile]))
	for _, sid := range slices.Sorted(maps.Keys(resources.ByID)) {
		if resources.ByID[sid].State == ha.RequestIgnored {
			delete(c.status.ServiceStatus, sid)
			continue
		}
		if c.status.ServiceStatus[sid] == nil {
			c.status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Stopped, Node: c.guests[sid].node, UID: string(sid), Guarded: true}
		}
		c.step(sid, cmp.Or(resources.ByID[sid].State, ha.RequestStarted))
	}
	c.status.Timestamp = now
	c.files[store.ManagerStatusFile] = string(c.status.Encode())
}

func (c *cluster) takeCommands() {
	for line := range strings.Lines(c.files[store.CommandsFile]) {
		switch words := strings.Fields(line); words[0] {
		case "enable-node-maintenance", "disable-node-maintenance":
			c.status.NodeRequest[words[1]] = ha.NodeRequest{Maintenance: words[0] == "enable-node-maintenance"}
		case "migrate", "relocate":
			if sid := ha.SID(words[1]); !c.guests[sid].pinned && c.guests[sid].node != words[2] && c.status.NodeStatus[words[2]] == ha.NodeOnline {
				c.status.ServiceStatus[sid].Cmd = []string{words[0], words[2]}
				c.events = append(c.events, "command "+words[1]+" "+words[2])
			}
		case "shutdown":
			if c.isPerl {
				c.t.Errorf("a Perl master has got the command %q", line)
			}
			c.status.ServiceStatus[ha.SID(words[1])].Cmd = []string{words[0], words[2]}
		}
	}
	delete(c.files, store.CommandsFile)
}

// steering returns what the record asks of the master for a service.
func (c *cluster) steering(sid ha.SID) (service ha.SteeredService, isHeld bool) {
	if c.isPerl || c.files[store.DrainFile] == "" {
		return service, false
	}
	if c.files[store.DrainFile] != c.steeringText {
		var stored struct {
			Steering ha.Steering `json:"steering"`
		}
		_ = json.Unmarshal([]byte(c.files[store.DrainFile]), &stored) // a damaged record asks for nothing
		c.steeringText, c.steered = c.files[store.DrainFile], stored.Steering.Services
	}
	service, isHeld = c.steered[sid]
	return service, isHeld
}

func (c *cluster) step(sid ha.SID, request ha.RequestState) {
	s, g := c.status.ServiceStatus[sid], c.guests[sid]
	_, isHeld := c.steering(sid)
	isInMaintenance := c.status.NodeStatus[s.Node] == ha.NodeMaintenance
	switch {
	case s.State == ha.Error && request == ha.RequestDisabled:
		s.State = ha.Stopped
	case s.State != ha.Started && s.State != ha.Stopped, !c.nodes[s.Node].online:
	case s.Cmd != nil:
		command := s.Cmd
		s.Cmd = nil
		if command[0] == "shutdown" {
			c.stopCleanly(sid, command[1])
		} else if command[1] != s.Node {
			c.move(sid, command[1])
		}
	case request != ha.RequestStarted:
		if g.running {
			c.events = append(c.events, "forced "+string(sid))
		}
		s.State, s.Running, g.running = ha.Stopped, false, false
	case !s.Running && (!isInMaintenance || isHeld), !g.running && g.failure != "source":
		s.State, s.Running = ha.Started, c.start(sid) == ""
		switch {
		case s.Running:
		case g.fallback != "":
			g.node, s.Node = g.fallback, g.fallback
		default:
			s.State = ha.Error
		}
	case isHeld:
	case isInMaintenance:
		s.MaintenanceNode = s.Node
		names := slices.Sorted(maps.Keys(c.nodes))
		c.move(sid, names[slices.IndexFunc(names, func(name string) bool { return c.status.NodeStatus[name] == ha.NodeOnline })])
	case c.status.NodeStatus[s.MaintenanceNode] == ha.NodeOnline && !g.stays && !g.pinned:
		target := s.MaintenanceNode
		s.MaintenanceNode = ""
		c.move(sid, target)
	}
}

// stopCleanly is the command shutdown.
func (c *cluster) stopCleanly(sid ha.SID, timeout string) {
	s := c.status.ServiceStatus[sid]
	limit, _ := time.ParseDuration(timeout + "s")
	s.State, s.Running = ha.RequestStop, false
	c.shutDown(sid, limit, func(drain.Result) {
		if c.guests[sid].running {
			s.State, s.Running = ha.Started, true
			return
		}
		s.State = ha.Stopped
		entry := regexp.MustCompile(`(?m)^(` + sid.Type() + `: ` + sid.Name() + `\n)(\tstate \w+\n)?`)
		c.files[store.ResourcesFile] = entry.ReplaceAllString(c.files[store.ResourcesFile], "$1\tstate stopped\n")
	})
}

// move migrates a service. Like a Perl master, the stand-in repeats a failed move of its own at once and without end.
func (c *cluster) move(sid ha.SID, target string) {
	s, g := c.status.ServiceStatus[sid], c.guests[sid]
	c.uids++
	s.State, s.Target, s.Running, s.UID = ha.Migrate, target, false, strconv.Itoa(c.uids)
	end := func(drain.Result) {
		s.State, s.Node, s.Target, s.Running = ha.Started, g.node, "", g.running
		c.round()
	}
	steered, _ := c.steering(sid)
	if steered.Restart == 0 || !g.running {
		c.migrate(sid, target, end)
		return
	}
	c.shutDown(sid, time.Duration(steered.Restart)*time.Second, func(result drain.Result) {
		if g.running {
			end(result)
		} else {
			c.migrate(sid, target, end)
		}
	})
}

// powerOff ends everything on a node.
func (c *cluster) powerOff(name string) {
	n := c.nodes[name]
	n.online, n.stopping = false, false
	if n.driver != nil {
		n.driver.die()
	}
	for _, sid := range c.runningOn(name) {
		c.guests[sid].running = false
	}
}

func (c *cluster) boot(name string) {
	n := c.nodes[name]
	n.online = true
	n.boots++
	if n.crashesInBoot {
		n.crashesInBoot = false
		n.boots++
	}
	n.needsReboot = false
	if n.bootsBroken {
		n.uplinks = 0
	}
	for sid, g := range c.guests {
		if g.node == name && strings.Contains(g.config, "onboot: 1") && c.status.ServiceStatus[sid] == nil {
			c.start(sid)
		}
	}
	c.startUnit(name)
}

// reboot fails the test unless the node is empty and all others are up, except those that stay off.
func (c *cluster) reboot(name string) {
	n := c.nodes[name]
	if n.stopping || n.ignoresReboot {
		return
	}
	if running := c.runningOn(name); len(running) > 0 {
		c.t.Errorf("%s is rebooted with %v", name, running)
	}
	for other, state := range c.nodes {
		if other != name && (state.stopping || !state.online && !state.staysOff) {
			c.t.Errorf("%s is rebooted while %s is away", name, other)
		}
	}
	c.events = append(c.events, "reboot "+name)
	n.stopping = true
	c.after(time.Second, func() {
		if n.driver != nil {
			n.driver.die()
		}
	})
	c.after(shutdownTime, func() { c.powerOff(name) })
	c.after(shutdownTime+bootTime, func() {
		if !n.staysOff {
			c.boot(name)
		}
	})
}

// startUnit is "systemctl restart pve-ha-drain.service". It starts the next driver only after the ExecStopPost of the last,
// as TestNextDriverWaitsForTheCleanupOfTheLast in testbed/e2e shows for systemd.
func (c *cluster) startUnit(name string) {
	n := c.nodes[name]
	if n.driver != nil {
		n.driver.die()
	}
	p := c.newProcess(name)
	n.driver, p.isDriver = p, true
	previous, stopped := n.unitStopped, make(chan struct{})
	n.unitStopped = stopped
	c.processes.Go(func() {
		defer close(stopped)
		if previous != nil {
			<-previous
		}
		p.run("cluster reboot --driver run")
		c.newProcess(name).run("cluster reboot --driver ended")
	})
}

// process is a process of ha-manager. It is its store too.
type process struct {
	store.Store // nil: no other method may be needed
	c           *cluster
	node        string
	isDriver    bool
	ctx         context.Context //nolint:containedctx // it ends with the process
	die         context.CancelFunc
}

func (c *cluster) newProcess(name string) *process {
	p := &process{c: c, node: name}
	p.ctx, p.die = context.WithCancel(c.ctx)
	return p
}

// answer is the result of a command, with its output in one line.
type answer struct {
	text string
	exit int
}

type bubbleClock struct{}

func (bubbleClock) Now() time.Time                                   { return time.Now() }
func (bubbleClock) Sleep(ctx context.Context, d time.Duration) error { return sleep(ctx, d) }

func (p *process) run(words string) answer {
	defer p.die()
	env := hactl.NewEnv(hactl.NodeConfig{FS: p, Node: p.node, Root: true, Clock: bubbleClock{}})
	env.Watchdog, env.Ceph = nil, cephClient{p}
	env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
		return hactl.NewPredictor(ctx, s, p)
	}
	env.Record = func(e history.Event, _ string) {
		if e.Remark != nil {
			_ = p.call(func() { p.c.history = append(p.c.history, e.Remark.Text) })
		}
	}
	env.Drain = &drain.Machine{
		Files: p, Nodes: nodeClient{p}, Apt: aptClient{nodeClient{p}},
		StartDriver: func(context.Context) error { return p.call(func() { p.c.startUnit(p.node) }) },
		Notify: func(_ context.Context, n drain.Notice) error {
			return p.call(func() { p.c.notices = append(p.c.notices, n) })
		},
	}
	var out, errs strings.Builder
	stdio := hactl.Stdio{Out: &out, Err: &errs}
	p.c.do(func() {
		if p.c.typed != "" {
			stdio.In, stdio.Terminal = strings.NewReader(p.c.typed), plainTerminal{}
		}
		if p.c.extendEnv != nil {
			p.c.extendEnv(&env, p)
		}
	})
	exit := hactl.Run(p.ctx, env, stdio, strings.Fields(words))
	if !strings.Contains(words, "--json") || exit == hactl.ExitFailed {
		out.WriteString(errs.String())
	}
	return answer{strings.Join(strings.Fields(out.String()), " "), exit}
}

// call makes a call for the process, unless that is dead.
func (p *process) call(action func()) error {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if p.ctx.Err() != nil || !p.c.nodes[p.node].online {
		return store.ErrNotMounted
	}
	action()
	return nil
}

// on runs a command on a node, and checks its exit status and that its output has some texts.
func (c *cluster) on(name string, exit int, words string, texts ...string) string {
	c.t.Helper()
	a := c.newProcess(name).run(words)
	require.Equal(c.t, exit, a.exit, "%s: %s", words, a.text)
	for _, text := range texts {
		require.Contains(c.t, a.text, text)
	}
	return a.text
}

// says is on for node1.
func (c *cluster) says(exit int, words string, texts ...string) string {
	c.t.Helper()
	return c.on("node1", exit, words, texts...)
}

// stored returns the record in a file, or nil.
func (c *cluster) stored(file string) *record.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.files[file] == "" {
		return nil
	}
	run, err := record.Parse(file, []byte(c.files[file]))
	require.NoError(c.t, err)
	return run
}

// settle waits until the run has no driver, and returns its record.
func (c *cluster) settle() *record.Record {
	c.t.Helper()
	for range 10000 {
		time.Sleep(time.Second)
		if run := cmp.Or(c.stored(store.DrainFile), c.stored(store.LastDrainFile)); !run.HasDriver() {
			time.Sleep(time.Second) // for the notification
			return run
		}
	}
	require.FailNow(c.t, "the run does not end", "%s", c.stored(store.DrainFile).Encode())
	return nil
}

// inPhase makes a change once, when the driver has first stored a phase of a node.
func (c *cluster) inPhase(name string, phase record.Phase, change func()) {
	c.do(func() {
		c.afterWrite = func(_ int, run *record.Record, _ *process) {
			if run.Turn.Node == name && run.Turn.Phase == phase {
				c.afterWrite = nil
				change()
			}
		}
	})
}

// requireClean checks that no run has left anything behind.
func (c *cluster) requireClean(places map[ha.SID]string) {
	c.t.Helper()
	time.Sleep(time.Minute) // for a task that has been overlooked
	require.Equal(c.t, places, c.places())
	require.Nil(c.t, c.stored(store.DrainFile))
	c.mu.Lock()
	defer c.mu.Unlock()
	require.NotContains(c.t, c.files, store.DrainCancelFile)
	require.NotContains(c.t, c.files[store.ResourcesFile], "stopped")
	require.NotContains(c.t, c.files[store.ResourcesFile], "ignored")
	require.Empty(c.t, c.ceph.flagged)
	for name, request := range c.status.NodeRequest {
		require.False(c.t, request.Maintenance, name)
	}
}
