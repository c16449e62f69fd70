package sim

import (
	"fmt"
	"io"
	"maps"
	"math"
	"strconv"

	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// Options configure the simulation.
type Options struct {
	// Log receives the log of the hardware and the daemons as text.
	Log io.Writer
	// OnLine, if set, is called for every log line.
	OnLine func(Line)
	// OnChange, if set, is called for every change of a service's state.
	OnChange func(sid ha.SID, from, to ha.ServiceState)
	// Perl, if set, returns the daemons that run in place of the product's, once for each cluster. The
	// hardware then behaves as in the Perl stack's simulator, and the log can be compared with a recorded
	// one. A scenario with commands that this simulator does not have cannot have a recorded log, and
	// always runs the product.
	Perl func() Daemons
	// OnExecute, if set, is called for every command before it is executed.
	OnExecute func(Command)
	// Endless lets the simulation continue as long as the caller runs it, even after a
	// failed round of a daemon. Scenarios with our own commands always do this.
	Endless bool
	// Wire encodes and decodes every status file, as on a real cluster, instead of
	// passing on the value.
	Wire bool
	// Digest makes the master compile its rules again when the members of a group change, as on a real
	// cluster. In the Perl stack's simulator it does not.
	Digest bool
	// StatusSize is how many bytes the manager status may have. Zero: as in pmxcfs. A larger one
	// is refused only with Wire.
	StatusSize int
	// Extra, if set, returns the number of extra rounds that directly follow a round of
	// a daemon. It simulates events, which may wake a daemon at any time.
	Extra func() int
	// Observer, if set, returns the observer for a CRM that starts.
	Observer func() crm.Observer
}

// Cluster is a simulated cluster in virtual time.
type Cluster struct {
	scenario *Scenario
	opts     Options
	now      ha.Epoch
	changes  int64    // of the membership
	limit    ha.Epoch // the simulation is aborted at this time
	goesOn   bool     // continue after a round that failed or took too long; the Perl stack's simulator aborts
	muted    bool     // log nothing, because the state is only being inspected

	full      bool     // all daemons ran in this round
	nextFull  ha.Epoch // these two only if events wake the daemons
	nextEvent ha.Epoch

	roundStart     ha.Epoch
	scheduling     crm.Scheduling
	shutdownPolicy ha.ShutdownPolicy
	maxWorkers     int
	fencing        hacfg.FencingMode

	nodes map[string]*node
	names []string // of the nodes, sorted
	cfs   *cfs

	attempts map[attempt]int // of guests with actions that fail
	uids     int
	perl     *Daemons // nil: the product runs
	loops    int
	skip     map[string]int // rounds to skip, by daemon

	nextStep    int
	nextStepAt  ha.Epoch // end of the current delay
	lastCommand ha.Epoch
}

// node is the hardware of a node with its daemons.
type node struct {
	name string
	nodeSetup
	running   map[ha.SID]bool // guests and whether they run; a guest that moved away has no entry
	husks     map[ha.SID]*husk
	watchdogs []*watchdog
	workers   []worker
	board     board
	booted    ha.Epoch

	crm        CRM // nil: not running
	lrm        LRM
	crmEnv     *env
	lrmEnv     *env
	crmStop    bool // stopped by a command
	lrmRestart bool // restart the LRM when it has ended
}

// New returns the cluster at the start of a scenario. It does not change the scenario.
func New(s *Scenario, opts Options) (*Cluster, error) {
	c := &Cluster{
		scenario: s,
		opts:     opts,
		nodes:    map[string]*node{},
		names:    s.Nodes(),
		attempts: map[attempt]int{},
		skip:     map[string]int{},
		limit:    max(maxTime, s.lastTime+maxLoopTime),

		scheduling: s.scheduling, shutdownPolicy: s.shutdownPolicy, maxWorkers: s.maxWorkers, fencing: s.fencing,
	}
	if opts.Endless {
		c.limit = math.MaxInt64
	}
	if opts.Perl != nil && !s.extended {
		perl := opts.Perl()
		c.perl = &perl
	}
	c.goesOn = opts.Endless || !c.asPerl()
	if n := len(c.names); loopTime(n) >= maxLoopTime {
		return nil, fmt.Errorf("unable to simulate %d nodes: a round of all would take longer than"+
			" watchdogs and locks allow (at most %d)", n, (maxLoopTime-1)/2)
	}
	c.cfs = newCFS(s, opts)
	for _, name := range c.names {
		n := &node{name: name, nodeSetup: s.nodes[name], running: maps.Clone(s.running[name]), husks: map[ha.SID]*husk{}}
		n.board = newBoard(s.fenceDevices, name)
		n.crmEnv = &env{cluster: c, node: n, daemon: daemonCRM}
		n.lrmEnv = &env{cluster: c, node: n, daemon: daemonLRM}
		c.nodes[name] = n
	}
	return c, nil
}

// asPerl reports whether the daemons make the same decisions as the Perl stack.
func (c *Cluster) asPerl() bool { return c.perl != nil }

// Now returns the virtual time, in seconds since the start.
func (c *Cluster) Now() ha.Epoch { return c.now }

// extra returns how many extra rounds follow.
func (c *Cluster) extra() int {
	if c.opts.Extra == nil {
		return 0
	}
	return c.opts.Extra()
}

// newUID returns the ID of an order. IDs are counted, so that runs are reproducible.
func (c *Cluster) newUID(state ha.ServiceState) string {
	c.uids++
	return string(state) + "-" + strconv.Itoa(c.uids)
}

// online returns the nodes that are powered on and connected, and whether they have
// quorum. Without quorum no node is online.
func (c *Cluster) online() (nodes map[string]bool, quorate bool) {
	nodes = make(map[string]bool, len(c.nodes))
	count := 0
	for name, n := range c.nodes {
		if n.power && n.network {
			nodes[name] = true
			count++
		}
	}
	if count <= len(c.nodes)/2 {
		return map[string]bool{}, false
	}
	return nodes, true
}

// connect switches the network of a node.
func (c *Cluster) connect(n *node, on bool) {
	if n.network != on {
		n.network = on
		c.changes++
		c.wake(daemonCRM, daemonLRM)
	}
}

// startCRM and startLRM start a daemon that is not running.
func (c *Cluster) startCRM(n *node) {
	if n.crm == nil {
		cfg := crm.Config{NewUID: c.newUID, OnChange: c.opts.OnChange, MigrateOptions: knownOptions, StatusSize: c.opts.StatusSize}
		if c.opts.Observer != nil {
			cfg.Observer = c.opts.Observer()
		}
		if c.asPerl() {
			n.crm = c.perl.CRM(n.crmEnv, cfg)
		} else {
			n.crm = crm.New(n.crmEnv, cfg)
		}
		n.crmEnv.woken = true
	}
}

func (c *Cluster) startLRM(n *node) {
	if n.lrm == nil {
		n.lrmEnv.woken = true
		if a := (needyAgent{agent{n.lrmEnv}}); c.asPerl() {
			n.lrm = c.perl.LRM(n.lrmEnv, a)
		} else {
			n.lrm = lrm.New(n.lrmEnv, a, lrm.Config{Boot: fmt.Sprintf("%08x", n.booted)})
		}
	}
}

// execute executes an order of an LRM.
func (c *Cluster) execute(e action.Env, plain agent, o lrm.Order, cfg ha.ServiceConfig, configured bool) lrm.Outcome {
	a := needyAgent{plain}
	if c.asPerl() {
		return c.perl.Execute(e, a, o, cfg, configured)
	}
	return action.Execute(e, a, o, cfg, configured)
}

// powerOn boots a node.
func (c *Cluster) powerOn(n *node) {
	if !n.power {
		n.booted = c.now
		c.startCRM(n)
		c.startLRM(n)
		n.lrmRestart = false
		n.cfsRW, n.cfsUpdate = true, true
	}
	n.power, n.shutdown = true, ""
	c.connect(n, true)
}

// powerOff stops a node immediately, with everything that runs on it.
func (c *Cluster) powerOff(n *node) {
	if n.power {
		if n.crm != nil {
			n.crmEnv.info("killed by poweroff")
			n.crm = nil
		}
		if n.lrm != nil {
			n.lrmEnv.info("killed by poweroff")
			n.lrm, n.lrmRestart = nil, false
		}
		n.watchdogs, n.workers = nil, nil
		n.running, n.husks = map[ha.SID]bool{}, map[ha.SID]*husk{}
	}
	n.power, n.shutdown = false, ""
	c.connect(n, false)
}
