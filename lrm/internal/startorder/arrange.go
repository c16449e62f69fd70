package startorder

import (
	"cmp"
	"slices"
	"strconv"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Arrange puts orders that can begin into the start order of their guests, and gives each stop its timeout.
func (t *Sequencer) Arrange(due []action.Command) {
	t.sortAmong(due, 1, func(o action.Command) bool {
		s := t.round.Services[o.SID]
		return o.State == ha.Started && s != nil && t.isDown(o.SID, s.Running)
	})
	t.sortAmong(due, -1, func(o action.Command) bool { return o.State == ha.RequestStop })
	for i := range due {
		if due[i].State == ha.RequestStop {
			t.setStopTimeout(&due[i])
		}
	}
}

// sortAmong sorts some of the orders by rank, ascending or descending. All others keep their places.
func (t *Sequencer) sortAmong(due []action.Command, direction int, chosen func(action.Command) bool) {
	var places []int
	var some []action.Command
	for i, o := range due {
		if chosen(o) {
			places, some = append(places, i), append(some, o)
		}
	}
	if len(some) < 2 {
		return
	}
	ranks := make(map[ha.SID]int, len(some))
	for _, o := range some {
		if _, planned := t.plan.Guest(o.SID); planned {
			ranks[o.SID] = t.plan.Rank(o.SID)
		} else {
			ranks[o.SID] = t.env.Traits(o.SID).Startup.Rank()
		}
	}
	slices.SortStableFunc(some, func(a, b action.Command) int { return direction * cmp.Compare(ranks[a.SID], ranks[b.SID]) })
	for i, place := range places {
		due[place] = some[i]
	}
}

// setStopTimeout gives a stop without a timeout the "down" of its guest, if that has an order policy. In a shutdown
// of the cluster, a stop that has waited for a worker gets only the time that is left.
func (t *Sequencer) setStopTimeout(o *action.Command) {
	if g, _ := t.plan.Guest(o.SID); o.Timeout == "" && g.Ranked && g.Down != nil {
		o.Timeout = strconv.FormatInt(int64(max(*g.Down, 1)), 10) // "0" is a hard stop here, and not in Proxmox VE
	}
	if !t.round.Cluster.Stopping() {
		return
	}
	left := max(t.round.Cluster.GentleUntil()-t.round.MasterTime(), 0)
	seconds, err := strconv.ParseInt(o.Timeout, 10, 64)
	if err != nil {
		seconds = ha.DefaultStopTimeout
	}
	o.Timeout = strconv.FormatInt(min(seconds, int64(left)), 10)
	// A backup would end with the node anyway. A stop by force has the default timeout.
	o.Force = o.Force || o.Lock == "backup" && left >= ha.DefaultStopTimeout
}
