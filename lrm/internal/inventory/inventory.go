// Package inventory tracks which managed guests are on this node, and detects duplicates on other nodes.
//
// The location of a guest's configuration normally says where the guest runs. That can be wrong: pmxcfs can roll
// back the move of a configuration, and the administrator can start a systemd unit on any node. As a second
// safeguard, each LRM publishes the guests that it actually has ([ha.LRMStatus.Guests]), and follows two rules:
//
//   - It does not start a guest that another node lists ([Inventory.Admit]).
//   - A stray, which is a guest that runs without its configuration, gets the configuration back if it is the only
//     copy, and is killed otherwise ([Inventory.ResolveConflicts]). [safety.JudgeCopy] makes that decision.
//
// [Migrations] records the migrations of this node, so that the remains of an interrupted one can be recognized.
package inventory

import (
	"fmt"
	"maps"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/safety"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Env is the part of lrm.Env that the inventory needs.
type Env interface {
	Monotonic() ha.Instant
	EnsureCurrent() bool
	RestartBarrier()
	EnsureGuestLists() bool
	ExplainNotCurrent() ha.Wait
	ExplainNotListed() ha.Wait
	CollectReplies() ha.Replies
	CollectClaims() ([]ha.Claim, error)
	ListIsVoid(node string, status *ha.LRMStatus) bool
	ReportGuests(guests map[ha.SID]bool)
	IsDown(node string) bool
	Online() (map[string]bool, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	GuestAlive(sid ha.SID) (alive, known bool)
	GuestOwner(sid ha.SID) (string, error)
	GuestLock(sid ha.SID, owner string) (string, error)
	RunState(sid ha.SID) string
	Reclaim(sid ha.SID, from string) error
	Kill(sid ha.SID) error
	Alert(subject, text string)
	AlertFencing(subject, text string)
}

// Inventory lists the local guests, holds back commands that could run a guest twice, and handles strays.
type Inventory struct {
	env        Env
	round      *view.Round
	queue      *queue.Queue
	migrations *Migrations
	record     history.Sink

	guests    map[ha.SID]ha.Presence // the published list
	owners    map[ha.SID]string      // the node with the configuration, if it is another one
	origins   map[ha.SID]origin      // for each guest that has a process
	conflicts map[ha.SID]conflict
	statuses  map[string]seenStatus // of the other LRMs

	mayHaveWrites bool // see [Inventory.IsVacant]

	// For the guests that a rollback takes out of HA, see unmanaged.go.
	lastManaged      lastManaged
	listedUntil      map[ha.SID]ha.Instant // of the reclaimed guests
	watchOthersUntil ha.Instant
	others           otherLists // as read in the last scan

	exclusive map[ha.SID]bool // see exclusive.go
	protected bool            // the watchdog is open

	announced map[ha.SID]conflict // the conflicts that were published before the last barrier
	evidence  map[ha.SID]*safety.Evidence
	starts    map[ha.SID]pendingStart // starts for which the lists were read
	logged    map[ha.SID]string       // the last message about a stray or a delayed start
	holders   map[ha.SID]ha.Wait      // why starts are waiting for another node
}

// pendingStart identifies a start command, and records when the guest lists were first read for it.
type pendingStart struct {
	uid   string
	since ha.Instant
}

// New returns an inventory that has not scanned the node yet.
func New(env Env, round *view.Round, queue *queue.Queue, migrations *Migrations, record history.Sink) *Inventory {
	inv := &Inventory{
		env: env, round: round, queue: queue, migrations: migrations, guests: map[ha.SID]ha.Presence{}, statuses: map[string]seenStatus{},
		exclusive: map[ha.SID]bool{}, listedUntil: map[ha.SID]ha.Instant{},
		record: record, evidence: map[ha.SID]*safety.Evidence{}, starts: map[ha.SID]pendingStart{}, logged: map[ha.SID]string{}, holders: map[ha.SID]ha.Wait{},
	}
	migrations.queue = queue
	round.OnRead(inv.dropExclusive)
	return inv
}

// Guests returns the list that the status publishes. The caller must not change it.
func (inv *Inventory) Guests() map[ha.SID]ha.Presence { return inv.guests }

// HasStrays reports whether a guest has been published as running here without its configuration.
func (inv *Inventory) HasStrays() bool {
	for _, d := range inv.announced {
		if d.kind == strayGuest {
			return true
		}
	}
	return false
}

// HasConflicts reports whether any process waits for a verdict.
func (inv *Inventory) HasConflicts() bool { return len(inv.announced) > 0 }

// awaitHolder returns the wait of a start for another node that may have the guest. It logs a new reason.
func (inv *Inventory) awaitHolder(sid ha.SID, holder string, listings []safety.Listing) ha.Wait {
	wait := waitForHolder(holder, listings)
	inv.holders[sid] = wait
	if _, hasProcess := inv.origins[sid]; hasProcess { // the command is only a check
		delete(inv.logged, sid)
	} else {
		inv.reportHold(sid, wait)
	}
	return wait
}

// waitForHolder describes how the wait for a node will end. The guest list of an offline node expires, because that
// node fences itself. Its report of an unprotected guest does not expire. An online node has to withdraw its entry.
func waitForHolder(holder string, listings []safety.Listing) ha.Wait {
	wait := ha.WaitNode.UntilEvent(holder)
	for _, l := range listings {
		switch {
		case l.Node != holder || l.Online:
		case l.Unprotected:
			return ha.WaitNode.UntilAdminActs(holder)
		case !l.Claimed && !l.Silent:
			wait = ha.WaitNode.Until(l.Seen+ha.LockLifetime+1, holder)
		}
	}
	return wait
}

func (inv *Inventory) markLogged(sid ha.SID, text string) bool {
	last := inv.logged[sid]
	inv.logged[sid] = text
	return last != text
}

// forgetFinished drops the state of finished starts and resolved conflicts.
func (inv *Inventory) forgetFinished() {
	services := inv.round.Manager.ServiceStatus
	maps.DeleteFunc(inv.holders, func(sid ha.SID, _ ha.Wait) bool {
		s := services[sid]
		return s == nil || s.State != ha.Started || s.Node != inv.round.Node
	})
	maps.DeleteFunc(inv.listedUntil, func(sid ha.SID, _ ha.Instant) bool { return !inv.wasJustReclaimed(sid) })
	maps.DeleteFunc(inv.starts, func(sid ha.SID, _ pendingStart) bool { return services[sid] == nil })
	maps.DeleteFunc(inv.logged, func(sid ha.SID, _ string) bool {
		_, inConflict := inv.conflicts[sid]
		return !inConflict && !inv.holders[sid].Holds()
	})
}

// reportHold logs once why a start is held back, and notifies the administrator if the wait does not end
// by itself.
func (inv *Inventory) reportHold(sid ha.SID, wait ha.Wait) {
	holder := wait.What
	text := platform.Sprintf("service '%s' is not started while node '%s' says that its {guest} may be there", sid, holder)
	if wait.Admin {
		text = platform.Sprintf("service '%s' is not started: node '%s' is lost, and has reported that the {guest} runs there without a watchdog. "+
			"Bring the node back, or switch it off and run '%s'", sid, holder, ha.ConfirmCommand(holder))
	}
	if !inv.markLogged(sid, text) {
		return
	}
	inv.round.Logf(ha.LevelWarning, sid, "%s", text)
	if wait.Admin {
		inv.env.AlertFencing(fmt.Sprintf("HA needs the administrator: %s may still run on lost node '%s'", sid, holder), text+".")
	}
}
