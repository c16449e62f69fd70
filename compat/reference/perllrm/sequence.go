package perllrm

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"pveha/internal/ha"
	"pveha/internal/order"
)

// inSequence puts jobs that can be started into the start order of their guests, leaves out those that
// have to wait, and gives each stop its timeout.
func (l *LRM) inSequence(jobs []*job) []*job {
	if !l.cfg.native() {
		return jobs
	}
	jobs = l.withoutEarlyStops(jobs)
	l.sortAmong(jobs, 1, func(o Order) bool {
		s := l.services[o.SID]
		return o.State == ha.Started && s != nil && l.isDown(o.SID, s.Running)
	})
	l.sortAmong(jobs, -1, func(o Order) bool { return o.State == ha.RequestStop })
	for _, j := range jobs {
		if j.order.State == ha.RequestStop {
			l.timeStop(&j.order)
		}
	}
	return jobs
}

// sortAmong sorts some of the jobs by rank, ascending or descending. All others keep their places.
func (l *LRM) sortAmong(jobs []*job, direction int, chosen func(Order) bool) {
	var places []int
	var some []*job
	for i, j := range jobs {
		if chosen(j.order) {
			places, some = append(places, i), append(some, j)
		}
	}
	if len(some) < 2 {
		return
	}
	ranks := make(map[*job]int, len(some))
	for _, j := range some {
		if _, planned := l.turns.plan.Guest(j.order.SID); planned {
			ranks[j] = l.turns.plan.Rank(j.order.SID)
		} else {
			ranks[j] = l.env.Traits(j.order.SID).Startup.Rank()
		}
	}
	slices.SortStableFunc(some, func(a, b *job) int { return direction * cmp.Compare(ranks[a], ranks[b]) })
	for i, place := range places {
		jobs[place] = some[i]
	}
}

// withoutEarlyStops leaves out the stops of a node that goes down which have to wait for others of the
// node. None waits once the watchdog is running out.
func (l *LRM) withoutEarlyStops(jobs []*job) []*job {
	if l.shutdown == nil || l.shutdown.lockLost || len(l.turns.plan.SIDs()) == 0 {
		return jobs
	}
	var want []ha.SID
	for _, j := range jobs {
		if j.order.UID == "" && l.shutdown.stops[j.order.SID] == nil {
			want = append(want, j.order.SID)
		}
	}
	held := l.shutdown.held
	verdicts := l.shutdown.queue.Decide(l.turns.plan, order.Down, l.env.Monotonic(), want, func(sid ha.SID) ha.Stage {
		switch j := l.orders.queue[sid]; {
		case j == nil || j.order.UID != "" && !j.thenStop:
			return ""
		case held[sid].For != "":
			return ha.StageWaiting
		}
		return ha.StageStopping
	})
	maps.DeleteFunc(verdicts, func(_ ha.SID, v order.Verdict) bool { return v.For == "" })
	l.shutdown.held = verdicts
	return slices.DeleteFunc(jobs, func(j *job) bool { return verdicts[j.order.SID].For != "" })
}

// timeStop gives a stop without a timeout the "down" of its guest, if that has an order policy. In a shutdown
// of the cluster, a stop that has waited for a worker gets only the time that is left.
func (l *LRM) timeStop(o *Order) {
	if g, _ := l.turns.plan.Guest(o.SID); o.Timeout == "" && g.Ranked && g.Down != nil {
		o.Timeout = strconv.FormatInt(int64(max(*g.Down, 1)), 10) // "0" is a hard stop here, and not in Proxmox VE
	}
	if !l.cluster.Stopping() {
		return
	}
	now := l.stamp + l.env.Monotonic() - l.stampRead // by the clock of the master
	left := max(l.cluster.GentleUntil()-now, 0)
	seconds, err := strconv.ParseInt(o.Timeout, 10, 64)
	if err != nil {
		seconds = ha.DefaultStopTimeout
	}
	o.Timeout = strconv.FormatInt(min(seconds, int64(left)), 10)
	// A backup would end with the node anyway. A stop by force has the default timeout.
	o.Force = o.Force || o.Lock == "backup" && left >= ha.DefaultStopTimeout
}
