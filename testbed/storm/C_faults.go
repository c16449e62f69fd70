package storm

import "time"

// crash is SIGKILL.
func (p *process) crash() {
	p.log("crashes")
	p.kill()
}

// halt suspends a process at a call.
func (p *process) halt(d time.Duration) {
	p.log("stands still at a call for %.0f s", d.Seconds())
	p.Freeze(d)
	p.Pause(0)
}

// stall makes pmxcfs stop answering for a while.
func (n *node) stall(d time.Duration) { n.stalledUntil = max(n.stalledUntil, n.c.loop.Now()+d) }

// lag delays all cluster messages to a node from now on.
func (n *node) lag(d time.Duration) {
	n.delay = d
	n.c.must(n.c.emu.SetDelay(n.name, d))
}

// cutPower switches a node off, and on again after d.
func (n *node) cutPower(d time.Duration) {
	if n.power {
		n.c.loop.After(d, n.switchOn)
		n.switchOff("power cut")
	}
}

func (n *node) killWorkers() {
	for _, x := range n.orders.all {
		if x.worker != nil {
			x.worker.kill()
			n.c.mayFail[x.SID] = false
		}
	}
}

// unseenAtACall is how long a node's writes still succeed locally after a one-way cut that is
// injected at a call. With real corosync this lasted less than a second. The value here is longer,
// to cover a round of each daemon.
const unseenAtACall = 2 * time.Second

// leave removes a node's power or network until revive is called. Neither the event "calm" nor a
// fence device brings the node back.
func (n *node) leave(how string) {
	if how == oneWayLoss {
		n.c.must(n.c.emu.Mute(n.name, unseenAtACall))
	}
	if how != powerLoss {
		n.isolated = true
		n.c.relink()
		return
	}
	n.dead = true
	n.switchOff("it stays off")
}

// beginsToReceive is called when a live migration to the node begins.
func (n *node) beginsToReceive() {
	if n.leavesAsTarget > 0 {
		n.c.loop.After(n.leavesAsTarget, func() { n.leave(powerLoss) })
		n.leavesAsTarget = 0
	}
}

// revive gives a node its power and network back.
func (n *node) revive() {
	if n.isolated {
		n.isolated = false
		n.c.relink()
	}
	n.dead, n.confirmed = false, false
	n.switchOn()
}

// The ways in which a node stays away.
const (
	powerLoss   = "off"
	networkLoss = "cut"
	oneWayLoss  = "mute" // the node cannot send, and its last writes succeed only locally
)

// withDaemon calls do with the CRM or the LRM of the node, if that is running.
func (n *node) withDaemon(name string, do func(*daemon)) {
	d := n.crm
	if name == nameLRM {
		d = n.lrm
	}
	if d != nil && d.process != nil {
		do(d)
	}
}

// endFaults lets pmxcfs, corosync and the daemons of the node work again, and switches it on if it is off.
func (n *node) endFaults() {
	for _, p := range n.processes {
		p.traps = nil // they would cause new faults
	}
	n.stalledUntil, n.stopsFailUntil, n.writesFailUntil = 0, 0, 0
	clear(n.units.stoppedUntil)
	clear(n.devices.faults)
	n.lag(0)
	n.repairDisk()
	if !n.power {
		n.switchOn()
		return
	}
	if n.mux == nil {
		return // it is booting
	}
	n.cluster.fsEnds++
	_ = n.c.emu.Start(n.name) // it may be running
	n.c.must(n.c.emu.StartCorosync(n.name))
	n.units.startDaemons()
}

// endFaults ends the faults of the network and of all nodes.
func (c *Cluster) endFaults() {
	c.isCalm = true
	c.setLinks(nil)
	clear(c.switchoverFaults)
	for _, n := range c.nodes {
		n.endFaults()
	}
}

// loseLink takes the bridge of the guests down for a while. With ownAddress, the node's own address is on it.
func (n *node) loseLink(lasts time.Duration, ownAddress bool) {
	n.partial.link.extend(n.c.loop.Now(), lasts)
	if ownAddress {
		n.partial.ssh.extend(n.c.loop.Now(), lasts)
	}
	n.wakeLRMAfter(0, lasts)
}

// failProbe lets the probe of a working storage fail for a while. With diskTest, the test of the guests' disks fails too.
func (n *node) failProbe(lasts time.Duration, diskTest bool) {
	if diskTest {
		n.beginStorageFault(lasts, &n.partial.probe, &n.partial.diskTest)
		return
	}
	n.beginStorageFault(lasts, &n.partial.probe)
}

// muteAtRefresh is [node.mute], from just before the next refresh of a daemon's lock.
func (n *node) muteAtRefresh(daemon string, unseen time.Duration) {
	n.muting = muting{n.lockOf(daemon), unseen}
}
