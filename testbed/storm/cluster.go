package storm

import (
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/internal/vtime"
)

// Cluster is a simulated cluster that runs a history.
type Cluster struct {
	observer       Observer
	skipsRecorders bool      // the change recorders observe nothing, which saves time
	hasPolicies    bool      // a policy file has been written
	bystander      Bystander // may be nil

	history *History
	loop    *vtime.Loop
	emu     *cfsemu.Cluster
	nodes   []*node // by ID
	byName  map[string]*node
	cut     map[[2]int]bool // broken links, by the lower and the higher ID
	flaps   int
	lives   int
	renames int             // renames in progress, which the audit has not seen yet
	isCalm  bool            // there are no faults, and an administrator repairs the cluster
	mayFail map[ha.SID]bool // services that may end in state error, see clearErrors
	inHand  map[ha.SID]bool // guests on which the administrator acts
	paused  map[ha.SID]bool // by the administrator
	// othersHadPart marks the guests with a migration that involved the administrator or a Perl
	// LRM.
	othersHadPart map[ha.SID]bool
	startsFail    map[ha.SID]time.Duration // until when
	// switchoverFaults holds, by guest, how long pmxcfs stops on the source at the switch-over of
	// the next live migration.
	switchoverFaults map[ha.SID]time.Duration
	fencing          fence.Config
	cue              *cue // nil: none
	locks            locks
	notifier         notifier
	journal          []Line
	records          records
}

// Line is a line of the journal of all nodes.
type Line struct {
	At   time.Duration
	From string
	Text string
}

// logResolution is the precision with which the log shows times.
const logResolution = 10 * time.Millisecond

// String returns the line as it is shown to people.
func (l Line) String() string { return fmt.Sprintf("%9.2f %s: %s", l.At.Seconds(), l.From, l.Text) }

func (c *Cluster) note(from, format string, args ...any) {
	text := format
	if len(args) > 0 {
		text = fmt.Sprintf(format, args...)
	}
	c.journal = append(c.journal, Line{c.loop.Now(), from, text})
	c.cue.noteEffect()
}

// must is for calls that cannot fail in a correctly set up cluster.
func (c *Cluster) must(err error) {
	if err != nil {
		panic(err)
	}
}

// dice returns a separate random number generator for each purpose, so that removing one event from
// a history does not change the random choices of the others.
func (c *Cluster) dice(purpose string, numbers ...int) *rand.Rand {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, purpose, numbers) // never fails
	return rand.New(rand.NewPCG(c.history.Seed, h.Sum64()))
}

// clusterClock is the clock of the emulated cluster file system.
type clusterClock struct{ loop *vtime.Loop }

var _ cfsemu.Waiter = clusterClock{}

// Now implements [cfsemu.Clock].
func (c clusterClock) Now() time.Time { return epoch.Add(c.loop.Now()) }

// Timer implements [cfsemu.Clock]. It is not used, because calls wait with Wait.
func (c clusterClock) Timer(time.Duration) (<-chan time.Time, func()) { panic("not used") }

// Wait implements [cfsemu.Waiter].
func (c clusterClock) Wait(until time.Time, changed <-chan struct{}) {
	at := vtime.Never
	if !until.IsZero() {
		at = until.Sub(epoch)
	}
	c.loop.Running().Wait(at, func() bool {
		select {
		case <-changed:
			return true
		default:
			return false
		}
	})
}

// newCluster sets up a history. All machines are off. The cluster needs an observer before it runs.
func newCluster(h *History) (*Cluster, error) {
	c := &Cluster{history: h, loop: &vtime.Loop{}, byName: map[string]*node{}, cut: map[[2]int]bool{}, mayFail: map[ha.SID]bool{}}
	c.startsFail = map[ha.SID]time.Duration{}
	c.locks.c, c.notifier.c = c, c
	c.inHand = map[ha.SID]bool{}
	c.switchoverFaults = map[ha.SID]time.Duration{}
	c.paused, c.othersHadPart = map[ha.SID]bool{}, map[ha.SID]bool{}
	var err error
	settings := h.corosync()
	spare := h.spareNodes()
	c.emu, err = cfsemu.New(cfsemu.Config{
		Nodes: h.NodeNames(), Spare: spare, Clock: clusterClock{c.loop}, Timing: settings.timing(), Quorum: settings.Quorum,
	})
	if err != nil {
		return nil, err
	}
	for i, name := range h.NodeNames() {
		dice := c.dice("clock", i)
		n := &node{c: c, id: i + 1, name: name, emu: c.emu.Node(name), dead: slices.Contains(spare, name)}
		n.clocks = clocks{loop: c.loop, rate: 1 + (2*dice.Float64()-1)*maxRateError}
		n.units.n, n.cluster.n, n.devices.n, n.disks.n = n, n, n, n
		n.watchdog, n.devices.faults = h.Watchdogs[name], map[string]string{}
		n.stacks, n.units.stoppedUntil = map[string]Stack{nameCRM: h.CRM[i], nameLRM: h.LRM[i]}, map[string]time.Duration{}
		n.units.installed, n.places = maps.Clone(n.stacks), map[string]string{}
		n.local = localDisk{n, map[string][]byte{}}
		n.ended = map[ha.SID]time.Duration{}
		n.results.all = map[string]bool{}
		c.nodes, c.byName[name] = append(c.nodes, n), n
	}
	if err := c.fill(); err != nil {
		return nil, err
	}
	c.fencing = c.fenceConfig()
	for _, n := range c.nodes {
		c.must(c.emu.PowerOff(n.name))
		c.loop.After(time.Duration(c.dice("first", n.id).Int64N(int64(10*time.Second))), n.switchOn)
	}
	return c, nil
}

// fill writes the initial content of the cluster file system.
func (c *Cluster) fill() error {
	n := c.nodes[0].emu
	var resources strings.Builder
	for _, g := range c.history.Guests {
		fmt.Fprintf(&resources, "%s: %s\n\tstate %s\n\n", g.SID.Type(), g.SID.Name(), g.State)
		folder := map[string]string{"vm": "qemu-server", "ct": "lxc"}[g.SID.Type()]
		if err := n.Write("nodes/"+g.Node+"/"+folder+"/"+g.SID.Name()+".conf", []byte("cores: 1\n")); err != nil {
			return fmt.Errorf("guest %s: %w", g.SID, err)
		}
	}
	files := append([]File{{store.ResourcesFile, resources.String()}}, c.history.Files...)
	for _, f := range files {
		if err := n.Write(f.Name, []byte(f.Text)); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
		c.hasPolicies = c.hasPolicies || f.Name == store.PoliciesFile
	}
	for _, n := range c.nodes {
		if err := n.emu.IPC().SetStatus("kv/version-info", []byte(`{"version":"9.1.6"}`+"\x00")); err != nil {
			return err
		}
	}
	return nil
}

// presence is the state of a node as daemons see it.
type presence struct {
	quorate bool
	files   cfsemu.State
	online  int
}

// notePresence wakes the daemons if the quorum, the membership or the state of pmxcfs has changed on a node.
func (c *Cluster) notePresence() {
	changed := false
	for _, n := range c.nodes {
		present := presence{n.power && n.emu.Quorate(), n.emu.State(), len(n.emu.Online())}
		changed = changed || present != n.present
		n.present = present
	}
	if changed {
		c.notifier.tell(crmOf)
		c.notifier.tell(lrmOf)
	}
}
