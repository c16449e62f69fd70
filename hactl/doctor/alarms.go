package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/delay"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The checks of what follows from a copy of the files on each node: a wait for nodes that may have newer
// ones, and guests that run where they do not belong.

// Survey is the cluster as one node sees it.
type Survey struct {
	Now     time.Time
	Quorate bool
	Online  map[string]bool // of all members
	Manager *ha.ManagerStatus
	LRMs    map[string]*ha.LRMStatus
	Home    func(ha.SID) string // the node that has the configuration of a guest
	Wanted  []ha.SID            // the services whose requested state is started
}

// Alarms is what the LRMs of the online nodes report. All commands go by it.
type Alarms struct {
	// Waiting has the nodes that start no guest, sorted. Their status gets old, and they make no master.
	Waiting []string
	// Answer has the nodes that any of them awaits, and is timed if all their waits are.
	Answer    ha.Answer
	Misplaced []Misplaced // sorted
	Delays    map[ha.SID]delay.Delay
	Ailing    map[ha.SID]Ailing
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

// Alarms sums up the statuses of the LRMs.
func (s Survey) Alarms() (a Alarms) {
	runs, strays := map[ha.SID][]string{}, map[ha.SID][]string{}
	for _, node := range sorted(s.LRMs) {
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
		for sid, p := range lrm.Guests {
			if p.Role == ha.RoleStray {
				strays[sid] = append(strays[sid], node)
			}
			if p.Role == ha.RoleStray || p.Role == ha.RoleOwn && !s.hasLeft(sid, node) {
				runs[sid] = append(runs[sid], node)
			}
		}
	}
	a.Answer.Awaits = slices.Compact(slices.Sorted(slices.Values(a.Answer.Awaits)))
	a.Delays = s.delays()
	a.Ailing = s.ailing()
	for _, sid := range sorted(runs) {
		if twice := len(runs[sid]) > 1; twice || strays[sid] != nil {
			a.Misplaced = append(a.Misplaced, Misplaced{sid, runs[sid], strays[sid], twice})
		}
	}
	return a
}

// hasLeft reports whether a node still lists a guest as its own that has been migrated or recovered since.
// A node that was fenced is online again before its LRM writes. If the guest does run there, that LRM
// lists it as a stray.
func (s Survey) hasLeft(sid ha.SID, node string) bool {
	entry, disarm := s.Manager.ServiceStatus[sid], s.Manager.Disarm
	moves := entry != nil && entry.Target != "" || disarm != nil && disarm.Mode == ha.DisarmIgnore
	return s.Home(sid) != node && (moves || s.silent(node))
}

func (f *Facts) survey() Survey {
	s := Survey{
		Now: f.Now, Quorate: f.Quorate, Online: map[string]bool{}, Manager: f.Manager, LRMs: f.LRMs,
		Home: func(sid ha.SID) string { return f.places[sid.Name()] },
	}
	for sid, resource := range f.resources.ByID {
		if resource.Service().State == ha.RequestStarted {
			s.Wanted = append(s.Wanted, sid)
		}
	}
	for node, m := range f.members {
		s.Online[node] = m.Online
	}
	return s
}

func waitingNodes(timed bool) func(*exam) {
	return func(x *exam) {
		if a := x.Alarms; a.Waiting != nil && a.Answer.Timed == timed {
			x.say("on %s %s", whatif.SomeOf(a.Waiting), a.Answer.Wait()).on(a.Waiting...)
		}
	}
}

func misplacedGuests(twice bool) func(*exam) {
	return func(x *exam) {
		for _, m := range x.Alarms.Misplaced {
			if m.Twice == twice {
				x.say("%s", m).on(m.Nodes...).about([]ha.SID{m.SID})
			}
		}
	}
}
