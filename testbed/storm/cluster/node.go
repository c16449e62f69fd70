package cluster

import (
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/scenario"
)

// Node is a machine of the cluster.
type Node struct {
	Cluster *Cluster
	ID      int
	Name    string
	Emu     *cfsemu.Node
	CRM     *Daemon // nil while it is not running
	LRM     *Daemon

	Clocks       clocks
	Units        units
	ClusterUnits clusterUnits
	Devices      devices
	Disks        disks

	Partial         partialFaults
	obstacles       obstacles
	defects         defects
	local           *localDisk
	IsolationRecord *ha.Isolation // the isolation record in its run directory

	Power     bool
	Boots     int           // number of times it was switched on
	journal   []string      // the IDs of the boots that its journal has on the disk
	Crashes   int           // number of times it went off other than at the end of a shutdown
	present   presence      // at the last check
	Delay     time.Duration // of messages to this node
	Processes []*Process
	Mux       *mux
	Workers   *Workers
	Results   publishedResults

	Stacks map[string]scenario.Stack // by daemon: of the one that runs, or ran last

	StaysOff, StaysCutOff           bool // its power or its network stays away
	Confirmed                       bool // the administrator has stated that it is off
	StopsFailUntil, WritesFailUntil time.Duration

	KeptOff, Disconnections int // the events that take its power or its network away for a while

	diskFull     bool
	diskRepairAt time.Duration // see the event "disk-full"; 0: nothing is to be repaired

	TaskLog   []*Task // the latest tasks, which outlast a reboot
	taskCount int
	Packages  Packages
	// BootsWithoutLink is for how long the guests' bridge has no uplink after the next boot.
	BootsWithoutLink time.Duration

	LeavesAsTarget time.Duration // see the event "leave-as-target"

	Watchdog ha.Timeouts // for the next boot; zero: the multiplexer of the Perl stack

	StalledUntil time.Duration // pmxcfs does not answer until then
	HangsUntil   time.Duration // when a stalled call returns, even if "calm" ends the stall earlier
	muting       muting
	attributes   map[string]attributes
	Guests       map[ha.SID]*Instance // that run here
	IdleQEMUs    map[ha.SID]*IdleQEMU
	Tasks        map[ha.SID]bool          // migrations from here
	Ended        map[ha.SID]time.Duration // when each guest last stopped running here
	unverified   map[ha.SID]bool          // see HasUnverifiedStop
	places       map[string]string        // by VMID, see placeOf
}

// Delays of a machine.
const (
	bootFrom, bootTo   = 15 * time.Second, 70 * time.Second // from power on until pmxcfs runs
	serviceDelay       = 8 * time.Second                    // from then until the daemons start, at most
	steadyServiceDelay = 2 * time.Second                    // the same in a steady scenario
	powerOffDelay      = 10 * time.Second                   // from the end of the daemons, at most
	crmStopTimeout     = 65 * time.Second                   // TimeoutStopSec of its unit
	restartDelay       = 2 * time.Second                    // RestartSec of the units
	MaxRateError       = 0.0005
	longestUptimeHours = 5000
)

func (n *Node) logf(who, format string, args ...any) {
	n.Cluster.Logf(n.Name+"/"+who, format, args...)
}

// StepClock changes the wall clock.
func (n *Node) StepClock(d time.Duration) {
	n.Clocks.Skew += d
	n.Clocks.SetBack = n.Clocks.SetBack || d < 0
	n.Cluster.Must(n.Cluster.Emu.StepClock(n.Name, d))
}

// SwitchOn starts a machine that is off.
func (n *Node) SwitchOn() {
	if n.Power || n.StaysOff || n.KeptOff > 0 {
		return
	}
	n.Units.forgetStops()
	random := n.Cluster.random("boot", n.ID, n.Boots)
	n.Power, n.Units.Shutdown, n.Units.LeftOpen = true, "", false
	n.Devices.cut = [2]bool{} // whoever switches it on gives it power
	n.Boots++
	n.Clocks.booted = n.Cluster.Loop.Now()
	n.Clocks.uptime = time.Duration(random.IntN(60)) * time.Second
	n.StalledUntil, n.HangsUntil = 0, 0
	n.attributes = map[string]attributes{}
	n.defects.crashes = map[string][]time.Duration{}
	n.forgetGuests()
	n.Workers = newWorkers(n)
	n.Cluster.Logf(n.Name, "is switched on")
	n.Cluster.Observer.SwitchedOn(n)
	if n.BootsWithoutLink > 0 {
		n.Cluster.Logf(n.Name, "has lost the uplink of its guests")
		n.LoseLink(n.BootsWithoutLink, false)
		n.BootsWithoutLink = 0
	}
	n.bootUpdate()
	boots := n.Boots
	boot := bootFrom + time.Duration(random.Int64N(int64(bootTo-bootFrom)))
	if n.Cluster.Scenario.Steady > 0 {
		boot = n.Cluster.Scenario.Steady
	}
	n.Cluster.Loop.After(boot, func() {
		if n.Boots != boots || !n.Power {
			return
		}
		n.Mux = newMux(n)
		n.Mux.endIfDefective()
		n.openSeal()
		n.ifAlive(writebackTime, n.SyncJournal)
		if n.Cluster.Scenario.Corosync == nil {
			n.Cluster.Must(n.Cluster.Emu.PowerOn(n.Name)) // both at once
		} else {
			n.ClusterUnits.startCluster()
		}
		n.Units.startServices(random.Int64N)
		n.clearBackupLocksAtBoot(boots)
	})
}

func (n *Node) forgetGuests() {
	for sid := range n.Guests {
		n.Ended[sid] = n.Cluster.Loop.Now()
	}
	n.Guests, n.IdleQEMUs, n.Tasks = map[ha.SID]*Instance{}, map[ha.SID]*IdleQEMU{}, map[ha.SID]bool{}
	n.unverified = map[ha.SID]bool{}
	n.Disks.Late, n.Disks.Killed, n.IsolationRecord = map[ha.SID]bool{}, map[ha.SID]bool{}, nil
}

// ifAlive calls what after d, unless the machine was switched off in the meantime.
func (n *Node) ifAlive(d time.Duration, what func()) {
	boots := n.Boots
	n.Cluster.Loop.After(d, func() {
		if n.Power && n.Boots == boots {
			what()
		}
	})
}

// SwitchOff ends everything on the machine immediately. If the caller runs on the
// machine, it does not return.
func (n *Node) SwitchOff(why string) {
	if !n.Power {
		return
	}
	n.Cluster.Logf(n.Name, "goes off: %s", why)
	n.Cluster.Observer.SwitchedOff(n)
	n.Cluster.Locks.dies(n)
	n.CRM.endRecord()
	n.LRM.endRecord()
	if why != Shutdown && why != Reboot {
		n.Crashes++
	} else {
		n.SyncJournal()
	}
	n.Power = false
	n.CRM, n.LRM, n.Mux = nil, nil, nil
	n.forgetGuests()
	n.Cluster.Must(n.Cluster.Emu.PowerOff(n.Name))
	running := n.Processes
	for _, p := range running {
		if p.Name == NameAdmin {
			delete(n.Cluster.HeldByAdmin, p.Guest)
		}
	}
	n.Processes = nil
	var self *Process
	for _, p := range running {
		p.Closers = nil // no process is left that could see this
		if p.Process == n.Cluster.Loop.Running() {
			self = p
			continue
		}
		p.Kill()
	}
	if self != nil {
		self.Kill()
	}
}

// reset resets the machine, like a watchdog or the reset button.
func (n *Node) reset(why string) {
	n.Cluster.Loop.After(time.Second, n.restart)
	n.Cluster.Observer.Resets(n, why)
	n.SwitchOff(why)
}

// restart starts a machine after its own reset or reboot. Unlike an administrator, it cannot switch an outlet on.
func (n *Node) restart() {
	outlets := n.Devices.cut
	if outlets == [2]bool{true, true} {
		return
	}
	n.SwitchOn()
	n.Devices.cut = outlets
}

// Ways to shut a node down.
const (
	Reboot   = "reboot"
	Shutdown = "shutdown"
)

// Epoch is the wall-clock time at which a simulation begins.
var Epoch = time.Unix(1_700_000_000, 0)
