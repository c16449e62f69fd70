package barrier_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/node/barrier/seal"
)

// The sections "quorum" of corosync.conf.
const (
	plain   = ""
	qdevice = "device {\nmodel: net\nvotes: 1\nnet {\nalgorithm: ffsplit\n}\n}\n"
	twoNode = "two_node: 1\n"
)

// cluster has a copy of the files on each node. A write reaches the members of its sender, unless the
// sender is mute, as facts about pmxcfs have it. Which copy wins a join is up to the test.
type cluster struct {
	t        *testing.T
	now      ha.Instant
	words    int
	corosync hacfg.Corosync
	nodes    []*node
	manager  ha.ManagerStatus
}

// node is a machine with its LRM.
type node struct {
	*barrier.Barrier
	c       *cluster
	name    string
	boots   int
	files   map[string][]byte
	members []*node // nil: it has no quorum
	version int64
	started int64 // of its pmxcfs
	noVote  bool  // it has lost the vote of the QDevice, which changes neither the members nor their version
	blind   bool  // its pmxcfs lists every node as offline
	mute    bool  // its writes succeed, and reach no other node
	idle    bool  // its LRM does not run
	legacy  bool  // its LRM answers as release 0.20 does
	locked  bool  // its LRM holds the agent lock, and so publishes its timeouts
	log     []string

	values      map[string]map[string][]byte // its status store, by owner and key
	ring        int                          // the ring ID that its corosync has stored
	disk        map[string][]byte
	unprotected []ha.SID
	guests      map[ha.SID]ha.Presence
}

// newCluster returns nodes n1, n2 ... that have just booted together.
func newCluster(t *testing.T, size int, quorum string) (*cluster, []*node) {
	c := &cluster{t: t, now: 1000}
	var list strings.Builder
	for id := 1; id <= size; id++ {
		n := &node{c: c, name: fmt.Sprint("n", id), files: map[string][]byte{}, disk: map[string][]byte{}}
		fmt.Fprintf(&list, "node {\nname: %s\nnodeid: %d\nquorum_votes: 1\n}\n", n.name, id)
		c.nodes = append(c.nodes, n)
		n.boot()
	}
	c.corosync = hacfg.ParseCorosync([]byte("nodelist {\n" + list.String() + "}\nquorum {\n" + quorum + "}\n"))
	c.form(c.nodes...)
	return c, c.nodes
}

// running returns a cluster in which all nodes have passed the barrier.
func running(t *testing.T, size int, quorum string) (*cluster, []*node) {
	c, nodes := newCluster(t, size, quorum)
	c.run(3)
	for _, n := range nodes {
		require.True(t, n.EnsureCurrent())
	}
	return c, nodes
}

// form gives quorum to these nodes alone. The files of the first win.
func (c *cluster) form(members ...*node) {
	for _, n := range c.nodes {
		if n.members != nil || slices.Contains(members, n) {
			n.version++
		}
		n.members = nil
		if slices.Contains(members, n) {
			n.members, n.files = members, maps.Clone(members[0].files)
			n.ring++
			n.sendValues()
		}
	}
}

// powerCut boots all nodes, and leaves them without quorum.
func (c *cluster) powerCut() {
	c.form()
	for _, n := range c.nodes {
		n.boot()
	}
}

func (n *node) boot() {
	n.boots++
	n.values = map[string]map[string][]byte{n.name: {}}
	n.unprotected = nil
	n.guests = map[ha.SID]ha.Presence{}
	n.restart()
}

func (n *node) restart() { n.Barrier = barrier.New(n, n.name, "lrm", fmt.Sprint("boot", n.boots)) }

// run lets each LRM answer once a second, and write if it has news.
func (c *cluster) run(seconds ha.Seconds) {
	for end := c.now.Add(seconds); c.now < end; c.now++ {
		for _, n := range c.nodes {
			if n.idle {
				continue
			}
			n.WatchMembers()
			answer, known := n.PrepareAnswer()
			if n.legacy {
				answer.Contacts = nil
				answer.Protocol = 0
			}
			answer.Report = n.ReportUnprotected(n.unprotected)
			if last, _ := n.ReadLRMStatus(n.name); known && (!last.Answer.Equal(answer) || c.now.Sub(ha.Instant(last.Timestamp)) >= 5) {
				n.publish(n.status(answer))
			}
		}
	}
}

func (n *node) status(answer ha.Answer) ha.LRMStatus {
	status := ha.LRMStatus{Version: "0.20.0", Answer: answer, Guests: n.guests}
	if n.locked {
		status.Boot = n.host().Boot
		status.Watchdog = ha.DefaultTimeouts
		status.Promise = ha.LegacyTimeoutKey(status.Watchdog)
	}
	return status
}

// publish writes the status of the LRM. Without an answer and guests it is that of the Perl stack.
func (n *node) publish(status ha.LRMStatus) {
	status.Timestamp = ha.Epoch(n.c.now)
	require.NoError(n.c.t, n.Write(store.LRMStatusFile(n.name), status.Encode()))
}

func (n *node) Log(e ha.Entry)                          { n.log = append(n.log, e.Text) }
func (n *node) Now() ha.Epoch                           { return ha.Epoch(n.c.now) }
func (n *node) Monotonic() ha.Instant                   { return n.c.now }
func (n *node) StoreStart() (int64, error)              { return n.started, nil }
func (n *node) Poll()                                   {}
func (n *node) Corosync() (hacfg.Corosync, error)       { return n.c.corosync, nil }
func (n *node) Read(name string) ([]byte, error)        { return n.files[name], nil }
func (n *node) AgentLockStamp(string) (ha.Epoch, error) { return 0, nil }

func (n *node) ReadManagerStatus() (*ha.ManagerStatus, error) {
	return &n.c.manager, nil
}

func (n *node) NewWord() string {
	n.c.words++
	return fmt.Sprint("word", n.c.words)
}

func (n *node) ClusterMembers() (store.Members, error) {
	m := store.Members{Node: n.name, Version: n.version, Cluster: &store.Cluster{Quorate: n.members != nil && !n.noVote}, Nodes: map[string]store.Member{}}
	for _, other := range n.c.nodes {
		m.Nodes[other.name] = store.Member{Online: slices.Contains(n.members, other) && !n.blind}
	}
	return m, nil
}

func (n *node) Write(name string, text []byte) error {
	if n.members == nil {
		return store.ErrNoQuorum
	}
	for _, other := range n.members {
		if other == n || !n.mute {
			other.files[name] = text
		}
	}
	return nil
}

func (n *node) ReadLRMStatus(of string) (*ha.LRMStatus, error) {
	if text := n.files[store.LRMStatusFile(of)]; text != nil {
		return ha.ParseLRMStatus(of, text)
	}
	return &ha.LRMStatus{}, nil
}

// sendValues is cfs_kvstore_sync in status.c of pmxcfs: a node sends only its own values, and the receivers
// keep them until they restart.
func (n *node) sendValues() {
	for _, other := range n.members {
		if other != n && !n.mute && len(n.values[n.name]) > 0 {
			other.values[n.name] = maps.Clone(n.values[n.name])
		}
	}
}

func (n *node) SetValue(key string, value []byte) error {
	if len(value) >= 32<<10 {
		return syscall.EFBIG
	}
	n.values[n.name][key] = value
	n.sendValues()
	return nil
}

func (n *node) ReadValue(owner, key string) ([]byte, error) { return n.values[owner][key], nil }
func (n *node) LoadLocal(name string) ([]byte, error)       { return n.disk[name], nil }
func (n *node) SaveLocal(name string, text []byte)          { n.disk[name] = text }

func (n *node) WriteLocal(name string, text []byte) error {
	n.SaveLocal(name, text)
	return nil
}

func (n *node) TakeLocal(name string) ([]byte, error) {
	defer delete(n.disk, name)
	return n.disk[name], nil
}

func (n *node) host() seal.Host {
	return seal.Host{Boot: fmt.Sprint("boot", n.boots), Now: n.c.now, Ring: fmt.Sprint("ring", n.ring)}
}

// shutDown ends the LRM, and seals its record.
func (n *node) shutDown() {
	n.StopWatching()
	_, err := seal.Close(n, n.host())
	require.NoError(n.c.t, err)
	n.idle = true
}

// powerOn boots a node with all its services.
func (n *node) powerOn() {
	n.boot()
	_, _ = seal.Open(n, n.host()) // the file may be damaged
	n.idle = false
}
