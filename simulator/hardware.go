package simulator

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// hardware is the machines of a cluster and their network, in virtual time.
type hardware struct {
	log        *journal
	now        ha.Epoch
	nodes      map[string]*node
	names      []string        // of the nodes, sorted
	changes    int64           // of the membership
	byEvents   bool            // events wake the daemons, see [FileDaemons]
	realDelays bool            // see [Options.RealDelays]
	attempts   map[attempt]int // of guests with actions that fail
	boot       func(n *node)   // starts the daemons of a node
}

// node is the hardware of a node with its daemons.
type node struct {
	name string
	nodeSetup
	running     map[ha.SID]bool     // guests and whether they run; a guest that moved away has no entry
	started     map[ha.SID]ha.Epoch // the start of a guest; one that ran when the scenario began has no entry
	idleQEMUs   map[ha.SID]*idleQEMU
	watchdogs   []*watchdog
	workers     []worker
	board       board
	booted      ha.Epoch
	memberUntil ha.Epoch // while it is not zero, the others have not noticed that the network is off
	isolated    *ha.Isolation

	crm        CRM // nil: not running
	lrm        LRM
	crmEnv     *env
	lrmEnv     *env
	crmStop    bool // stopped by a command
	lrmRestart bool // restart the LRM when it has ended
}

// online returns the nodes that are powered on and connected, and whether they have
// quorum. Without quorum no node is online.
func (h *hardware) online() (nodes map[string]bool, quorate bool) {
	nodes = make(map[string]bool, len(h.nodes))
	count := 0
	for name, n := range h.nodes {
		if n.power && n.network {
			nodes[name] = true
			count++
		}
	}
	if count <= len(h.nodes)/2 {
		return map[string]bool{}, false
	}
	return nodes, true
}

// connect switches the network of a node.
func (h *hardware) connect(n *node, on bool) {
	if n.network != on {
		n.network = on
		h.changes++
		h.noteNetworkChange(n)
		h.wake(daemonCRM, daemonLRM)
	}
}

// powerOn boots a node.
func (h *hardware) powerOn(n *node) {
	if !n.power {
		n.booted = h.now
		h.boot(n)
		n.lrmRestart = false
		n.cfsRW, n.cfsUpdate = true, true
	}
	n.power, n.shutdown = true, ""
	h.connect(n, true)
}

// powerOff stops a node immediately, with everything that runs on it.
func (h *hardware) powerOff(n *node) {
	if n.power {
		if n.crm != nil {
			n.crmEnv.info("killed by poweroff")
			n.crm = nil
		}
		if n.lrm != nil {
			n.lrmEnv.info("killed by poweroff")
			n.lrm, n.lrmRestart = nil, false
		}
		n.watchdogs, n.workers, n.isolated = nil, nil, nil
		n.running, n.idleQEMUs = map[ha.SID]bool{}, map[ha.SID]*idleQEMU{}
	}
	n.power, n.shutdown = false, ""
	h.connect(n, false)
}

// powerCommand switches a node off or on from inside the node.
func (h *hardware) powerCommand(n *node, on bool, from string) {
	if on {
		h.logf(ha.LevelInfo, from, "execute power %s on", n.name)
		h.powerOn(n)
		return
	}
	h.logf(ha.LevelInfo, from, "execute power %s off", n.name)
	h.powerOff(n)
}

// wake makes these daemons of all nodes run in the next round, or in this one if their turn is to come.
func (h *hardware) wake(daemons ...string) {
	for _, n := range h.nodes {
		for _, daemon := range daemons {
			if daemon == daemonCRM {
				n.crmEnv.woken = true
			} else {
				n.lrmEnv.woken = true
			}
		}
	}
}

// imageLocked reports whether a QEMU that has got the whole guest holds its disks.
func (h *hardware) imageLocked(sid ha.SID) bool {
	return slices.ContainsFunc(h.names, func(name string) bool {
		h := h.nodes[name].idleQEMUs[sid]
		return h != nil && h.state == ha.RunStatePaused
	})
}

// carry makes a guest run only on the node to which the administrator has moved it. If that node
// has no power, it does not run.
func (h *hardware) carry(sid ha.SID, to string) {
	runs := false
	for _, n := range h.nodes {
		runs = runs || n.running[sid]
		delete(n.running, sid)
		delete(n.idleQEMUs, sid)
	}
	if n := h.nodes[to]; n != nil && n.power && runs {
		n.running[sid] = true
	}
}

// logf writes a log line of the simulator itself.
func (h *hardware) logf(level ha.Level, from, format string, args ...any) {
	h.log.write(string(level), h.now, from, fmt.Sprintf(format, args...))
}
