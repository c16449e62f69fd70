package cluster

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
	"pveha/testbed/storm/scenario"
)

// Cluster is a simulated cluster that runs a scenario.
type Cluster struct {
	Observer       Observer
	SkipsRecorders bool      // the change recorders observe nothing, which saves time
	HasPolicies    bool      // a policy file has been written
	HasObstacles   bool      // see [scenario.Scenario.HasObstacles]
	Bystander      Bystander // may be nil
	DrainUnit      Unit      // pve-ha-drain.service; nil until a scenario uses it

	Scenario    *scenario.Scenario
	Timetable   []scenario.Event // the events of the scenario, with their times as postponed by "await"
	Loop        *vtime.Loop
	Emu         *cfsemu.Cluster
	Nodes       []*Node // by ID
	ByName      map[string]*Node
	cut         map[[2]int]bool // broken links, by the lower and the higher ID
	flaps       int
	started     map[string]int  // the number of processes so far, by node and name
	Renames     int             // renames in progress, which the audit has not seen yet
	FaultFree   bool            // there are no faults, and an administrator repairs the cluster
	MayFail     map[ha.SID]bool // services that may end in state error, see clearErrors
	HeldByAdmin map[ha.SID]bool // guests on which the administrator acts
	Paused      map[ha.SID]bool // by the administrator
	// ForeignMigration marks the guests with a migration that involved the administrator or a Perl
	// LRM.
	ForeignMigration map[ha.SID]bool
	StartsFail       map[ha.SID]time.Duration // until when
	// SwitchoverFaults holds, by guest, how long pmxcfs stops on the source at the switch-over of
	// the next live migration.
	SwitchoverFaults map[ha.SID]time.Duration
	// MigrationCrashes holds, by guest, how its next live migration crashes it.
	MigrationCrashes map[ha.SID]MigrationCrash
	Repository       Update // the latest version
	Fencing          fence.Config
	needs            map[ha.SID]needs
	trigger          *trigger // nil: none
	Locks            locks
	notifier         notifier
	logWatch         logWatch
	Journal          []Line
	Records          records
}

// Line is a line of the journal of all nodes.
type Line struct {
	At   time.Duration
	From string
	Text string
}

// LogResolution is the precision with which the log shows times.
const LogResolution = 10 * time.Millisecond

// String returns the line as it is shown to people.
func (l Line) String() string { return fmt.Sprintf("%9.2f %s: %s", l.At.Seconds(), l.From, l.Text) }

// Contains reports whether a text occurs in the source and the message, as in "node1/lrm: info watchdog active".
func (l Line) Contains(text string) bool { return strings.Contains(l.From+": "+l.Text, text) }

// Logf adds a line to the journal.
func (c *Cluster) Logf(from, format string, args ...any) {
	text := format
	if len(args) > 0 {
		text = fmt.Sprintf(format, args...)
	}
	line := Line{c.Loop.Now(), from, text}
	c.Journal = append(c.Journal, line)
	c.matchLogWatch(line)
	c.trigger.noteEffect()
}

// Must is for calls that cannot fail in a correctly set up cluster.
func (c *Cluster) Must(err error) {
	if err != nil {
		panic(err)
	}
}

// random returns a separate random number generator for each purpose, so that removing one event from
// a scenario does not change the random choices of the others.
func (c *Cluster) random(purpose string, numbers ...int) *rand.Rand {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, purpose, numbers) // never fails
	return rand.New(rand.NewPCG(c.Scenario.Seed, h.Sum64()))
}

// clusterClock is the clock of the emulated cluster file system.
type clusterClock struct{ loop *vtime.Loop }

var _ cfsemu.Waiter = clusterClock{}

// Now implements [cfsemu.Clock].
func (c clusterClock) Now() time.Time { return Epoch.Add(c.loop.Now()) }

// Timer implements [cfsemu.Clock]. It is not used, because calls wait with Wait.
func (c clusterClock) Timer(time.Duration) (<-chan time.Time, func()) { panic("not used") }

// Wait implements [cfsemu.Waiter].
func (c clusterClock) Wait(until time.Time, changed <-chan struct{}) {
	at := vtime.Never
	if !until.IsZero() {
		at = until.Sub(Epoch)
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

// New sets up a scenario. All machines are off. The cluster needs an observer before it runs.
func New(h *scenario.Scenario) (*Cluster, error) {
	c := &Cluster{Scenario: h, Loop: &vtime.Loop{}, ByName: map[string]*Node{}, cut: map[[2]int]bool{}, MayFail: map[ha.SID]bool{}}
	c.started = map[string]int{}
	c.StartsFail = map[ha.SID]time.Duration{}
	c.Locks.c, c.notifier.c = c, c
	c.HeldByAdmin = map[ha.SID]bool{}
	c.SwitchoverFaults = map[ha.SID]time.Duration{}
	c.MigrationCrashes = map[ha.SID]MigrationCrash{}
	c.Paused, c.ForeignMigration = map[ha.SID]bool{}, map[ha.SID]bool{}
	var err error
	settings := h.CorosyncSettings()
	spare := h.SpareNodes()
	c.Emu, err = cfsemu.New(cfsemu.Config{
		Nodes: h.NodeNames(), Spare: spare, Clock: clusterClock{c.Loop}, Timing: settings.Timing(), Quorum: settings.Quorum,
	})
	if err != nil {
		return nil, err
	}
	for i, name := range h.NodeNames() {
		random := c.random("clock", i)
		n := &Node{Cluster: c, ID: i + 1, Name: name, Emu: c.Emu.Node(name), StaysOff: slices.Contains(spare, name)}
		n.Clocks = clocks{loop: c.Loop, rate: 1 + (2*random.Float64()-1)*MaxRateError}
		n.Units.n, n.ClusterUnits.n, n.Devices.n, n.Disks.n = n, n, n, n
		n.Watchdog, n.Devices.Faults = h.Watchdogs[name], map[string]string{}
		n.Stacks, n.Units.stoppedUntil = map[string]scenario.Stack{NameCRM: h.CRM[i], NameLRM: h.LRM[i]}, map[string]time.Duration{}
		n.Units.installed, n.places = maps.Clone(n.Stacks), map[string]string{}
		n.local = &localDisk{n: n, files: map[string][]byte{}}
		n.Ended = map[ha.SID]time.Duration{}
		n.Results.all = map[string]bool{}
		n.defects.loops = map[string]crashLoop{}
		n.obstacles = obstacles{files: map[string]*Outage{}, fileReports: map[string]*Outage{}}
		c.Nodes, c.ByName[name] = append(c.Nodes, n), n
	}
	c.HasObstacles = h.HasObstacles()
	c.readNeeds()
	if err := c.fill(); err != nil {
		return nil, err
	}
	c.Fencing = c.fenceConfig()
	if err := c.recordWiring(); err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		c.Must(c.Emu.PowerOff(n.Name))
		c.Loop.After(time.Duration(c.random("first", n.ID).Int64N(int64(10*time.Second))), n.SwitchOn)
	}
	return c, nil
}

// fill writes the initial content of the cluster file system.
func (c *Cluster) fill() error {
	n := c.Nodes[0].Emu
	var resources strings.Builder
	for _, g := range c.Scenario.Guests {
		fmt.Fprintf(&resources, "%s: %s\n\tstate %s\n\n", g.SID.Type(), g.SID.Name(), g.State)
		dir := map[string]string{"vm": "qemu-server", "ct": "lxc"}[g.SID.Type()]
		if err := n.Write("nodes/"+g.Node+"/"+dir+"/"+g.SID.Name()+".conf", []byte("cores: 1\n")); err != nil {
			return fmt.Errorf("guest %s: %w", g.SID, err)
		}
	}
	files := append([]scenario.File{{Name: store.ResourcesFile, Text: resources.String()}}, c.Scenario.Files...)
	for _, f := range files {
		if err := n.Write(f.Name, []byte(f.Text)); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
		c.HasPolicies = c.HasPolicies || f.Name == store.PoliciesFile
	}
	for _, n := range c.Nodes {
		if err := n.Emu.IPC().SetStatus("kv/version-info", []byte(`{"version":"9.1.6"}`+"\x00")); err != nil {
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

// NotePresence wakes the daemons if the quorum, the membership or the state of pmxcfs has changed on a node.
func (c *Cluster) NotePresence() {
	changed := false
	for _, n := range c.Nodes {
		present := presence{n.Power && n.Emu.Quorate(), n.Emu.State(), len(n.Emu.Online())}
		changed = changed || present != n.present
		n.present = present
	}
	if changed {
		c.notifier.wake(crmOf)
		c.notifier.wake(lrmOf)
	}
}
