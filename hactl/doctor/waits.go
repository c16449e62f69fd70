package doctor

import (
	"pveha/hactl/delay"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The checks of services that are to run and are delayed.

// delays returns the delay of each wanted service that has one.
func (s Survey) delays() map[ha.SID]delay.Delay {
	cluster := delay.Cluster{Now: ha.Epoch(s.Now.Unix()), Quorate: s.Quorate, Online: s.Online, Manager: s.Manager, LRMs: s.LRMs}
	all := map[ha.SID]delay.Delay{}
	for _, sid := range s.Wanted {
		if d, delayed := cluster.Of(sid, s.Home(sid)); delayed {
			all[sid] = d
		}
	}
	return all
}

func (s Survey) silent(node string) bool {
	return s.Now.Unix()-int64(s.LRMs[node].Timestamp) > MaxStatusAge
}

func waitingGuests(long bool) func(*exam) {
	return func(x *exam) {
		for _, g := range delay.Groups(x.Alarms.Delays, func(d delay.Delay) bool { return d.Down }) {
			if g.Long() == long {
				sayDelay(x, g, "down")
			}
		}
	}
}

func delayedServices(x *exam) {
	for _, g := range delay.Groups(x.Alarms.Delays, func(d delay.Delay) bool { return !d.Down && d.NeedsLine() }) {
		sayDelay(x, g, "delayed")
	}
}

func sayDelay(x *exam, g delay.Group, condition string) {
	is, waits := "is", "waits"
	if len(g.SIDs) > 1 {
		is, waits = "are", "each waits"
	}
	lasted := ""
	if g.Since != 0 {
		lasted = "; the wait has lasted " + span(g.Seconds)
	}
	x.say("%s %s %s on %s, and %s %s%s (%s)", whatif.SomeOf(g.SIDs), is, condition, g.Node, waits, g.Wait, lasted, g.Outlook(x.Now)).
		on(g.Node).about(g.SIDs).do(g.Remedy(g.Node))
}
