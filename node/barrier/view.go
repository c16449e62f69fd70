package barrier

import (
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// view is the cluster as a node with quorum sees it.
type view struct {
	local    string
	now      ha.Instant      // when it was read, by the monotonic clock
	online   map[string]bool // of all nodes
	version  int64           // counts the changes of online, even those that are undone at once
	corosync hacfg.Corosync
	// memberless means that the list of members is incomplete, so that online says nothing about the other nodes. No
	// guarantee holds on such a view. See [pveha/internal/store.Members.IsIncomplete].
	memberless bool
}

// all returns the nodes of the cluster, sorted.
func (v view) all() []string { return slices.Sorted(maps.Keys(v.online)) }

// nodes returns those for which is returns true, sorted.
func (v view) nodes(is func(node string) bool) []string {
	return slices.DeleteFunc(v.all(), func(node string) bool { return !is(node) })
}

func (v view) isOnline(node string) bool  { return v.online[node] }
func (v view) isOffline(node string) bool { return !v.online[node] }

// allowsSplitBrain reports whether two parts of the cluster can have quorum at the same time.
func (v view) allowsSplitBrain() bool {
	setting, _ := v.corosync.Split()
	return setting != ""
}

// canHaveQuorum reports whether the selected nodes can have quorum without the others. It assumes
// that a QDevice votes for them.
func (v view) canHaveQuorum(part func(node string) bool) bool {
	votes, needed := v.corosync.Quorum(part, slices.Collect(maps.Keys(v.online)))
	if votes >= needed {
		return true
	}
	return votes > 0 && v.allowsSplitBrain()
}

// excludeQuorum reports whether every possible quorum includes one of the selected nodes.
func (v view) excludeQuorum(part func(node string) bool) bool {
	return !v.canHaveQuorum(func(node string) bool { return !part(node) })
}

// isMinority reports whether the members lack the votes that corosync.conf requires. They then have quorum by
// "pvecm expected", or by nodes whose corosync runs without pmxcfs. Other nodes may continue without them. A
// memberless view shows no votes at all.
func (v view) isMinority() bool { return v.memberless || !v.canHaveQuorum(v.isOnline) }

// lacksNodes reports whether the members have the votes for a quorum, and there are offline nodes to wait for.
func (v view) lacksNodes() bool {
	return !v.alwaysConsistent() && !v.isMinority() && len(v.nodes(v.isOffline)) > 0
}

// quorumAlternates reports whether both the online and the offline nodes can have quorum, but never at the same
// time. Only then does waiting with quorum show that the others have fenced themselves.
func (v view) quorumAlternates() bool {
	return !v.allowsSplitBrain() && v.canHaveQuorum(v.isOnline) && v.canHaveQuorum(v.isOffline)
}

// alwaysConsistent reports whether the barrier is unnecessary, because there is only one replica or
// the store commits each write to a majority.
func (v view) alwaysConsistent() bool { return len(v.online) <= 1 || v.corosync.Agreed() }

// joinedSince reports whether a node may have joined since an earlier view.
func (v view) joinedSince(earlier view) bool {
	left, came := false, false
	for node, online := range v.online {
		switch wasOnline := earlier.online[node]; {
		case wasOnline && !online:
			left = true
		case online && !wasOnline:
			came = true
		}
	}
	changes := v.version - earlier.version
	onlyDeparture := changes == 1 && left
	unexplainedChange := changes != 0 && !onlyDeparture
	return came || unexplainedChange
}

// maxStall returns a time that is longer than corosync may hold writes, or show a node as online that is not.
func (v view) maxStall() ha.Seconds {
	return ha.Seconds(v.corosync.Hang(len(v.online)).Seconds()) + slack
}

// all reports whether a condition holds for each of the nodes.
func all(nodes []string, holds func(node string) bool) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool { return !holds(node) })
}
