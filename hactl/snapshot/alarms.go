package snapshot

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// waitingForNodes is shown in place of the state of an LRM that waits for nodes with newer files.
const waitingForNodes = "waiting for offline nodes"

// Awaited reports whether online nodes wait for an offline one.
func (s *Snapshot) Awaited(node string) bool {
	return slices.Contains(s.Alarms.Answer.Awaits, node)
}

// waits reports whether the LRM of a node waits for offline nodes.
func (s *Snapshot) waits(node string) bool { return slices.Contains(s.Alarms.Waiting, node) }

// WithWait adds the sentence about that wait to lines, if there is one.
func (s *Snapshot) WithWait(lines ...string) []string {
	if s.Alarms.Waiting == nil {
		return lines
	}
	return append(lines, s.Alarms.Answer.Wait())
}

// Alarms summarizes the problems that the LRMs of the online nodes report.
type Alarms struct {
	// Waiting lists the nodes that start no guest because their replica may be stale, sorted. They do not
	// update their status or elect a master.
	Waiting []string
	// Answer has the nodes that any of them awaits, and is timed if all their waits are.
	Answer ha.Answer
	// Contested lists the nodes that cannot close their watchdog while a peer is absent, sorted. See [ha.Answer.Contest].
	Contested []string
	Misplaced []Misplaced // sorted
	Delays    map[ha.SID]Delay
	Unhealthy map[ha.SID]Unhealthy
}

// Misplaced is a guest that runs twice, or without its configuration. Scripts read its JSON form.
type Misplaced struct {
	SID     ha.SID   `json:"sid" doc:"ID of the service."`
	Nodes   []string `json:"nodes" doc:"The online nodes on which it runs."`
	StrayOn []string `json:"stray_on,omitempty" doc:"Those of them that report that they do not have its configuration; absent if none does."`
	Twice   bool     `json:"twice" doc:"Whether it runs on more than one node."`
}

// Where returns the guest and its nodes.
func (m Misplaced) Where() string { return fmt.Sprintf("%s on %s", m.SID, m.nodes()) }

func (m Misplaced) nodes() string { return strings.Join(m.Nodes, " and ") }

func (m Misplaced) String() string {
	if m.Twice {
		return fmt.Sprintf("%s runs twice, on %s, which destroys its disks", m.SID, m.nodes())
	}
	return fmt.Sprintf("%s runs on %s, but its configuration is on another node", m.SID, m.nodes())
}

// findAlarms summarizes the statuses of the LRMs.
func (s *Snapshot) findAlarms() (a Alarms) {
	runs, strays := map[ha.SID][]string{}, map[ha.SID][]string{}
	for _, node := range slices.Sorted(maps.Keys(s.LRMs)) {
		lrm := s.LRMs[node]
		if !s.Online[node] {
			continue
		}
		awaits := slices.DeleteFunc(slices.Clone(lrm.Answer.Awaits), func(other string) bool {
			online, member := s.Online[other]
			return online || !member
		})
		if s.Quorate && len(awaits) > 0 {
			a.Answer.Timed = lrm.Answer.Timed && (a.Waiting == nil || a.Answer.Timed)
			a.Waiting, a.Answer.Awaits = append(a.Waiting, node), append(a.Answer.Awaits, awaits...)
		}
		keepsWatchdog := lrm.Answer.Holds || !lrm.WatchdogClosed
		if s.Quorate && lrm.Answer.Current && lrm.Answer.Contested && keepsWatchdog {
			a.Contested = append(a.Contested, node)
		}
		for sid, p := range lrm.Guests {
			if p.Role == ha.RoleStray {
				strays[sid] = append(strays[sid], node)
			}
			if p.Role == ha.RoleStray || p.Role == ha.RoleOwn && !s.hasLeft(sid, node, s.Home(sid)) {
				runs[sid] = append(runs[sid], node)
			}
		}
	}
	a.Answer.Awaits = slices.Compact(slices.Sorted(slices.Values(a.Answer.Awaits)))
	a.Delays = s.delays()
	a.Unhealthy = s.unhealthy()
	for _, sid := range slices.Sorted(maps.Keys(runs)) {
		if twice := len(runs[sid]) > 1; twice || strays[sid] != nil {
			a.Misplaced = append(a.Misplaced, Misplaced{sid, runs[sid], strays[sid], twice})
		}
	}
	return a
}

// hasLeft reports whether a node still lists a guest as its own that has been migrated or recovered since.
// A node that was fenced is online again before its LRM writes. If the guest does run there, that LRM
// lists it as a stray.
func (s *Snapshot) hasLeft(sid ha.SID, node, home string) bool {
	entry, disarm := s.Manager.ServiceStatus[sid], s.Manager.Disarm
	moves := entry != nil && entry.Target != "" || disarm != nil && disarm.Mode == ha.DisarmIgnore
	return home != node && (moves || s.silent(node))
}

// Unhealthy is a started service whose health check fails.
type Unhealthy struct {
	ha.GuestHealth
	Node string
}

// unhealthy returns the failed health checks. It trusts only online LRMs with a recent status.
func (s *Snapshot) unhealthy() map[ha.SID]Unhealthy {
	if !s.Quorate {
		return nil
	}
	all := map[ha.SID]Unhealthy{}
	for node, lrm := range s.LRMs {
		for sid, h := range lrm.Health {
			entry := s.Manager.ServiceStatus[sid]
			// A VM may work although its agent is silent.
			fails := slices.Contains([]ha.Verdict{ha.VerdictDead, ha.VerdictLimit}, h.Verdict) ||
				sid.Guestless() && (h.Verdict == ha.VerdictSilent || h.Verdict == ha.VerdictUnconfirmed)
			if fails && s.Online[node] && !s.silent(node) && entry != nil && entry.Node == node && entry.State == ha.Started {
				all[sid] = Unhealthy{h, node}
			}
		}
	}
	return all
}

// delays returns the delay of each wanted service that has one.
func (s *Snapshot) delays() map[ha.SID]Delay {
	all := map[ha.SID]Delay{}
	for sid, config := range s.Services {
		if config.State != ha.RequestStarted {
			continue
		}
		if d, delayed := s.DelayOf(sid, config.Node); delayed {
			all[sid] = d
		}
	}
	return all
}

func (s *Snapshot) silent(node string) bool {
	return s.StatusAge(node, s.LRM(node).Timestamp) > MaxStatusAge
}
