package invariants

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

// checkAge is how old the result of a worker's check may be when it acts. A fault that begins or ends later can make
// the action useless, which no check can prevent.
const checkAge = 10 * time.Second

// evacuationLine has the target, the impaired service and its node.
var evacuationLine = regexp.MustCompile(`^evacuating service '\S+' to node '(\S+)' - for (\S+) on node '(\S+)', `)

// reportLifetime is for how long after its end a fault may still be in the status of an LRM that has stalled.
const reportLifetime = 90 * time.Second

// evacuations is the state for checking [Evacuates].
type evacuations struct {
	a     *Audit
	count int // since the beginning
	// moves counts the evacuations of each guest since limit was set. It is nil if there is no limit.
	moves map[ha.SID]int
	limit int
}

func (w *evacuations) allow(limit int) {
	w.moves = map[ha.SID]int{}
	w.limit = limit
}

// logged is called with each line that a CRM logs.
func (w *evacuations) logged(master *cluster.Node, e ha.Entry) {
	match := evacuationLine.FindStringSubmatch(e.Text)
	if match == nil {
		return
	}
	c := master.Cluster
	impaired, from := ha.SID(match[2]), c.ByName[match[3]]
	w.count++
	optedIn := w.a.policies.allowed(hacfg.HealthPolicy, impaired, func(p *hacfg.Policy) bool { return p.MoveAfter != nil })
	faultEnds := max(from.Partial.Link.Ends, from.Partial.DiskTest.Ends)
	switch {
	case !optedIn:
		w.a.violated(Evacuates, "%s is evacuated without a policy", impaired)
	case faultEnds == 0, c.Loop.Now()-faultEnds > reportLifetime && c.Loop.Now()-w.a.of(master).trouble.end > reportLifetime:
		w.a.violated(Evacuates, "%s is evacuated from %s, which has no fault", impaired, from.Name)
	case w.moves != nil:
		w.moves[e.SID]++
		if w.moves[e.SID] > w.limit {
			w.a.violated(Evacuates, "%s is evacuated more than %d times", e.SID, w.limit)
		}
	}
}

// requireEmpty checks that no started guest runs on a node.
func (w *evacuations) requireEmpty(n *cluster.Node) {
	for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
		if w.a.was(sid, ha.Started) {
			w.a.violated(Evacuates, "%s still runs on %s", sid, n.Name)
		}
	}
}

// hasLasted reports whether an outage is in progress, and a worker has had time to find that out.
func (a *Audit) hasLasted(o cluster.Outage) bool {
	now := a.c.Loop.Now()
	return o.Lasts(now) && now-o.Began > checkAge
}

// KillsToMove checks [NoHarm] just before a worker kills a guest because of its storage.
func (a *Audit) KillsToMove(n *cluster.Node, sid ha.SID) {
	if n.Disks.HangsUntil == 0 || a.c.Loop.Now()-n.Disks.HangsUntil > checkAge {
		a.violated(NoHarm, "%s is killed on %s, where its disk works", sid, n.Name)
	}
	a.StopsToHandOver(n, sid)
}

// StopsToHandOver checks [NoHarm] just before a worker stops a guest that it will hand over itself.
func (a *Audit) StopsToHandOver(n *cluster.Node, sid ha.SID) {
	if a.hasLasted(n.Partial.Mount) {
		a.violated(NoHarm, "%s is stopped on %s, where its stop cannot be verified", sid, n.Name)
	}
}

// StopsToMigrate checks [NoHarm] just before a worker has the API stop a guest and move it.
func (a *Audit) StopsToMigrate(n, to *cluster.Node, sid ha.SID) {
	if a.hasLasted(n.Partial.SSH) || a.hasLasted(to.Partial.SSH) {
		a.violated(NoHarm, "%s is stopped on %s, which cannot reach %s by ssh", sid, n.Name, to.Name)
	}
	if a.hasLasted(n.Partial.Mount) {
		a.violated(NoHarm, "%s is stopped on %s, where its stop cannot be verified", sid, n.Name)
	}
}
