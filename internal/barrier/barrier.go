package barrier

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/pmxcfsio"
)

// Env is the node, with its copy of the files.
type Env interface {
	ha.Journal
	ReportStore
	Now() ha.Epoch
	Monotonic() ha.Epoch
	// Poll makes the daemon look again soon. No event tells of an answer.
	Poll()
	// NewWord returns a word that no daemon has had before.
	NewWord() string
	ClusterMembers() (pmxcfsio.Members, error)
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
	// SelfFenceTimeout is after how long a node without quorum, or whose LRM is silent, has been reset if its
	// watchdog was open. The Perl LRM waits as long after a reset, for its old lock.
	SelfFenceTimeout = ha.LockLifetime
	// aMoment is too short for a node that had left to come back and go on without this one.
	aMoment = 60
	// slack is added to the time for which corosync may hang: a full round of a daemon, twice.
	slack = 20
)

// Barrier is the roll call of one daemon. Only Doubt may be called by other goroutines.
type Barrier struct {
	env                Env
	node, daemon, boot string

	doubt atomic.Bool // quorum was lost, and the rest of the fields do not know yet
	last  view
	seen  ha.Epoch // when that was
	calm  ha.Epoch // since when it has not changed
	call  call
	met   map[string]ha.Epoch        // when each node was last seen online
	ended map[string]ha.Confirmation // the last confirmation after which each node was seen

	quorateSince ha.Epoch        // without a doubt
	down         map[string]bool // see [ha.Answer.Down]
	listed       bool            // see [Barrier.EnsureGuestLists]
	joinEnds     ha.Epoch        // see [Barrier.JoinedLately]
	relisted     map[string]bool // the nodes that have answered since the last join
	trusted      []string        // those that have not, and whose lists are intact
	silent       map[string]silence
	missed       []string // the nodes that the last answer had as lost or down
	rejoined     bool     // this node was away for more than a moment, and Listed has not held since
	crashed      bool     // it was reset with guests that the files still assign to it
	reports      exchange
	echo         string // of the last answer

	current  bool
	record   ha.Answer // of this node: Boot, Left and Fingerprint, and Current if it had the proof a moment ago
	saved    string    // the content of survivorFile; "": this process has not written it
	awaits   []string
	timed    bool
	waitEnds ha.Epoch // if it is timed
	logged   string
}

// New returns the roll call of a daemon that has just started. boot differs for each boot of the node.
func New(env Env, node, daemon, boot string) *Barrier {
	r := &Barrier{env: env, node: node, daemon: daemon, boot: boot, met: map[string]ha.Epoch{}}
	r.ended = map[string]ha.Confirmation{}
	r.silent = map[string]silence{}
	r.down = map[string]bool{}
	r.relisted = map[string]bool{}
	r.reports = exchange{env: env, node: node, daemon: daemon, boot: boot, table: reportTable{}, lists: map[string]seenList{}}
	r.Invalidate()
	return r
}

// Invalidate ends the proof. It is called whenever the node is found without quorum.
func (r *Barrier) Invalidate() { r.doubt.Store(true) }

// look returns the cluster, and whether this node has quorum. A daemon that has not looked for long may
// have missed a loss of it.
func (r *Barrier) look() (v view, quorate bool) {
	members, err := r.env.ClusterMembers()
	if err == nil && members.Quorate() {
		v.corosync, err = r.env.Corosync()
	}
	if err != nil || !members.Quorate() {
		r.Invalidate()
		return v, false
	}
	v.online, v.version = map[string]bool{r.node: true}, members.Version
	for node, m := range members.Nodes {
		v.online[node] = m.Online || node == r.node
	}
	now := r.env.Monotonic()
	// Nodes whose corosync votes without its pmxcfs can give quorum to a few, and later go on without them.
	few := v.version != r.last.version && !v.mayGoOn(v.isOnline)
	doubt := r.doubt.Swap(false) || now-r.seen > v.hang()+slack || few
	if doubt {
		err = r.recall(v)
	} else if v.joinedSince(r.last) {
		err = r.dropOutdatedRecord()
	}
	if err != nil {
		r.Invalidate()
		return v, false
	}
	if doubt || v.version != r.last.version {
		r.endConfirmations(v)
	}
	if doubt {
		r.quorateSince = now
	}
	if doubt || v.version != r.last.version {
		r.calm = now
		r.reports.next = now
	}
	if (doubt || v.joinedSince(r.last)) && !v.alike() {
		r.RestartBarrier()
		r.joinEnds = now + ha.LockLifetime
		r.listed = false
		r.trusted = nil
		clear(r.relisted)
		r.noteRollback(v)
	}
	r.last, r.seen = v, now
	for _, node := range v.nodes(v.isOnline) {
		r.met[node] = now
	}
	r.setLeft(slices.DeleteFunc(slices.Clone(r.record.Left), v.isOnline))
	r.noteDown(v)
	if now >= r.reports.next {
		r.reports.run(v)
	}
	if now < r.calm+arrivalTime {
		r.reports.next = min(r.reports.next, r.calm+arrivalTime)
	}
	return v, true
}

// RestartBarrier makes the answers so far count no more. The question is written when an answer is needed.
func (r *Barrier) RestartBarrier() { r.call = call{until: r.env.Monotonic() + SelfFenceTimeout} }

// heard returns the test whether a node is known to have the files up to the question: by its answer,
// or by so many writes. If its daemons do not run, it is enough that it has stayed online for longer
// than corosync and pmxcfs can be wrong about that.
//
// A node that has this one in Left is a survivor until the question has reached it. Its first write
// may have been under way before that.
func (r *Barrier) heard(v view, writes int) func(node string) bool {
	c := &r.call
	stayed := r.env.Monotonic()-max(c.asked, r.calm) > v.hang()+slack
	return func(node string) bool {
		switch {
		case node == r.node || stayed && v.online[node]:
			return true
		case c.shunned[node]:
			return c.writes[node] >= 2
		}
		return c.answered[node] != nil || c.writes[node] >= writes
	}
}

func (r *Barrier) expect(answered bool) bool {
	if !answered {
		r.env.Poll()
	}
	return answered
}

// EnsureCurrent reports whether this node has quorum, and no node can have gone on with newer files. Once that
// is proven, it holds until quorum is lost.
func (r *Barrier) EnsureCurrent() bool {
	v, quorate := r.look()
	if quorate && !r.current {
		r.current = r.expect(v.alike() || r.prove(v))
		r.tell()
	}
	return quorate && r.current
}

func (r *Barrier) prove(v view) bool {
	absent := v.nodes(v.isOffline)
	r.awaits = nil
	if v.mayGoOn(v.isOffline) {
		r.awaits = r.awaited(v, absent)
	}
	if !r.listen(v) {
		return false
	}
	heard := r.heard(v, 1)
	rest := func(node string) bool { return !heard(node) && !r.hasNothingNewer(v, node) }
	vouches := func(node string) bool { return r.call.answered[node] != nil && r.call.answered[node].Current }
	switch {
	case !v.mayGoOn(rest), len(v.nodes(vouches)) > 0, r.call.writes[r.node] >= 2:
	case len(r.awaits) == 0 && slices.Equal(v.nodes(rest), absent):
		r.setLeft(absent)
	default:
		r.probe()
		return false
	}
	r.awaits = nil
	return true
}

// tell logs when a wait for absent nodes begins, changes or ends.
func (r *Barrier) tell() {
	entry := ha.Entry{Level: ha.LevelWarning, Text: ha.Answer{Awaits: r.awaits, Timed: r.timed}.Wait()}
	switch {
	case entry.Text != "":
	case r.current && r.logged != "":
		entry = ha.Entry{Level: ha.LevelNotice, Text: platform.Text("no other node can have newer files, or run a {guest} by them") + r.confirmations()}
	default:
		return
	}
	if entry.Text != r.logged {
		r.env.Log(entry)
	}
	r.logged = entry.Text
	if r.current {
		r.logged = ""
	}
}

func (r *Barrier) confirmations() string {
	var b strings.Builder
	for _, node := range r.record.Left {
		if c, given := r.confirmed(node); given {
			fmt.Fprintf(&b, "; %s confirms that node '%s' is off", c.By, node)
		}
	}
	return b.String()
}

// Awaited returns the absent nodes for which only a person or a fence device can answer, as of the last
// call of Current.
func (r *Barrier) Awaited() []string {
	if r.timed {
		return nil
	}
	return r.awaits
}

// EnsureReplicated reports whether the nodes that may lack something of the files, as they were at the last call
// of Ask, cannot go on by themselves, or wait for this node. writer is known to have what matters.
//
// The first write of another node after the question may have been under way before it. The second is
// proof that the question has arrived.
func (r *Barrier) EnsureReplicated(writer string) bool {
	v, quorate := r.look()
	if r.last.corosync.Agreed() || r.last.online != nil && !r.last.mayGoOn(func(node string) bool { return node != r.node && node != writer }) {
		return true
	}
	if !quorate || !r.expect(r.listen(v)) {
		return false
	}
	if r.spread(v, writer) {
		return true
	}
	r.probe()
	return r.expect(false)
}

func (r *Barrier) spread(v view, writer string) bool {
	own, err := r.env.ReadLRMStatus(r.node)
	heard := r.heard(v, 2)
	rest := func(node string) bool { return node != writer && !heard(node) && !r.reachedByProbe(v, node) }
	free := func(node string) bool { // of the wait for this one
		return v.online[node] || !slices.Contains(own.Answer.Left, node) || r.hasReturned(own.Answer)
	}
	return !v.mayGoOn(rest) || err == nil && !slices.ContainsFunc(v.nodes(rest), free)
}

// JoinedLately reports whether a join may have replaced the files within the lifetime of a lock.
func (r *Barrier) JoinedLately() bool { return r.env.Monotonic() < r.joinEnds }
