package cfsemu

import (
	"fmt"
	"net/netip"
	"time"
)

// Limits and lifetimes in pmxcfs.
const (
	LockLifetime  = 120 * time.Second // of a lock directory that is not refreshed; in whole seconds, and exceeded when the lock expires
	MaxFileSize   = 1 << 20           // bytes of one file
	MaxStatusSize = 32 << 10          // bytes of one value of a node's status
	WriteSize     = 128 << 10         // bytes of one write message: longer writes are not atomic
	GroupID       = 33                // www-data, the group of every file

	blockSize = 4096
	blocks    = 128 << 20 / blockSize
	maxInodes = 256 << 10
)

// Config describes a cluster.
type Config struct {
	// Nodes are the names of the nodes. Their IDs are 1, 2, 3, ... in this order. For a
	// single node without corosync.conf, use Local.
	Nodes []string
	// Spare names those of the nodes that stay outside the cluster until [Cluster.AddNode].
	Spare []string
	// Name is the name of the cluster; the default is "lab".
	Name string
	// IPs are the addresses that the nodes announce; the default is 10.77.0.ID.
	IPs map[string]netip.Addr
	// Clock is the clock of the cluster; nil means the machine's clock.
	Clock Clock
	// Timing sets how long things take. With the zero value everything happens at once.
	Timing Timing
	// Quorum says which rings have quorum. With the zero value, those with most of the nodes.
	Quorum Quorum
	// Journal, if set, is called whenever pmxcfs on a node writes its database, that
	// is, for every change that takes effect there. It is called while the cluster is
	// locked, so it must neither wait nor call the cluster.
	Journal func(node string)
	// Local makes every node stand alone, like pmxcfs -l: it has quorum and its own
	// files.
	Local bool
	// Bare omits the directories that Proxmox VE creates in a new cluster:
	// nodes/NAME/{qemu-server,lxc,openvz,priv}, priv and ha.
	Bare bool
}

// Timing sets how long pmxcfs and corosync take, by the clock of the cluster.
type Timing struct {
	// Token and TokenCoefficient are the settings of corosync.conf, which shows them. When a
	// node disappears without signing off, changes block on both sides for a round: the
	// token timeout, and 1.2 times that for the consensus.
	Token, TokenCoefficient time.Duration
	// Vote is how much longer they block with a QDevice, and Heartbeat how long at least.
	Vote, Heartbeat time.Duration
	// Reconnect is the time between two tries of pmxcfs to connect to corosync, or to join
	// its group again.
	Reconnect time.Duration
	// Leave is the additional time until pending calls on a node without quorum fail,
	// except for the first one.
	Leave time.Duration
	// Heal is the time from the repair of the network until there is one ring again.
	Heal time.Duration
	// Join is the time from the start of corosync until the node has quorum.
	Join time.Duration
	// Start is how long every call hangs after the start of pmxcfs. Corosync takes as
	// long until it accepts a connection.
	Start time.Duration
	// Message is how long a message takes to every node, including its sender.
	Message time.Duration
	// Unlock is the time from the request to remove an expired lock until it is
	// removed.
	Unlock time.Duration
}

// The defaults of corosync.conf(5).
const (
	defaultToken       = 3000 * time.Millisecond
	defaultCoefficient = 650 * time.Millisecond
)

// MeasuredTiming returns the times measured in real clusters with the defaults of corosync.
func MeasuredTiming() Timing {
	return Timing{
		Token:            defaultToken,
		TokenCoefficient: defaultCoefficient,
		Vote:             5 * time.Second,
		Heartbeat:        12 * time.Second,
		Reconnect:        6 * time.Second,
		Leave:            470 * time.Millisecond,
		Heal:             2300 * time.Millisecond,
		Join:             3150 * time.Millisecond,
		Start:            980 * time.Millisecond,
		Unlock:           5 * time.Millisecond,
	}
}

func (cfg *Config) complete() error {
	if len(cfg.Nodes) == 0 {
		return fmt.Errorf("cfsemu: a cluster needs a node: fill Config.Nodes")
	}
	seen := map[string]bool{}
	for _, name := range cfg.Nodes {
		if !validNodeName(name) {
			return fmt.Errorf("cfsemu: %q is not a valid node name: use letters, digits and hyphens", name)
		}
		if seen[name] {
			return fmt.Errorf("cfsemu: node %s is named twice", name)
		}
		seen[name] = true
	}
	if cfg.Name == "" {
		cfg.Name = "lab"
	}
	if cfg.Clock == nil {
		cfg.Clock = RealClock{}
	}
	return cfg.Quorum.check(cfg.Nodes)
}

// validNodeName reports whether pmxcfs treats a directory with this name as that of a
// node.
func validNodeName(name string) bool {
	for i, c := range []byte(name) {
		inside := i > 0 && i < len(name)-1
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-' && inside:
		default:
			return false
		}
	}
	return name != ""
}
