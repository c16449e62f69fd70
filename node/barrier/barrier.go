package barrier

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Env gives access to the local node and its replica of the files.
type Env interface {
	ha.Journal
	ReportStore
	Now() ha.Epoch
	Monotonic() ha.Epoch
	// Poll schedules another round soon, because the arrival of an answer raises no event.
	Poll()
	// NewWord returns a nonce that no daemon has used before.
	NewWord() string
	ClusterMembers() (store.Members, error)
	Corosync() (hacfg.Corosync, error)
	// Read returns nil for a file that does not exist.
	Read(name string) ([]byte, error)
	Write(name string, text []byte) error
	ReadManagerStatus() (*ha.ManagerStatus, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	AgentLockStamp(node string) (ha.Epoch, error)
}

// Times, in seconds.
const (
	// SelfFenceTimeout is the time after which a node with an open watchdog has been reset if it
	// lost quorum or its LRM hangs. After a reset, the Perl LRM waits equally long for its old
	// lock.
	SelfFenceTimeout = ha.LockLifetime
	// minRejoinTime is a lower bound for a departed node to restart and resume alone.
	minRejoinTime = 60
	// membersLag is how much later than the quorum pmxcfs may show the nodes that have brought it.
	membersLag = 3
	// slack is added to the time for which corosync may hang. It covers two full rounds of a
	// daemon.
	slack = 20
)

// Barrier holds one daemon's state of the protocol. Only Invalidate may be called from other
// goroutines.
type Barrier struct {
	env                Env
	node, daemon, boot string

	invalidated atomic.Bool // quorum was lost, and the other fields do not reflect that yet
	last        view
	refreshed   ha.Epoch // when that was
	stableSince ha.Epoch // when the membership last changed
	request     request
	lastOnline  map[string]ha.Epoch        // when each node was last seen online
	ended       map[string]ha.Confirmation // the last confirmation after which each node was seen

	contacts contacts
	reviewed ha.Epoch // see [Barrier.reviewAbsent]

	quorateSince ha.Epoch        // the start of the current uninterrupted period of quorum
	down         map[string]bool // see [ha.Answer.Down]
	listed       bool            // see [Barrier.EnsureGuestLists]
	joinEnds     ha.Epoch        // see [Barrier.JoinedLately]
	relisted     map[string]bool // the nodes that have answered since the last join
	trusted      []string        // the silent nodes whose guest lists are known to be intact
	silent       map[string]silence
	missed       []string // the nodes that our last answer named as lost or down
	rejoined     bool     // this node was away for long, and is still waiting for the guest lists
	crashed      bool     // it was reset with guests that the files still assign to it
	reports      exchange
	echo         string // the digest in our last answer

	current  bool
	record   ha.Answer // the part of our answer that outlives the process; see record.go
	saved    string    // the content of survivorFile; "": this process has not written it
	awaits   []string
	timed    bool
	waitEnds ha.Epoch // valid if timed is set
	logged   string
}

// New returns the barrier of a daemon that has just started. boot identifies the node's current
// boot.
func New(env Env, node, daemon, boot string) *Barrier {
	b := &Barrier{env: env, node: node, daemon: daemon, boot: boot, lastOnline: map[string]ha.Epoch{}}
	b.ended = map[string]ha.Confirmation{}
	b.silent = map[string]silence{}
	b.down = map[string]bool{}
	b.relisted = map[string]bool{}
	b.reports = exchange{env: env, node: node, daemon: daemon, boot: boot, table: reportTable{}, lists: map[string]seenList{}}
	b.Invalidate()
	return b
}

// Invalidate withdraws all guarantees. It must be called whenever the node is found without quorum.
func (b *Barrier) Invalidate() { b.invalidated.Store(true) }

// refresh reads the membership, updates the state for any change, and reports whether this node has
// quorum. A daemon that has not refreshed for a long time may have missed a loss of quorum, and so
// starts over.
func (b *Barrier) refresh() (v view, quorate bool) {
	members, err := b.env.ClusterMembers()
	if err == nil && members.Quorate() {
		v.corosync, err = b.env.Corosync()
	}
	if err != nil || !members.Quorate() {
		b.Invalidate()
		return v, false
	}
	b.observeMembers(members)
	v.online, v.version = map[string]bool{b.node: true}, members.Version
	for node, m := range members.Nodes {
		v.online[node] = m.Online || node == b.node
	}
	now := b.env.Monotonic()
	// A node whose corosync runs without its pmxcfs still votes. Such nodes can give quorum to a
	// minority, and later continue without it.
	minority := v.version != b.last.version && !v.canHaveQuorum(v.isOnline)
	startOver := b.invalidated.Swap(false) || now-b.refreshed > v.maxHang()+slack || minority
	if startOver {
		err = b.restoreRecord(v)
	} else if v.joinedSince(b.last) {
		err = b.dropOutdatedRecord()
	}
	if err != nil {
		b.Invalidate()
		return v, false
	}
	if startOver || v.version != b.last.version {
		b.endConfirmations(v)
	}
	if startOver {
		b.quorateSince = now
	}
	continuesSavedRecord := b.last.online == nil && !minority
	if startOver && !continuesSavedRecord {
		b.contacts.QuorateSince = now
		b.contacts.unsaved = true
	}
	if startOver || v.version != b.last.version {
		b.stableSince = now
		b.reports.next = now
	}
	filesMayBeReplaced := startOver || v.joinedSince(b.last)
	if filesMayBeReplaced && !v.alwaysConsistent() {
		b.RestartBarrier()
		b.joinEnds = now + ha.LockLifetime
		b.listed = false
		b.trusted = nil
		clear(b.relisted)
		b.noteRollback(v)
	}
	b.last, b.refreshed = v, now
	for _, node := range v.nodes(v.isOnline) {
		b.lastOnline[node] = now
	}
	b.setLeft(slices.DeleteFunc(slices.Clone(b.record.Left), v.isOnline))
	if now >= b.reports.next {
		b.reports.run(v)
	}
	if now < b.stableSince+arrivalTime {
		b.reports.next = min(b.reports.next, b.stableSince+arrivalTime)
	}
	b.updateEvidence(v)
	return v, true
}

// RestartBarrier discards the answers received so far. The new request is written when a caller
// first needs an answer.
func (b *Barrier) RestartBarrier() { b.request = request{until: b.env.Monotonic() + SelfFenceTimeout} }

// acknowledged returns a predicate that reports whether a node has the files up to the request.
// That is known from its answer, or from the given number of later writes. For a node whose daemons
// do not run, it is enough that it has stayed online for longer than corosync and pmxcfs can be
// wrong about a member.
//
// A node that has this one in [ha.Answer.Left] considers itself the last survivor until the request
// reaches it. Its first write may have been in flight by then, so it always takes two.
func (b *Barrier) acknowledged(v view, writes int) func(node string) bool {
	req := &b.request
	stayed := b.env.Monotonic()-max(req.sent, b.stableSince) > v.maxHang()+slack
	return func(node string) bool {
		switch {
		case node == b.node:
			return true
		case stayed && v.online[node]:
			return true
		case req.continuedAlone[node]:
			return req.writes[node] >= 2
		}
		return req.answered[node] != nil || req.writes[node] >= writes
	}
}

// pollUnless schedules another round if an answer is outstanding, and returns its argument.
func (b *Barrier) pollUnless(answered bool) bool {
	if !answered {
		b.env.Poll()
	}
	return answered
}

// EnsureCurrent reports whether this node has quorum and no other nodes can have continued with
// newer files. Once established, that holds until quorum is lost.
func (b *Barrier) EnsureCurrent() bool {
	v, quorate := b.refresh()
	if quorate && !b.current {
		b.current = b.pollUnless(v.alwaysConsistent() || b.establishCurrent(v))
		b.logWait()
	}
	if quorate && b.current {
		b.reviewAbsent(v)
	}
	return quorate && b.current
}

// establishCurrent collects answers and reports whether they show that the local replica is
// current. Newer files can only have been written by a quorum, so it is enough that the nodes that
// have not answered cannot form one. The word of a daemon that is itself current is enough too.
// Otherwise every online node must have answered, and the wait for the offline nodes must be over.
func (b *Barrier) establishCurrent(v view) bool {
	absent := v.nodes(v.isOffline)
	b.awaits = nil
	if v.canHaveQuorum(v.isOffline) {
		b.awaits = b.updateAbsentWait(v, absent)
	}
	if !b.collectAnswers(v) {
		return false
	}
	heard := b.acknowledged(v, 1)
	rest := func(node string) bool { return !heard(node) && !b.hasNothingNewer(v, node) }
	isCurrent := func(node string) bool { return b.request.answered[node] != nil && b.request.answered[node].Current }
	switch {
	case !v.canHaveQuorum(rest):
	case len(v.nodes(isCurrent)) > 0:
	case b.request.writes[b.node] >= 2: // the master on this node is current, see observeLocalMaster
	case len(b.awaits) == 0 && slices.Equal(v.nodes(rest), absent):
		b.setLeft(absent)
	default:
		b.probe()
		return false
	}
	b.awaits = nil
	return true
}

// logWait logs when a wait for absent nodes begins, changes or ends.
func (b *Barrier) logWait() {
	entry := ha.Entry{Level: ha.LevelWarning, Text: ha.Answer{Awaits: b.awaits, Timed: b.timed}.Wait()}
	switch {
	case entry.Text != "" && b.refreshed < b.stableSince+membersLag:
		return
	case entry.Text != "":
	case b.current && b.logged != "":
		entry = ha.Entry{Level: ha.LevelNotice, Text: "the local replica of the cluster files is up to date; resuming HA" + b.confirmations()}
	default:
		return
	}
	if entry.Text != b.logged {
		b.env.Log(entry)
	}
	b.logged = entry.Text
	if b.current {
		b.logged = ""
	}
}

func (b *Barrier) confirmations() string {
	var text strings.Builder
	for _, node := range b.record.Left {
		if c, given := b.confirmed(node); given {
			fmt.Fprintf(&text, "; %s confirms that node '%s' is off", c.By, node)
		}
	}
	return text.String()
}

// Awaited returns the absent nodes that the administrator or a fence device has to confirm as off,
// as of the last call of EnsureCurrent.
func (b *Barrier) Awaited() []string {
	if b.timed {
		return nil
	}
	return b.awaits
}

// EnsureReplicated reports whether every possible quorum has the files as they were at the last
// call of RestartBarrier. Nodes that would wait for this one before they continue need not have
// them. writer is the node that wrote the change in request, and so has it already.
//
// A node's first write after the request may have been in flight before it. Only the second shows
// that the request has arrived.
func (b *Barrier) EnsureReplicated(writer string) bool {
	v, quorate := b.refresh()
	if b.last.corosync.Agreed() || b.everyQuorumHasWrite(writer) {
		return true
	}
	if !quorate || !b.pollUnless(b.collectAnswers(v)) {
		return false
	}
	if b.isReplicated(v, writer) {
		return true
	}
	b.probe()
	return b.pollUnless(false)
}

// everyQuorumHasWrite reports whether no quorum is possible without this node or the writer.
func (b *Barrier) everyQuorumHasWrite(writer string) bool {
	hasWrite := func(node string) bool { return node == b.node || node == writer }
	return b.last.online != nil && b.last.excludeQuorum(hasWrite)
}

func (b *Barrier) isReplicated(v view, writer string) bool {
	own, err := b.env.ReadLRMStatus(b.node)
	heard := b.acknowledged(v, 2)
	rest := func(node string) bool { return node != writer && !heard(node) && !b.reachedByProbe(v, node) }
	free := func(node string) bool { // the node would not wait for this one
		return v.online[node] || !slices.Contains(own.Answer.Left, node) || b.hasReturned(own.Answer)
	}
	if !v.canHaveQuorum(rest) {
		return true
	}
	return err == nil && !slices.ContainsFunc(v.nodes(rest), free)
}

// JoinedLately reports whether a join may have replaced the files within the lifetime of a lock.
func (b *Barrier) JoinedLately() bool { return b.env.Monotonic() < b.joinEnds }
