package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pveha/cfgparse/risks"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
)

// The checks of unplanned boots and near misses. Each is a warning at first, and then a note.

// unplannedBoots reports each boot. The acknowledgement of a boot includes the earlier ones of its node, because other nodes know
// only the last. A line for a whole node, as 0.21 writes it, does not show which boots it meant, and acknowledges none.
func unplannedBoots(x *checkRun) {
	for _, node := range x.Nodes {
		boots := x.bootsOf(node)
		for i, boot := range boots {
			if !x.isRecent(timeOf(boot)) {
				continue
			}
			found := x.addBoot(node, boot)
			x.addChoice(found, bootSubjects(node, boots[i:])...)
			if x.accepted.Accepts(x.check, node) {
				found.Text += "; the accepted risk for all boots of " + node + " applies only to releases before 0.22"
			}
		}
	}
}

// LastBoot returns the risk that acknowledges the unplanned boots of a node so far.
func (f *Facts) LastBoot(node string) (_ risks.Risk, found bool) {
	subjects := bootSubjects(node, f.bootsOf(node))
	if subjects == nil {
		return risks.Risk{}, false
	}
	return risks.Risk{Check: risks.UnplannedBoot, Subject: subjects[len(subjects)-1]}, true
}

func bootSubjects(node string, boots []ha.UnplannedBoot) (subjects []string) {
	for _, boot := range boots {
		subjects = append(subjects, risks.Boot(node, timeOf(boot)))
	}
	return subjects
}

func timeOf(boot ha.UnplannedBoot) time.Time { return time.Unix(int64(boot.Time), 0) }

func nearMisses(x *checkRun) { x.reportNearMisses(x.isRecent) }

func earlierIncidents(x *checkRun) {
	isEarlier := func(t time.Time) bool { return !x.isRecent(t) && x.Now.Sub(t) < resetlog.MentionFor }
	for _, node := range x.Nodes {
		for _, boot := range x.bootsOf(node) {
			if isEarlier(timeOf(boot)) {
				x.addBoot(node, boot)
			}
		}
	}
	x.reportNearMisses(isEarlier)
}

func (f *Facts) isRecent(t time.Time) bool { return f.Now.Sub(t) < resetlog.WarnFor }

func (x *checkRun) addBoot(node string, boot ha.UnplannedBoot) *Finding {
	cause := resetlog.CauseOf(node, boot, x.Contents[store.FenceStateFile])
	return x.addFinding("%s went down without a shutdown, and was back %s ago: %s", node, x.since(timeOf(boot)), cause).onNodes(node)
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
