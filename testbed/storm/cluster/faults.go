package cluster

import "time"

// Crash is SIGKILL.
func (p *Process) Crash() {
	p.Printf("crashes")
	p.kill()
}

// Suspend suspends a process at a call.
func (p *Process) Suspend(d time.Duration) {
	p.Printf("stands still at a call for %.0f s", d.Seconds())
	p.Freeze(d)
	p.Pause(0)
}

// Stall makes pmxcfs stop answering for a while.
func (n *Node) Stall(d time.Duration) { n.StalledUntil = max(n.StalledUntil, n.Cluster.Loop.Now()+d) }

// Lag delays all cluster messages to a node from now on.
func (n *Node) Lag(d time.Duration) {
	n.Delay = d
	n.Cluster.Must(n.Cluster.Emu.SetDelay(n.Name, d))
}

// CutPower switches a node off, and on again after d.
func (n *Node) CutPower(d time.Duration) {
	if n.Power {
		n.Cluster.Loop.After(d, n.SwitchOn)
		n.SwitchOff("power cut")
	}
}

// KillWorkers kills the workers of the node's LRM.
func (n *Node) KillWorkers() {
	for _, x := range n.Workers.All {
		if x.Worker != nil {
			x.Worker.kill()
			n.Cluster.MayFail[x.SID] = false
		}
	}
}

// UnseenAtACall is how long a node's writes still succeed locally after a one-way cut that is
// injected at a call. With real corosync this lasted less than a second. The value here is longer,
// to cover a round of each daemon.
const UnseenAtACall = 2 * time.Second

// Leave removes a node's power or network until revive is called. Neither the event "calm" nor a
// fence device brings the node back.
func (n *Node) Leave(how string) {
	if how == OneWayLoss {
		n.Cluster.Must(n.Cluster.Emu.Mute(n.Name, UnseenAtACall))
	}
	if how != PowerLoss {
		n.StaysCutOff = true
		n.Cluster.Relink()
		return
	}
	n.StaysOff = true
	n.SwitchOff("it stays off")
}

// beginsToReceive is called when a live migration to the node begins.
func (n *Node) beginsToReceive() {
	if n.LeavesAsTarget > 0 {
		n.Cluster.Loop.After(n.LeavesAsTarget, func() { n.Leave(PowerLoss) })
		n.LeavesAsTarget = 0
	}
}

// Revive gives a node its power and network back.
func (n *Node) Revive() {
	if n.StaysCutOff {
		n.StaysCutOff = false
		n.Cluster.Relink()
	}
	n.StaysOff, n.Confirmed = false, false
	n.SwitchOn()
}

// The ways in which a node stays away.
const (
	PowerLoss   = "off"
	NetworkLoss = "cut"
	OneWayLoss  = "mute" // the node cannot send, and its last writes succeed only locally
)

// WithDaemon calls do with the CRM or the LRM of the node, if that is running.
func (n *Node) WithDaemon(name string, do func(*Daemon)) {
	d := n.CRM
	if name == NameLRM {
		d = n.LRM
	}
	if d != nil && d.Process != nil {
		do(d)
	}
}

// endFaults lets pmxcfs, corosync and the daemons of the node work again, and switches it on if it is off.
func (n *Node) endFaults() {
	for _, p := range n.Processes {
		p.traps = nil // they would cause new faults
	}
	n.StalledUntil, n.StopsFailUntil, n.WritesFailUntil = 0, 0, 0
	clear(n.Units.stoppedUntil)
	n.Units.disabledUntil = 0
	clear(n.Devices.Faults)
	n.Lag(0)
	n.repairDisk()
	if !n.Power {
		n.SwitchOn()
		return
	}
	if n.Mux == nil {
		return // it is booting
	}
	n.ClusterUnits.fsEnds++
	_ = n.Cluster.Emu.Start(n.Name) // it may be running
	n.Cluster.Must(n.Cluster.Emu.StartCorosync(n.Name))
	n.Units.startDaemons()
}

// EndFaults ends the faults of the network and of all nodes.
func (c *Cluster) EndFaults() {
	c.FaultFree = true
	c.SetLinks(nil)
	clear(c.SwitchoverFaults)
	clear(c.MigrationCrashes)
	c.Repository.Effect = UpdateIsGood
	for _, n := range c.Nodes {
		n.BootsWithoutLink = 0
		n.Packages.repair()
		n.endFaults()
	}
}

// LoseLink takes the bridge of the guests down for a while. With ownAddress, the node's own address is on it.
func (n *Node) LoseLink(lasts time.Duration, ownAddress bool) {
	n.Partial.Link.extend(n.Cluster.Loop.Now(), lasts)
	if ownAddress {
		n.Partial.SSH.extend(n.Cluster.Loop.Now(), lasts)
	}
	n.wakeLRMAfter(0, lasts)
}

// FailProbe lets the probe of a working storage fail for a while. With DiskTest, the test of the guests' disks fails too.
func (n *Node) FailProbe(lasts time.Duration, diskTest bool) {
	if diskTest {
		n.beginStorageFault(lasts, &n.Partial.probe, &n.Partial.DiskTest)
		return
	}
	n.beginStorageFault(lasts, &n.Partial.probe)
}

// MuteAtRefresh is [node.mute], from just before the next refresh of a daemon's lock.
func (n *Node) MuteAtRefresh(daemon string, unseen time.Duration) {
	n.muting = muting{n.LockOf(daemon), unseen}
}
