package startorder

import (
	"cmp"
	"slices"
	"strconv"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Arrange sorts due commands by the start order of their guests, and sets the timeout of each stop.
func (t *Sequencer) Arrange(due []action.Command) {
	t.sortAmong(due, 1, func(cmd action.Command) bool {
		s := t.round.Services[cmd.SID]
		return cmd.State == ha.Started && s != nil && t.isDown(cmd.SID, s.Running)
	})
	t.sortAmong(due, -1, func(cmd action.Command) bool { return cmd.State == ha.RequestStop })
	for i := range due {
		if due[i].State == ha.RequestStop {
			t.setStopTimeout(&due[i])
		}
	}
}

// sortAmong sorts some of the commands by rank, ascending or descending. All others keep their places.
func (t *Sequencer) sortAmong(due []action.Command, direction int, chosen func(action.Command) bool) {
	var places []int
	var some []action.Command
	for i, cmd := range due {
		if chosen(cmd) {
			places, some = append(places, i), append(some, cmd)
		}
	}
	if len(some) < 2 {
		return
	}
	ranks := make(map[ha.SID]int, len(some))
	for _, cmd := range some {
		if _, planned := t.plan.Guest(cmd.SID); planned {
			ranks[cmd.SID] = t.plan.Rank(cmd.SID)
		} else {
			ranks[cmd.SID] = t.env.Traits(cmd.SID).Startup.Rank()
		}
	}
	slices.SortStableFunc(some, func(a, b action.Command) int { return direction * cmp.Compare(ranks[a.SID], ranks[b.SID]) })
	for i, place := range places {
		due[place] = some[i]
	}
}

// setStopTimeout gives a stop without a timeout the "down" value of its guest, if the guest has an order policy.
// During a cluster shutdown the timeout is capped at the time that remains.
func (t *Sequencer) setStopTimeout(cmd *action.Command) {
	if g, _ := t.plan.Guest(cmd.SID); cmd.Timeout == "" && g.Ranked && g.Down != nil {
		cmd.Timeout = strconv.FormatInt(int64(max(*g.Down, 1)), 10) // unlike in Proxmox VE, "0" would be a hard stop
	}
	if !t.round.Cluster.Stopping() {
		return
	}
	left := max(t.round.Cluster.GracefulUntil().Sub(t.round.MasterTime()), 0)
	seconds, err := strconv.ParseInt(cmd.Timeout, 10, 64)
	if err != nil {
		seconds = ha.DefaultStopTimeout
	}
	cmd.Timeout = strconv.FormatInt(min(seconds, int64(left)), 10)
	// A backup would end with the node anyway. A stop by force has the default timeout.
	cmd.Force = cmd.Force || cmd.Lock == "backup" && left >= ha.DefaultStopTimeout
}
