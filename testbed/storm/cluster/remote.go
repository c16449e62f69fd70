package cluster

import (
	"errors"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
)

// The times of a call by ssh, and of the start of pvesh, at most.
const (
	sshTime   = 300 * time.Millisecond
	pveshTime = 3 * time.Second
)

var errNoSSH = errors.New("ssh: connect to host: Connection refused")

// SSH logs in to a node. It does not use the links of corosync. sshd may end as soon as its node begins to shut down.
func (p *Process) SSH(to *Node) error {
	p.enter()
	if to == p.Host {
		return nil
	}
	p.Pause(p.upTo(sshTime))
	if !p.logsIn(to) {
		return errNoSSH
	}
	return nil
}

func (p *Process) logsIn(to *Node) bool {
	sshdHasEnded := to.Units.Shutdown != "" && p.rand.IntN(2) == 0
	return to.Mux != nil && p.Host.reachesBySSH(to) && !sshdHasEnded
}

// Pvesh runs pvesh on some nodes at the same time, and returns the error for each one that does not answer.
func (p *Process) Pvesh(nodes ...*Node) map[*Node]error {
	p.enter()
	p.Pause(p.upTo(sshTime) + p.upTo(pveshTime))
	failures := map[*Node]error{}
	for _, n := range nodes {
		switch {
		case n != p.Host && !p.logsIn(n):
			failures[n] = errNoSSH
		case !n.Power || n.Emu.State() != cfsemu.StateRunning:
			failures[n] = errors.New("ipcc_send_rec[1] failed: Connection refused")
		}
	}
	return failures
}

// ListedGuest is a guest in a list of pvesh.
type ListedGuest struct {
	Running  bool
	RunState string
	Lock     string
}

// ListGuests returns the guests whose configuration is on the node according to its replica.
func (n *Node) ListGuests() map[ha.SID]ListedGuest {
	guests := map[ha.SID]ListedGuest{}
	for _, g := range n.Cluster.Scenario.Guests {
		if n.HasConfig(g.SID) {
			guests[g.SID] = ListedGuest{Running: n.HasProcess(g.SID), RunState: n.runState(g.SID), Lock: n.lockOfGuest(g.SID)}
		}
	}
	return guests
}

// HasConfig reports whether the configuration of a guest is on the node, by its own copy of the files.
func (n *Node) HasConfig(sid ha.SID) bool {
	name, _ := guest.ConfigName(sid, n.Name) // it is a guest
	return n.Emu.Disk().File(name) != nil
}

// NameDrain is the name of the processes of pve-ha-drain.service.
const NameDrain = "drain"
