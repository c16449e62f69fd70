package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
)

// The checks of unplanned boots and near misses. Each is a warning at first, and then a note.

func unplannedBoots(x *checkRun) { x.reportBoots(x.isRecent) }

func nearMisses(x *checkRun) { x.reportNearMisses(x.isRecent) }

func earlierIncidents(x *checkRun) {
	isEarlier := func(t time.Time) bool { return !x.isRecent(t) && x.Now.Sub(t) < resetlog.MentionFor }
	x.reportBoots(isEarlier)
	x.reportNearMisses(isEarlier)
}

func (f *Facts) isRecent(t time.Time) bool { return f.Now.Sub(t) < resetlog.WarnFor }

func (x *checkRun) reportBoots(selects func(time.Time) bool) {
	for _, node := range x.Nodes {
		for _, boot := range x.bootsOf(node) {
			if t := time.Unix(int64(boot.Time), 0); selects(t) {
				x.addFinding("%s went down without a shutdown, and was back %s ago: %s", node, x.since(t), boot.Cause).onNodes(node)
			}
		}
	}
}

// bootsOf returns all unplanned boots of this node, which may be unable to publish them, and the last of any other.
func (f *Facts) bootsOf(node string) []ha.UnplannedBoot {
	var boots []ha.UnplannedBoot
	if node == f.Node {
		for _, boot := range f.incidents.LRM.UnplannedSince(time.Time{}) {
			boots = append(boots, boot.Summary())
		}
	}
	if published := f.LRM(node).UnplannedBoot; boots == nil && published.Time != 0 {
		boots = append(boots, published)
	}
	return boots
}

// reportNearMisses names the closest one, and counts the others.
func (x *checkRun) reportNearMisses(selects func(time.Time) bool) {
	misses := slices.DeleteFunc(x.incidents.NearMissesSince(time.Time{}), func(n gaps.NearMiss) bool { return !selects(n.Time) })
	if len(misses) == 0 {
		return
	}
	closest := slices.MaxFunc(misses, func(a, b gaps.NearMiss) int { return cmp.Compare(a.Update, b.Update) })
	found := x.addFinding("this node came close to a reset %s ago: %s", x.since(closest.Time), closest).onNodes(x.Node)
	if len(misses) > 1 {
		found.Text += fmt.Sprintf("; its daemons have recorded %d such gaps", len(misses))
	}
}

func (f *Facts) since(t time.Time) string { return span(max(0, f.age(ha.Epoch(t.Unix())))) }
