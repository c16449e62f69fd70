package storm

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// Evacuates is the invariant of the option move-after.
const Evacuates = "I25 a guest leaves a node that has lost its link or storage, but not without cause and not endlessly"

// evacuationLine has the target, the impaired service and its node.
var evacuationLine = regexp.MustCompile(`^evacuating service '\S+' to node '(\S+)' - for (\S+) on node '(\S+)', `)

// reportLifetime is for how long after its end a fault may still be in the status of an LRM that has stalled.
const reportLifetime = 90 * time.Second

// evacuations is the state for checking [Evacuates].
type evacuations struct {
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
func (w *evacuations) logged(master *node, e ha.Entry) {
	match := evacuationLine.FindStringSubmatch(e.Text)
	if match == nil {
		return
	}
	c := master.c
	impaired, from := ha.SID(match[2]), c.byName[match[3]]
	w.count++
	optedIn := c.audit.policies.allowed(hacfg.HealthPolicy, impaired, func(p *hacfg.Policy) bool { return p.MoveAfter != nil })
	faultEnds := max(from.linkOutage.ends, from.storageOutage.ends)
	switch {
	case !optedIn:
		c.audit.violated(Evacuates, "%s is evacuated without a policy", impaired)
	case faultEnds == 0, c.loop.Now()-faultEnds > reportLifetime && c.loop.Now()-master.vitals.trouble.end > reportLifetime:
		c.audit.violated(Evacuates, "%s is evacuated from %s, which has no fault", impaired, from.name)
	case w.moves != nil:
		w.moves[e.SID]++
		if w.moves[e.SID] > w.limit {
			c.audit.violated(Evacuates, "%s is evacuated more than %d times", e.SID, w.limit)
		}
	}
}

// requireEmpty checks that no started guest runs on a node.
func (*evacuations) requireEmpty(n *node) {
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		if n.c.audit.was(sid, ha.Started) {
			n.c.audit.violated(Evacuates, "%s still runs on %s", sid, n.name)
		}
	}
}
