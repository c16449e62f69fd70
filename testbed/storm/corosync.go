package storm

import (
	"time"

	"pveha/testbed/cfsemu"
)

// restartGap is the time between the end of corosync or pmxcfs and its start by systemd.
const restartGap = 900 * time.Millisecond

// clusterUnits starts and stops corosync and pmxcfs on a node.
type clusterUnits struct {
	n            *node
	fsEnds       int // number of times pmxcfs has ended, to recognize an outdated start
	corosyncEnds int // the same for corosync
}

// startCluster starts pmxcfs and then corosync, in the order of their units.
func (u *clusterUnits) startCluster() {
	u.fsEnds++
	_ = u.n.c.emu.Start(u.n.name) // it may be running
	u.startCorosyncAfter(cfsemu.MeasuredTiming().Start)
}

func (u *clusterUnits) startCorosyncAfter(d time.Duration) {
	u.corosyncEnds++
	ends := u.corosyncEnds
	u.n.ifAlive(d, func() {
		if u.corosyncEnds == ends {
			u.n.c.must(u.n.c.emu.StartCorosync(u.n.name))
		}
	})
}

// endCorosync stops or kills corosync, and starts it again after d.
func (u *clusterUnits) endCorosync(d time.Duration, end func(name string) error) {
	if u.n.power && u.n.mux != nil {
		u.n.c.must(end(u.n.name))
		u.startCorosyncAfter(d)
	}
}

// restartCluster is "systemctl restart" of corosync, of pmxcfs or of both.
func (u *clusterUnits) restartCluster(what string) {
	u.n.c.observer.RestartsCluster(u.n)
	if what != "pmxcfs" {
		gap := restartGap
		if what == "both" {
			gap += cfsemu.MeasuredTiming().Start // its unit comes after that of pmxcfs
		}
		u.endCorosync(gap, u.n.c.emu.StopCorosync)
	}
	if what != "corosync" {
		u.endFiles(restartGap, true)
	}
}

// muting is a pending one-way cut.
type muting struct {
	lock   string // it begins just before the node refreshes this lock
	unseen time.Duration
}

// mute cuts a node off until the links are set again. For the duration unseen, its writes still
// succeed locally.
func (n *node) mute(unseen time.Duration) {
	n.muting = muting{}
	n.c.note(n.name, "can no longer send")
	n.c.must(n.c.emu.Mute(n.name, unseen))
	n.c.cutOff(n.id)
	n.c.relink()
}

// endFiles stops pmxcfs on a node, and starts it again after d.
func (u *clusterUnits) endFiles(d time.Duration, cleanly bool) {
	if !u.n.power {
		return
	}
	end := u.n.c.emu.Crash
	if cleanly {
		end = u.n.c.emu.Stop
	}
	if end(u.n.name) != nil {
		return // it is not running
	}
	clear(u.n.attributes) // the cache of the kernel ends with the mount
	u.fsEnds++
	ends := u.fsEnds
	u.n.ifAlive(d, func() {
		if u.fsEnds == ends {
			_ = u.n.c.emu.Start(u.n.name) // calm may have started it
		}
	})
}
