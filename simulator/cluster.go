package simulator

import (
	"fmt"
	"io"
	"maps"
	"math"

	"pveha/crm"
	"pveha/internal/ha"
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
	// RealDelays makes a lost node stay a member until corosync would drop it, and lets the watchdog device take its
	// time to reset a node. It applies only to a scenario whose daemons run [ByEvents].
	RealDelays bool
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
	*hardware
	cfs     *cfs
	daemons *supervisor

	scenario  *Scenario
	onExecute func(Command) // nil: none
	limit     ha.Epoch      // the simulation is aborted at this time

	roundStart  ha.Epoch
	loops       int
	nextStep    int
	nextStepAt  ha.Epoch // end of the current delay
	lastCommand ha.Epoch
}

// New returns the cluster at the start of a scenario. It does not change the scenario.
func New(s *Scenario, opts Options) (*Cluster, error) {
	hw := &hardware{
		log: &journal{text: opts.Log, onLine: opts.OnLine}, nodes: map[string]*node{}, names: s.Nodes(),
		byEvents: s.byEvents, realDelays: s.byEvents && opts.RealDelays, attempts: map[attempt]int{},
	}
	if n := len(hw.names); loopTime(n) >= maxLoopTime {
		return nil, fmt.Errorf("unable to simulate %d nodes: a round of all would take longer than"+
			" watchdogs and locks allow (at most %d)", n, (maxLoopTime-1)/2)
	}
	daemons := &supervisor{hw: hw, cfs: newCFS(s, opts), opts: opts, skip: map[string]int{}}
	if opts.Perl != nil && !s.extended {
		daemons.perl = new(opts.Perl())
	}
	daemons.goesOn = opts.Endless || !daemons.asPerl()
	hw.boot = func(n *node) {
		daemons.startCRM(n)
		daemons.startLRM(n)
	}
	for _, name := range hw.names {
		n := &node{name: name, nodeSetup: s.nodes[name], running: maps.Clone(s.running[name]), started: map[ha.SID]ha.Epoch{}, idleQEMUs: map[ha.SID]*idleQEMU{}}
		n.board = newBoard(s.fenceDevices, name)
		n.crmEnv, n.lrmEnv = daemons.newEnv(n, daemonCRM, 0), daemons.newEnv(n, daemonLRM, 0)
		hw.nodes[name] = n
	}
	c := &Cluster{hardware: hw, cfs: daemons.cfs, daemons: daemons, scenario: s, onExecute: opts.OnExecute, limit: max(maxTime, s.lastTime+maxLoopTime)}
	if opts.Endless {
		c.limit = math.MaxInt64
	}
	return c, nil
}

// Now returns the virtual time, in seconds since the start.
func (c *Cluster) Now() ha.Epoch { return c.now }
