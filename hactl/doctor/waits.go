package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The checks of guests that are down although their services are started.

// Down is why such a guest waits, as its LRM says.
type Down struct {
	ha.Wait
	Seconds int64 // that it had waited when the LRM wrote this, by the clock of that node
}

// Long reports whether the LRM notifies of the wait.
func (d Down) Long() bool { return d.Seconds >= ha.LongWait }

// down returns the waits that are believed: a dead or silent LRM may have left its own behind.
func (s Survey) down() map[ha.SID]Down {
	if !s.Quorate || s.Manager.Cluster().GoingDown() {
		return nil
	}
	all := map[ha.SID]Down{}
	for node, lrm := range s.LRMs {
		if !s.Online[node] || s.silent(node) {
			continue
		}
		for sid := range lrm.Waits {
			entry := s.Manager.ServiceStatus[sid]
			if wait, waits := lrm.WaitOf(sid, entry); waits && entry.Node == node {
				all[sid] = Down{wait, max(0, int64(lrm.Timestamp-cmp.Or(wait.Since, lrm.Timestamp)))}
			}
		}
	}
	return all
}

func (s Survey) silent(node string) bool {
	return s.Now.Unix()-int64(s.LRMs[node].Timestamp) > MaxStatusAge
}

// DownGroup is the guests of a node that wait for the same.
type DownGroup struct {
	Down // of the one that has waited longest
	Node string
	SIDs []ha.SID
}

func (g DownGroup) String() string {
	if len(g.SIDs) == 1 {
		return fmt.Sprintf("%s is down on %s, and waits %s", g.SIDs[0], g.Node, g.Wait)
	}
	return fmt.Sprintf("%s are down on %s, and each waits %s", whatif.SomeOf(g.SIDs), g.Node, g.Wait)
}

// GroupDown sums up waits of the services in a status. The groups are sorted by their first guest.
func GroupDown(down map[ha.SID]Down, status *ha.ManagerStatus) (groups []DownGroup) {
	for _, sid := range sorted(down) {
		d, node := down[sid], status.ServiceStatus[sid].Node
		i := slices.IndexFunc(groups, func(g DownGroup) bool { return g.Node == node && g.For == d.For && g.What == d.What })
		if i < 0 {
			i, groups = len(groups), append(groups, DownGroup{Down: d, Node: node})
		}
		if groups[i].SIDs = append(groups[i].SIDs, sid); d.Seconds > groups[i].Seconds {
			groups[i].Down = d
		}
	}
	return groups
}

func waitingGuests(long bool) func(*exam) {
	return func(x *exam) {
		for _, g := range GroupDown(x.Alarms.Down, x.Manager) {
			if g.Long() == long {
				x.say("%s; the wait has lasted %s", g, span(g.Seconds)).on(g.Node).about(g.SIDs).do(g.Remedy(g.Node))
			}
		}
	}
}
