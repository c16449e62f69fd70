package cluster

import (
	"time"

	"pveha/testbed/cfsemu"
)

// restartGap is the time between the end of corosync or pmxcfs and its start by systemd.
const restartGap = 900 * time.Millisecond

// clusterUnits starts and stops corosync and pmxcfs on a node.
type clusterUnits struct {
	n            *Node
	fsEnds       int // number of times pmxcfs has ended, to recognize an outdated start
	corosyncEnds int // the same for corosync
}

// startCluster starts pmxcfs and then corosync, in the order of their units.
func (u *clusterUnits) startCluster() {
	u.fsEnds++
	_ = u.n.Cluster.Emu.Start(u.n.Name) // it may be running
	u.startCorosyncAfter(cfsemu.MeasuredTiming().Start)
}

func (u *clusterUnits) startCorosyncAfter(d time.Duration) {
	u.corosyncEnds++
	ends := u.corosyncEnds
	u.n.ifAlive(d, func() {
		if u.corosyncEnds == ends {
			u.n.Cluster.Must(u.n.Cluster.Emu.StartCorosync(u.n.Name))
		}
	})
}

// EndCorosync stops or kills corosync, and starts it again after d.
func (u *clusterUnits) EndCorosync(d time.Duration, end func(name string) error) {
	if u.n.Power && u.n.Mux != nil {
		u.n.Cluster.Must(end(u.n.Name))
		u.startCorosyncAfter(d)
	}
}

// RestartCluster is "systemctl restart" of corosync, of pmxcfs or of both.
func (u *clusterUnits) RestartCluster(what string) {
	u.n.Cluster.Observer.RestartsCluster(u.n)
	if what != "pmxcfs" {
		gap := restartGap
		if what == "both" {
			gap += cfsemu.MeasuredTiming().Start // its unit comes after that of pmxcfs
		}
		u.EndCorosync(gap, u.n.Cluster.Emu.StopCorosync)
	}
	if what != "corosync" {
		u.EndFiles(restartGap, true)
	}
}

// muting is a pending one-way cut.
type muting struct {
	lock   string // it begins just before the node refreshes this lock
	unseen time.Duration
}

// Mute cuts a node off until the links are set again. For the duration unseen, its writes still
// succeed locally.
func (n *Node) Mute(unseen time.Duration) {
	n.muting = muting{}
	n.Cluster.Logf(n.Name, "can no longer send")
	n.Cluster.Must(n.Cluster.Emu.Mute(n.Name, unseen))
	n.Cluster.cutOff(n.ID)
	n.Cluster.Relink()
}

// EndFiles stops pmxcfs on a node, and starts it again after d.
func (u *clusterUnits) EndFiles(d time.Duration, cleanly bool) {
	if !u.n.Power {
		return
	}
	end := u.n.Cluster.Emu.Crash
	if cleanly {
		end = u.n.Cluster.Emu.Stop
	}
	if end(u.n.Name) != nil {
		return // it is not running
	}
	clear(u.n.attributes) // the cache of the kernel ends with the mount
	u.fsEnds++
	ends := u.fsEnds
	u.n.ifAlive(d, func() {
		if u.fsEnds == ends {
			_ = u.n.Cluster.Emu.Start(u.n.Name) // the event "calm" may have started it
		}
	})
}
