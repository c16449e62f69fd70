package fencestate

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Harm returns the suspension that follows if members of the power-off are offline now, or nil.
func (p PowerOff) Harm(isOnline func(node string) bool) *Suspension {
	vanished := slices.DeleteFunc(slices.Clone(p.Members), isOnline)
	if len(vanished) == 0 {
		return nil
	}
	reason := fmt.Sprintf("%s left the cluster when the device was told to power off %s", strings.Join(vanished, " and "), p.Node)
	return &Suspension{Device: p.Device, Node: p.Node, Time: p.Time, Reason: reason, Reached: vanished}
}

// Abandoned returns the suspension that follows if nobody has seen the result of the power-off.
func (p PowerOff) Abandoned() *Suspension {
	reason := fmt.Sprintf("%s told the device to power off %s, and never reported that the other nodes survived that", p.By, p.Node)
	return &Suspension{Device: p.Device, Node: p.Node, Time: p.Time, Reason: reason, Reached: p.Members}
}

// Blame replaces a power-off that has done harm, or has no result, with its consequence.
//
// That is a suspension, unless the connection has passed a drill. The other node has then most likely failed for a
// reason of its own, and the device is needed to fence it. But the wiring may have changed since the drill, so the "off"
// of this one connection does not count until its node is back.
func (s *State) Blame(p PowerOff, harm Suspension) {
	s.Withdraw(p)
	if !p.Proven {
		s.Suspend(harm)
		return
	}
	s.Doubts = slices.DeleteFunc(s.Doubts, harm.sameConnection)
	s.Doubts = append(s.Doubts, harm)
}

// Doubt returns why the "off" of a proven connection does not count, or nil. It includes what nobody could record yet.
func (s *State) Doubt(device, node string, isOnline func(node string) bool) *Suspension {
	for _, doubt := range s.Doubts {
		if doubt.Device == device && doubt.Node == node {
			return &doubt
		}
	}
	for _, p := range s.PowerOffs {
		if harm := p.Harm(isOnline); harm != nil && p.Proven && p.Device == device && p.Node == node {
			return harm
		}
	}
	return nil
}

func (s Suspension) sameConnection(other Suspension) bool {
	return s.Device == other.Device && s.Node == other.Node
}

// Standing returns the recorded suspensions, and those that follow from the members but that nobody could record yet.
func (s *State) Standing(isOnline func(node string) bool) []Suspension {
	standing := slices.Clone(s.Suspensions)
	for _, p := range s.PowerOffs {
		if harm := p.Harm(isOnline); harm != nil && !p.Proven {
			standing = append(standing, *harm)
		}
	}
	return standing
}

// Overdue returns the suspensions that the next master will record for power-offs without a result. They are for
// reports only, because they depend on the clocks of two nodes.
func (s *State) Overdue(now ha.Epoch) (overdue []Suspension) {
	for _, p := range s.PowerOffs {
		if now > p.Due && !p.Proven {
			overdue = append(overdue, *p.Abandoned())
		}
	}
	return overdue
}

// StillMiswired returns a suspension of a device for a connection that is known to be wrong, and has neither been
// changed nor proven since. It returns nil if there is none.
func (s *State) StillMiswired(devices *hacfg.Fence, device string) *Suspension {
	for _, suspension := range s.Suspensions {
		if suspension.Device != device {
			continue
		}
		for _, level := range devices.Levels(suspension.Node) {
			isUnchanged := level.Device == device && suspension.Disproven == Fingerprint(suspension.Node, level.Commands...)
			if isUnchanged && !s.IsProven(suspension.Node, level) {
				return &suspension
			}
		}
	}
	return nil
}

// Covers reports whether the suspension rules out a node's connection to a device.
//
// That is so for all connections of its own device. But many files have one device for each BMC. If the suspect
// connection leads to the BMC of another node, then that node's connection with the same agent must lead elsewhere.
func (s Suspension) Covers(devices *hacfg.Fence, device, node string) bool {
	if device == s.Device {
		return true
	}
	if devices == nil || !slices.Contains(s.Reached, node) {
		return false
	}
	return shareAgent(devices.Devices[device], devices.Devices[s.Device])
}

func shareAgent(a, b *hacfg.FenceDevice) bool {
	if a == nil || b == nil {
		return false
	}
	for _, first := range a.Parts {
		for _, second := range b.Parts {
			if first.Agent == second.Agent {
				return true
			}
		}
	}
	return false
}

// Subject is that of the notification about a suspension.
func (s Suspension) Subject() string {
	if s.Outlasted {
		return platform.Sprintf("HA needs the administrator: {guests} of node '%s' may have run twice, because fence device '%s' has not switched it off",
			s.Node, s.Device)
	}
	return fmt.Sprintf("HA needs the administrator: fence device '%s' may be wired to the wrong node", s.Device)
}

// Text is the body of that notification.
func (s Suspension) Text() string {
	text := fmt.Sprintf("Fence device '%[1]s' is suspended: %[2]s. Nodes are now fenced as if they did not have it. Power on any node that stays"+
		" off, check the addresses and cables of the device, and then run 'ha-manager fence device clear %[1]s'.", s.Device, s.Reason)
	if s.Outlasted {
		text += platform.Sprintf(" 'ha-manager history %s' shows which {guests} were recovered: check their {disks}.", s.Node)
	}
	return text
}

// LogEntry is the line for the journal.
func (s Suspension) LogEntry() ha.Entry {
	return ha.Entry{Level: ha.LevelErr, Node: s.Node, Text: fmt.Sprintf("fencing: device '%s' is suspended - %s", s.Device, s.Reason)}
}
