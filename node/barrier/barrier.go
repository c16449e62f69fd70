package barrier

import (
	"sync/atomic"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier/seal"
)

// Env gives access to the local node and its replica of the files.
type Env interface {
	ha.Journal
	ReportStore
	seal.Source
	Now() ha.Epoch
	Monotonic() ha.Instant
	// Poll schedules another round soon, because the arrival of an answer raises no event.
	Poll()
	// NewWord returns a nonce that no daemon has used before.
	NewWord() string
	ClusterMembers() (store.Members, error)
	// StoreStart returns when the local pmxcfs was started. The version of the membership begins anew with each start.
	StoreStart() (int64, error)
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
	// maxAnswerAge is for how long an answer counts as current without a further write of that LRM. One that runs
	// writes its status at least every 22 seconds.
	maxAnswerAge = 30
)

// Barrier holds one daemon's state of the protocol. It does the I/O, and leaves the decisions to its parts. Only
// Invalidate may be called from other goroutines.
type Barrier struct {
	env                Env
	node, daemon, boot string
	invalidated        atomic.Bool // quorum was lost, and the other fields do not reflect that yet

	members  membership
	request  request
	replica  replica
	survivor survivor
	absent   absentNodes
	lists    guestLists
	exchange exchange

	inherited progress                   // of the previous process, until the first view
	withdrawn map[string]ha.Confirmation // the last confirmation after which each node was seen
	done
}

// done remembers the I/O that need not be repeated.
type done struct {
	tookOver         bool       // the files of the previous process have been read
	progressSaved    ha.Instant // when this process has saved its progress; 0 if the file has none
	reviewed         ha.Instant // when the members were last asked about the absent nodes
	echo             string     // the digest of the requests for which reports were last exchanged
	savedFingerprint string     // the content of survivorFile, if this process has written it
	logged           string     // the last warning about a wait
}

// New returns the barrier of a daemon that has just started. boot identifies the node's current
// boot.
func New(env Env, node, daemon, boot string) *Barrier {
	b := &Barrier{
		env: env, node: node, daemon: daemon, boot: boot,
		members:   membership{lastOnline: map[string]ha.Instant{}},
		absent:    newAbsentNodes(),
		lists:     newGuestLists(),
		exchange:  exchange{env: env, node: node, daemon: daemon, boot: boot, reports: newReports()},
		withdrawn: map[string]ha.Confirmation{},
	}
	return b
}

// Invalidate withdraws all guarantees. It must be called whenever the node is found without quorum.
func (b *Barrier) Invalidate() { b.invalidated.Store(true) }

// hasView reports whether the latest view is from the current period of quorum.
func (b *Barrier) hasView() bool { return b.members.online != nil && !b.invalidated.Load() }

// refresh reads the membership, passes any change on to the parts, and reports whether this node has quorum and
// knows its members.
func (b *Barrier) refresh() bool {
	v, quorate := b.readView()
	if !quorate {
		b.Invalidate()
		b.withdrawProgress()
		return false
	}
	b.takeOver()
	lostQuorum := b.invalidated.Swap(false)
	if lostQuorum {
		b.withdrawProgress()
	}
	c := b.members.classify(v, lostQuorum)
	if c >= join && b.reloadSurvivor(v, c) != nil {
		b.Invalidate()
		return false
	}
	if c >= departure {
		b.withdrawConfirmations(v)
	}
	if c >= join && !v.alwaysConsistent() {
		b.RestartBarrier()
	}
	if c >= newQuorum {
		b.replica = replica{}
		b.absent.interrupt(b.members, &b.lists)
	}
	b.survivor.dropOnline(v)
	b.absent.advance(b.members.view, v, c)
	b.lists.advance(v, c)
	b.members.advance(v, c)
	b.endInterruption()
	b.continueProgress()
	b.saveProgress()
	if b.exchange.runIfDue(b.members, c) {
		b.recordContacts()
	}
	b.logMemberless()
	return b.pollUnless(!v.memberless)
}

// reloadSurvivor compares the record of the survivor with files that a join may have replaced. In a new period of
// quorum it takes the record from them.
func (b *Barrier) reloadSurvivor(v view, c change) error {
	if c == join && b.survivor.fingerprint == "" {
		return nil
	}
	f, err := b.readFiles(v)
	if err != nil {
		return err
	}
	if c == join {
		b.survivor.dropIfRewritten(f)
		return nil
	}
	b.exchange.loadOnce(v)
	in := b.inputsWith(f)
	in.view = v
	back := b.readOwnAbsence(v)
	b.survivor = back.restore(in)
	if !b.survivor.missedNothing {
		b.lists.noteLongAbsence(back.wasResetWithGuests(in))
	}
	return nil
}

func (b *Barrier) recordContacts() {
	b.absent.record(b.members, &b.exchange.reports, b.replica.current)
}

// RestartBarrier discards the answers received so far. The new request is written when a caller
// first needs an answer.
func (b *Barrier) RestartBarrier() { b.request = request{until: b.env.Monotonic() + SelfFenceTimeout} }

// JoinedRecently reports whether a join may have replaced the files within the lifetime of a lock.
func (b *Barrier) JoinedRecently() bool { return b.env.Monotonic() < b.members.joinEnds }

// IsDown reports whether a node is known to run no guest under its watchdog, because it has been without quorum since
// it was switched off, fenced or reset.
func (b *Barrier) IsDown(node string) bool { return b.absent.isDown(node) }
