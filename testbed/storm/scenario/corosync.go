package scenario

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

// CorosyncSettings returns the settings of a scenario. Without any, a round takes 8 seconds with any
// number of nodes.
func (h *Scenario) CorosyncSettings() Corosync {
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
			return nil, fmt.Errorf("%q is not a setting of corosync", word)
		}
	}
	return s, nil
}

// Timing returns the delays of the emulated corosync and pmxcfs.
func (s Corosync) Timing() cfsemu.Timing {
	t := cfsemu.MeasuredTiming()
	t.Token, t.TokenCoefficient = s.Token, s.Coefficient
	return t
}

// round returns the timeouts of token and consensus together.
func (h *Scenario) round() time.Duration {
	s := h.CorosyncSettings()
	return (s.Token + time.Duration(max(len(h.CRM)-2, 0))*s.Coefficient) * 22 / 10
}

// Hang returns how long changes block for so many rounds.
func (h *Scenario) Hang(rounds int) time.Duration {
	s, all := h.CorosyncSettings(), time.Duration(rounds)*h.round()
	if t := s.Timing(); s.QDevice {
		return max(all+t.Vote, t.Heartbeat)
	}
	return all
}

// ExplainedHang returns the longest hang that faults of other nodes explain: two rounds of corosync,
// and the time in which pmxcfs does not try to join again.
func (h *Scenario) ExplainedHang() time.Duration {
	return h.Hang(2) + h.CorosyncSettings().Timing().Reconnect
}

// HasPlainMajority reports whether the quorum is simply a majority of the nodes' votes.
func (s *Corosync) HasPlainMajority() bool { return !s.QDevice && !s.TwoNode }
