package barrier

import (
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// view is the cluster as a node with quorum sees it.
type view struct {
	online   map[string]bool // of all nodes
	version  int64           // counts the changes of online, even those that are undone at once
	corosync hacfg.Corosync
}

// nodes returns those for which is returns true, sorted.
func (v view) nodes(is func(node string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.online)), func(node string) bool { return !is(node) })
}

func (v view) isOnline(node string) bool  { return v.online[node] }
func (v view) isOffline(node string) bool { return !v.online[node] }

// split reports whether two parts of the cluster can have quorum at the same time.
func (v view) split() bool {
	setting, _ := v.corosync.Split()
	return setting != ""
}

// mayGoOn reports whether some nodes can have quorum without the others. A QDevice may vote for them.
func (v view) mayGoOn(part func(node string) bool) bool {
	votes, needed := v.corosync.Quorum(part, slices.Collect(maps.Keys(v.online)))
	return votes >= needed || votes > 0 && v.split()
}

// alike reports whether all copies of the files are the same without any proof: there is only one, or
// the store has a majority for each write.
func (v view) alike() bool { return len(v.online) <= 1 || v.corosync.Agreed() }

// joinedSince reports whether a node may have joined since an earlier view.
func (v view) joinedSince(earlier view) bool {
	left, came := false, false
	for node, online := range v.online {
		left, came = left || !online && earlier.online[node], came || online && !earlier.online[node]
	}
	changes := v.version - earlier.version
	return came || changes != 0 && (changes != 1 || !left)
}

// hang returns for how long corosync may hold writes, or show a node as online that is not.
func (v view) hang() ha.Epoch { return ha.Epoch(v.corosync.Hang(len(v.online)).Seconds()) }
