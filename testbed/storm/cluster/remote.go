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
	sshdHasEnded := to.Units.Shutdown != "" && p.rand.IntN(2) == 0
	if to.Mux == nil || !p.Host.reachesBySSH(to) || sshdHasEnded {
		return errNoSSH
	}
	return nil
}

// ListedGuest is a guest in a list of pvesh.
type ListedGuest struct {
	Running bool
	Lock    string
}

// Pvesh runs pvesh on a node, and returns the guests whose configuration is there according to its replica.
func (p *Process) Pvesh(on *Node) (map[ha.SID]ListedGuest, error) {
	if err := p.SSH(on); err != nil {
		return nil, err
	}
	p.Pause(p.upTo(pveshTime))
	if !on.Power || on.Emu.State() != cfsemu.StateRunning {
		return nil, errors.New("ipcc_send_rec[1] failed: Connection refused")
	}
	guests := map[ha.SID]ListedGuest{}
	for _, g := range on.Cluster.Scenario.Guests {
		if on.HasConfig(g.SID) {
			guests[g.SID] = ListedGuest{Running: on.HasProcess(g.SID), Lock: on.lockOfGuest(g.SID)}
		}
	}
	return guests, nil
}

// HasConfig reports whether the configuration of a guest is on the node, by its own copy of the files.
func (n *Node) HasConfig(sid ha.SID) bool {
	name, _ := guest.ConfigName(sid, n.Name) // it is a guest
	return n.Emu.Disk().File(name) != nil
}
