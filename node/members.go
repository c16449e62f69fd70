package node

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// membersAge is how long the membership is cached within a round. A stale value is harmless here, because the
// membership alone never confirms that a node is dead.
const membersAge = time.Second

// cachedMembers caches the membership, which a round needs several times.
type cachedMembers struct {
	mu      sync.Mutex
	known   bool
	at      time.Duration // by Boot, before the call
	members store.Members

	observed *history.View // the last one that was passed to the history
}

// forget makes the next call ask again.
func (v *cachedMembers) forget() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.known = false
}

// ClusterMembers returns the members of the cluster as of this round.
func (n *Node) ClusterMembers() (store.Members, error) {
	v := &n.members
	v.mu.Lock()
	defer v.mu.Unlock()
	now := n.clock.Boot()
	if v.known && now-v.at < membersAge {
		return v.members, nil
	}
	members, err := n.Files.Members(n.Context())
	n.observeMembers(v.at, members, err)
	v.known, v.at, v.members = err == nil, now, members
	return members, err
}

// Quorate reports whether the local node is in the quorate partition. If it is not, or that is unknown, the sync
// barrier is invalidated, because the other nodes may continue without this one.
func (n *Node) Quorate() bool {
	members, err := n.ClusterMembers()
	quorate := members.Quorate()
	if err != nil {
		quorate, err = n.Files.Quorate(n.Context())
	}
	if err != nil {
		n.resets.RecordFiles(false) // the quorum is unknown
		quorate = false
	} else {
		n.logQuorum(quorate)
	}
	if !quorate {
		n.Invalidate()
	}
	return quorate
}

// lastQuorum is the last answer about the quorum.
type lastQuorum struct {
	mu         sync.Mutex
	known, has bool
}

// update stores an answer and reports whether it has to be logged.
func (q *lastQuorum) update(has bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	news := q.known && q.has != has || !q.known && !has
	q.known, q.has = true, has
	return news
}

// logQuorum logs when quorum is lost, together with network links that may be the
// reason, and when it is back.
func (n *Node) logQuorum(has bool) {
	n.resets.RecordQuorum(has)
	if !n.quorum.update(has) {
		return
	}
	if has {
		n.Logf(ha.LevelNotice, "this node has quorum again")
		return
	}
	reason := ""
	for _, name := range slices.Sorted(maps.Keys(n.linksDown())) {
		reason += fmt.Sprintf(", network link '%s' is down", name)
	}
	n.Logf(ha.LevelWarning, "this node has no quorum%s", reason)
}

// Refresh begins a round, and reports whether the cluster file system answers. There is
// nothing else to refresh, as every call reads anew.
func (n *Node) Refresh() bool {
	n.begin()
	n.members.forget()
	err := n.Files.Answers(n.Context())
	n.resets.RecordFiles(err == nil)
	if err != nil {
		n.Logf(ha.LevelWarning, platform.Text("{cluster file system update|reading from etcd has} failed - %v"), err)
		return false
	}
	n.WatchMembers()
	return true
}
