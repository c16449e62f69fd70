package ceph

import (
	"fmt"
	"slices"
	"strings"
)

// placementGroups is the output of 'ceph pg dump pgs'. The OSDs send these figures to the manager
// every few seconds, and 'osd ok-to-stop' judges by them without looking at their age.
type placementGroups struct {
	Ready  *bool            `json:"pg_ready"`
	Groups []placementGroup `json:"pg_stats"`
}

type placementGroup struct {
	ID    string `json:"pgid"`
	State string `json:"state"` // such as "active+recovering+degraded"
	// Epoch is that of the OSD map at the time of the report. It is missing in the output of 'ceph pg dump pgs_brief'.
	Epoch  int   `json:"reported_epoch"`
	Acting []int `json:"acting"`
}

func (g placementGroup) is(state string) bool {
	return slices.Contains(strings.Split(g.State, "+"), state)
}

const stillCollecting = "Ceph's manager is still collecting the state of the placement groups"

// noOSD stands in the acting set of an erasure-coded group for a shard that no OSD has.
const noOSD = 1<<31 - 1

func (p *placementGroups) complete() bool {
	return p.Ready != nil
}

// outdated reports whether the group counts on an OSD that has gone down since its report,
// even if that OSD is up again.
func (g placementGroup) outdated(current *osdMap) bool {
	return slices.ContainsFunc(g.Acting, func(id int) bool {
		if id == noOSD {
			return false
		}
		return !current.isUp(id) || current.entry(id).UpFrom > g.Epoch
	})
}

// refusals returns a clause if the figures are too old for a verdict.
func (p *placementGroups) refusals(current *osdMap) []string {
	if !*p.Ready {
		return []string{stillCollecting}
	}
	outdated := filter(p.Groups, func(g placementGroup) bool { return g.outdated(current) })
	if len(outdated) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d of Ceph's %d placement groups have not reported since one of their OSDs went down or came up", len(outdated), len(p.Groups))}
}
