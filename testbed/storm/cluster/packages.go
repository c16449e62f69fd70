package cluster

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// UpdateEffect is what an update does to a node that installs it.
type UpdateEffect string

// The effects. Those of a bad update end with the event "calm".
const (
	UpdateIsGood UpdateEffect = "good"
	// UpdateRestarts is good too, and restarts corosync, pmxcfs and the daemons, as the scripts of their packages do.
	UpdateRestarts UpdateEffect = "restarts"
	// UpdateCrashes resets the node once, Time after it has booted.
	UpdateCrashes UpdateEffect = "crashes"
	// UpdateRefuses keeps QEMU from starting for Time after the boot.
	UpdateRefuses UpdateEffect = "refuses"
	// UpdateFails has a script that fails until Time after the first attempt.
	UpdateFails UpdateEffect = "fails"
)

// HarmCrash describes the harm of [UpdateCrashes].
const HarmCrash = "it has crashed"

// Update is a version of the one package that the simulation has.
type Update struct {
	Version int
	Effect  UpdateEffect
	Time    time.Duration
}

// Packages is the state of apt and dpkg on a node.
type Packages struct {
	Listed, Installed Update
	Unconfigured      bool // Installed is only unpacked
	NeedsReboot       bool
	Upgrades          map[string]*Task // by the ID of their unit

	failsUntil, refusesUntil time.Duration
}

const (
	upgradeTime = 90 * time.Second
	noKVM       = "Could not access KVM kernel module: No such file or directory"
)

// Publish adds the next version to the repository.
func (c *Cluster) Publish(effect UpdateEffect, d time.Duration) {
	c.Repository = Update{Version: c.Repository.Version + 1, Effect: effect, Time: d}
}

// Upgrade starts a unit that installs the listed version. It ends with the node.
func (n *Node) Upgrade(id string) {
	packages, update := &n.Packages, n.Packages.Listed
	task := &Task{}
	lazymap.Set(&packages.Upgrades, id, task)
	task.process = n.Start("apt", func(p *Process) {
		p.Pause(p.between(time.Second, upgradeTime/2))
		if packages.Installed.Version != update.Version && update.Effect == UpdateFails {
			packages.failsUntil = n.Cluster.Loop.Now() + update.Time
		}
		packages.Installed, packages.Unconfigured, packages.NeedsReboot = update, true, true
		p.Printf("unpacks version %d", update.Version)
		p.Pause(p.between(time.Second, upgradeTime/2))
		if update.Effect == UpdateRestarts {
			n.ClusterUnits.RestartCluster("both")
			p.Pause(upgradeTime / 3)
			n.WithDaemon(NameLRM, (*Daemon).Terminate)
			n.WithDaemon(NameCRM, (*Daemon).Terminate)
		}
		if n.Cluster.Loop.Now() < packages.failsUntil {
			task.Error = "installed qemu-server package post-installation script subprocess returned error exit status 1"
			n.Cluster.Observer.UpdateHarms(n, "its installation has failed")
		}
		packages.Unconfigured = task.Error != ""
		task.End(task.Error == "")
	})
}

// RefuseUpgrade records a unit that has failed without a change.
func (n *Node) RefuseUpgrade(id string) {
	lazymap.Set(&n.Packages.Upgrades, id, &Task{ended: true, Error: "apt would install other packages than were planned"})
}

// IsUpgrading reports whether apt is at work.
func (p *Packages) IsUpgrading() bool {
	for _, task := range p.Upgrades {
		if task.Running() {
			return true
		}
	}
	return false
}

// bootUpdate lets an update take effect at the first boot after its installation.
func (n *Node) bootUpdate() {
	packages, boots := &n.Packages, n.Boots
	if !packages.NeedsReboot {
		return
	}
	packages.NeedsReboot, packages.refusesUntil = false, 0
	if packages.Installed.Effect == UpdateRefuses {
		packages.refusesUntil = n.Cluster.Loop.Now() + packages.Installed.Time
	}
	if packages.Installed.Effect == UpdateCrashes {
		n.Cluster.Loop.After(packages.Installed.Time, func() {
			if n.Boots == boots && n.Power && packages.Installed.Effect == UpdateCrashes {
				n.logf("kernel", "panics after its update")
				n.Cluster.Observer.UpdateHarms(n, HarmCrash)
				n.CutPower(time.Second)
			}
		})
	}
}

// refusesAfterUpdate plays the attempt to start QEMU, and reports whether an update makes it fail.
func (n *Node) refusesAfterUpdate(sid ha.SID) bool {
	if sid.Type() != "vm" || n.Cluster.Loop.Now() >= n.Packages.refusesUntil {
		return false
	}
	n.logf("guest", "%s is refused after the update", sid)
	n.Cluster.Observer.UpdateHarms(n, "it has refused "+string(sid))
	return true
}

// ConfigurePackages is "dpkg --configure -a".
func (n *Node) ConfigurePackages() {
	if packages := &n.Packages; n.Power && !packages.IsUpgrading() && n.Cluster.Loop.Now() >= packages.failsUntil {
		packages.Unconfigured = false
	}
}

// repair removes the effects of all bad updates.
func (p *Packages) repair() {
	p.Listed.Effect, p.Installed.Effect = UpdateIsGood, UpdateIsGood
	p.failsUntil, p.refusesUntil = 0, 0
}
