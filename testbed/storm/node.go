package storm

import (
	"time"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
)

// node is a machine of the cluster.
type node struct {
	c    *Cluster
	id   int
	name string
	emu  *cfsemu.Node
	crm  *daemon // nil while it is not running
	lrm  *daemon

	clocks  clocks
	units   units
	cluster clusterUnits
	devices devices
	disks   disks

	partial partialFaults
	local   localDisk
	alone   *ha.Isolation // the isolation record in its run directory

	power     bool
	boots     int           // number of times it was switched on
	present   presence      // at the last check
	delay     time.Duration // of messages to this node
	processes []*process
	mux       *mux
	orders    *orders
	results   publishedResults

	stacks map[string]Stack // by daemon: of the one that runs, or ran last

	dead, isolated                  bool // its power or its network stays away
	confirmed                       bool // the administrator has stated that it is off
	stopsFailUntil, writesFailUntil time.Duration

	keptOff, disconnections int // the events that take its power or its network away for a while

	diskFull     bool
	diskRepairAt time.Duration // see the event "disk-full"; 0: nothing is to be repaired

	leavesAsTarget time.Duration // see the event "leave-as-target"

	watchdog ha.Timeouts // for the next boot; zero: the multiplexer of the Perl stack

	stalledUntil time.Duration // pmxcfs does not answer until then
	hangsUntil   time.Duration // when a stalled call returns, even if "calm" ends the stall earlier
	muting       muting
	attributes   map[string]attributes
	guests       map[ha.SID]*machine // that run here
	husks        map[ha.SID]*husk
	tasks        map[ha.SID]bool          // migrations from here
	ended        map[ha.SID]time.Duration // when each guest last stopped running here
	places       map[string]string        // by VMID, see placeOf
}

// Delays of a machine.
const (
	bootFrom, bootTo   = 15 * time.Second, 70 * time.Second // from power on until pmxcfs runs
	serviceDelay       = 8 * time.Second                    // from then until the daemons start, at most
	steadyServiceDelay = 2 * time.Second                    // the same in a steady history
	powerOffDelay      = 10 * time.Second                   // from the end of the daemons, at most
	crmStopTimeout     = 65 * time.Second                   // TimeoutStopSec of its unit
	restartDelay       = 2 * time.Second                    // RestartSec of the units
	maxRateError       = 0.0005
	longestUptimeHours = 5000
)

func (n *node) note(who, format string, args ...any) {
	n.c.note(n.name+"/"+who, format, args...)
}

// step changes the wall clock.
func (n *node) step(d time.Duration) {
	n.clocks.skew += d
	n.clocks.setBack = n.clocks.setBack || d < 0
	n.c.must(n.c.emu.StepClock(n.name, d))
}

// switchOn starts a machine that is off.
func (n *node) switchOn() {
	if n.power || n.dead || n.keptOff > 0 {
		return
	}
	clear(n.units.stoppedUntil)
	dice := n.c.dice("boot", n.id, n.boots)
	n.power, n.units.shutdown, n.units.leftOpen = true, "", false
	n.devices.cut = [2]bool{} // whoever switches it on gives it power
	n.boots++
	n.clocks.booted = n.c.loop.Now()
	n.clocks.uptime = time.Duration(dice.IntN(60)) * time.Second
	n.stalledUntil, n.hangsUntil = 0, 0
	n.attributes = map[string]attributes{}
	n.forgetGuests()
	n.orders = newOrders(n)
	n.c.note(n.name, "is switched on")
	n.c.observer.SwitchedOn(n)
	boots := n.boots
	boot := bootFrom + time.Duration(dice.Int64N(int64(bootTo-bootFrom)))
	if n.c.history.Steady > 0 {
		boot = n.c.history.Steady
	}
	n.c.loop.After(boot, func() {
		if n.boots != boots || !n.power {
			return
		}
		n.mux = newMux(n)
		if n.c.history.Corosync == nil {
			n.c.must(n.c.emu.PowerOn(n.name)) // both at once
		} else {
			n.cluster.startCluster()
		}
		n.units.startServices(dice.Int64N)
		n.clearBackupLocksAtBoot(boots)
	})
}

func (n *node) forgetGuests() {
	for sid := range n.guests {
		n.ended[sid] = n.c.loop.Now()
	}
	n.guests, n.husks, n.tasks = map[ha.SID]*machine{}, map[ha.SID]*husk{}, map[ha.SID]bool{}
	n.disks.late, n.disks.killed, n.alone = map[ha.SID]bool{}, map[ha.SID]bool{}, nil
}

// ifAlive calls what after d, unless the machine was switched off in the meantime.
func (n *node) ifAlive(d time.Duration, what func()) {
	boots := n.boots
	n.c.loop.After(d, func() {
		if n.power && n.boots == boots {
			what()
		}
	})
}

// switchOff ends everything on the machine immediately. If the caller runs on the
// machine, it does not return.
func (n *node) switchOff(why string) {
	if !n.power {
		return
	}
	n.c.note(n.name, "goes off: %s", why)
	n.c.observer.SwitchedOff(n)
	n.c.locks.dies(n)
	n.crm.endRecord()
	n.lrm.endRecord()
	n.power = false
	n.crm, n.lrm, n.mux = nil, nil, nil
	n.forgetGuests()
	n.c.must(n.c.emu.PowerOff(n.name))
	running := n.processes
	for _, p := range running {
		if p.name == namePerson {
			delete(n.c.inHand, p.guest)
		}
	}
	n.processes = nil
	var self *process
	for _, p := range running {
		p.closers = nil // no process is left that could see this
		if p.Process == n.c.loop.Running() {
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
func (n *node) reset(why string) {
	n.c.loop.After(time.Second, n.switchOn)
	n.c.observer.Resets(n, why)
	n.switchOff(why)
}

// Ways to shut a node down.
const (
	reboot   = "reboot"
	shutdown = "shutdown"
)

var epoch = time.Unix(1_700_000_000, 0)
