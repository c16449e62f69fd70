package storm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/testbed/cfsemu"
)

// Corosync has the settings of corosync.conf.
type Corosync struct {
	Token, Coefficient time.Duration
	cfsemu.Quorum
}

// corosync returns the settings of a history. Without any, a round takes 8 seconds with any
// number of nodes.
func (h *History) corosync() Corosync {
	if h.Corosync == nil {
		return Corosync{Token: 3650 * time.Millisecond}
	}
	return *h.Corosync
}

func (s *Corosync) flags() map[string]*bool {
	return map[string]*bool{"qdevice": &s.QDevice, "two_node": &s.TwoNode, "wait_for_all": &s.WaitForAll}
}

// String returns "token=3000 token_coefficient=650 qdevice node2=2" and the like. The last is a
// node with its votes.
func (s *Corosync) String() string {
	text, flags := fmt.Sprintf("token=%d token_coefficient=%d", s.Token.Milliseconds(), s.Coefficient.Milliseconds()), s.flags()
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if *flags[name] {
			text += " " + name
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.Votes)) {
		text += fmt.Sprintf(" %s=%d", node, s.Votes[node])
	}
	return text
}

// parseCorosync reads what String returns. What is left out has the default of corosync.
func parseCorosync(words []string) (*Corosync, error) {
	defaults := cfsemu.MeasuredTiming()
	s := &Corosync{Token: defaults.Token, Coefficient: defaults.TokenCoefficient}
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		number, err := strconv.ParseUint(value, 10, 20)
		switch flag := s.flags()[word]; {
		case flag != nil:
			*flag = true
		case err == nil && key == "token" && number > 0:
			s.Token = time.Duration(number) * time.Millisecond
		case err == nil && key == "token_coefficient":
			s.Coefficient = time.Duration(number) * time.Millisecond
		case err == nil && strings.HasPrefix(key, "node"):
			if s.Votes == nil {
				s.Votes = map[string]int{}
			}
			s.Votes[key] = int(number)
		default:
			return nil, fmt.Errorf("%q is no setting of corosync", word)
		}
	}
	return s, nil
}

func (s Corosync) timing() cfsemu.Timing {
	t := cfsemu.MeasuredTiming()
	t.Token, t.TokenCoefficient = s.Token, s.Coefficient
	return t
}

// round returns the timeouts of token and consensus together.
func (h *History) round() time.Duration {
	s := h.corosync()
	return (s.Token + time.Duration(max(len(h.CRM)-2, 0))*s.Coefficient) * 22 / 10
}

// hang returns how long changes block for so many rounds.
func (h *History) hang(rounds int) time.Duration {
	s, all := h.corosync(), time.Duration(rounds)*h.round()
	if t := s.timing(); s.QDevice {
		return max(all+t.Vote, t.Heartbeat)
	}
	return all
}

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
	if now := u.n.c.loop.Now(); now-u.n.vitals.health.restarted < settleTime {
		u.n.vitals.strike(0)
	}
	u.n.vitals.health.restarted = u.n.c.loop.Now()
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
