package hacfg

import (
	"cmp"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Corosync is the part of corosync.conf that matters for HA. The zero value has the defaults
// of corosync.
type Corosync struct {
	QDevice   bool                    // a quorum device votes as well
	Addresses map[string][]netip.Addr // ringN_addr by node; host names are left out

	qdeviceHost string
	tieBreaker  string // auto_tie_breaker_node
	nodes       []corosyncNode
	members     []StoreMember
	settings    map[string]corosyncSetting // by block and key: "totem.token"
}

type corosyncNode struct {
	name      string
	id, votes int
	links     int
}

// corosyncSetting is a number. Times are in milliseconds.
type corosyncSetting struct{ value, line int }

// ParseCorosync reads corosync.conf: blocks in braces, with lines "key: value". It skips
// what it does not need.
func ParseCorosync(raw []byte) Corosync {
	const nodeBlock = "nodelist.node."
	const memberBlock = "store.member."
	c := Corosync{Addresses: map[string][]netip.Addr{}, settings: map[string]corosyncSetting{}}
	var blocks []string
	var member StoreMember
	var addresses []netip.Addr // of this node, whose name may come last
	node, lineNumber := corosyncNode{votes: 1}, 0
	for line := range strings.Lines(strings.TrimPrefix(string(raw), "\ufeff")) {
		lineNumber++
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		key, value, _ := strings.Cut(line, ":")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		number, err := strconv.ParseUint(value, 10, 31)
		path := strings.Join(blocks[:min(len(blocks), maxCorosyncDepth)], ".") + "."
		switch block, opens := strings.CutSuffix(line, "{"); {
		case opens:
			blocks = append(blocks, strings.TrimSpace(block))
			c.QDevice = c.QDevice || path+strings.TrimSpace(block) == "quorum.device"
		case line == "}":
			if path == nodeBlock {
				c.Addresses[node.name], c.nodes = addresses, append(c.nodes, node)
				node, addresses = corosyncNode{votes: 1}, nil
			}
			if path == memberBlock {
				c.members = append(c.members, member)
				member = StoreMember{}
			}
			blocks = blocks[:max(len(blocks)-1, 0)]
		case path == memberBlock:
			member.set(key, value)
		case path+key == "quorum.device.net.algorithm" && value == "lms":
			c.settings[lastManStanding] = corosyncSetting{1, lineNumber}
		case path+key == "quorum.device.net.host":
			c.qdeviceHost = value
		case path+key == "quorum.auto_tie_breaker_node":
			c.tieBreaker = value
		case path != nodeBlock:
			if err == nil {
				c.settings[path+key] = corosyncSetting{int(number), lineNumber}
			}
		case key == "name":
			node.name = value
		case key == "nodeid":
			node.id = int(number)
		case key == "quorum_votes" && err == nil:
			node.votes = int(number)
		case strings.HasPrefix(key, "ring") && strings.HasSuffix(key, "_addr"):
			node.links++
			if address, err := netip.ParseAddr(value); err == nil {
				addresses = append(addresses, address.Unmap())
			}
			if key == "ring0_addr" { // the name of a node that has no other
				node.name = cmp.Or(node.name, value)
			}
		}
	}
	return c
}

const (
	maxCorosyncDepth = 4     // deeper than any block that matters
	lastManStanding  = "lms" // in settings: the algorithm of the QDevice
)

// QDeviceHost returns the name or address of the server of the QDevice, or "".
func (c Corosync) QDeviceHost() string { return c.qdeviceHost }

func (c Corosync) setting(key string, def int) int {
	if s, ok := c.settings[key]; ok {
		return s.value
	}
	return def
}

const (
	// A QDevice votes every 5 s, and corosync holds all messages until it has. Its server waits
	// 12 s for a node that is silent (corosync-qdevice: qdevice-net-instance.c, qnet-config.h).
	qdeviceVote    = 5 * time.Second
	qdeviceSilence = 12 * time.Second
	// Reconnect is the pause of pmxcfs before it tries again to join its group (pve-cluster:
	// src/pmxcfs/loop.c). It leaves the group if a write is under way when quorum goes.
	Reconnect = 6 * time.Second
)

// Detection returns how long a cluster takes to drop a node that has failed: the token timeout
// plus the consensus timeout, as corosync.conf(5) defines them, and the wait for a QDevice.
// Writes hang on all nodes meanwhile. With three nodes and the defaults it is 8 seconds. The
// number of nodes counts if the file lists fewer.
func (c Corosync) Detection(nodes int) time.Duration {
	const aDay = 86_400_000 // keeps the sums far from an overflow
	further := max(nodes, len(c.nodes), 2) - 2
	token := min(c.setting("totem.token", 3000)+further*c.setting("totem.token_coefficient", 650), aDay)
	round := time.Duration(token+c.setting("totem.consensus", token*12/10)) * time.Millisecond
	if c.QDevice {
		return max(round+qdeviceVote, qdeviceSilence)
	}
	return round
}

// Hang returns for how long a healthy node may be unable to write when others fail. If a node
// returns or a second one fails during the first round of corosync, another round follows, and
// may drop a healthy node for a moment.
func (c Corosync) Hang(nodes int) time.Duration { return 2*c.Detection(nodes) + Reconnect }
