package lrm

import (
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/health"
)

// Env is the environment of the LRM, except for the guests.
type Env interface {
	ha.Clock
	ha.Journal
	ha.Membership
	StatusStore
	Resources
	policy.Source
	AgentLock
	WatchdogOpener
	ShutdownPending
	Workers
	SyncBarrier
	GuestReports
	Guests
	Strays
	HealthProber
	HealthReports
}

// StatusStore holds the status files.
type StatusStore interface {
	// ReadManagerStatus returns the status of the master, or an empty one if none was
	// written yet. Neither the caller nor the store may change it afterwards.
	ReadManagerStatus() (*ha.ManagerStatus, error)
	// WriteLRMStatus replaces the status of the local LRM.
	WriteLRMStatus(s *ha.LRMStatus) error
	// ReadLRMStatus returns the status of any node's LRM, or an empty one if none was
	// written yet.
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
}

// Resources is the configuration of the services.
type Resources interface {
	// Services returns every configured service whose guest exists, and the digest of the
	// configuration. The caller must not change the map.
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
}

// AgentLock is the cluster-wide lock of the local node. A master that obtains it considers the node fenced.
type AgentLock interface {
	// TakeAgentLock takes the lock of the local node, or refreshes it.
	TakeAgentLock() bool
	// TakeOverAgentLock takes the lock from another node: from a master that has fenced
	// this node and does not need the lock any more.
	TakeOverAgentLock() bool
	// ReleaseAgentLock gives the lock back if this node holds it. In maintenance, an LRM
	// without work calls it in every round.
	ReleaseAgentLock() bool
	// PerlNodeMayBeAbsent reports whether a node that may run a Perl CRM is offline, and
	// therefore misses the refreshes of the lock.
	PerlNodeMayBeAbsent() (bool, error)
}

// WatchdogOpener opens a client of the watchdog multiplexer.
type WatchdogOpener interface {
	OpenWatchdog() (ha.Watchdog, error)
}

// ShutdownPending reports whether the node is shutting down.
type ShutdownPending interface {
	// NodeShutdown reports whether the node goes down, and whether that is for a reboot.
	NodeShutdown() (shutdown, reboot bool, err error)
	// ShutdownPolicy returns the configured policy for the services of a node that goes
	// down.
	ShutdownPolicy() (ha.ShutdownPolicy, error)
}

// Workers execute commands outside of the daemon.
type Workers interface {
	// MaxWorkers returns how many commands may run at once. With zero, each runs within the
	// round.
	MaxWorkers() (int, error)
	// StartWorker starts a command, which continues even if the daemon dies.
	StartWorker(cmd action.Command) error
	// ReapWorkers returns the results of commands that ended since the last call. The end
	// of a command wakes the daemon.
	ReapWorkers() []action.Finished
}

// Guests reports which guests run on the local node.
type Guests interface {
	// GuestAlive reports whether the guest runs on this node, and whether that is known. It
	// is called for every running service in every round, so it must not block. While it
	// returns (true, true), the LRM does not check the guest: the environment must notice
	// when it dies, and wake the daemon. If it is not known, a worker checks the guest
	// every ten seconds, as in the Perl stack.
	GuestAlive(sid ha.SID) (alive, known bool)
	// Processes returns the guests that may have a process on this node, managed or not. It must not
	// block. The caller may change the list.
	Processes() ([]ha.SID, error)
}

// SyncBarrier establishes what the replicas of the other nodes contain, see package node/barrier. No method
// waits for other nodes. While an answer is missing, the environment wakes the daemon to try again.
type SyncBarrier interface {
	// PrepareAnswer returns the answer to the current barrier requests that this LRM must publish in its status. It
	// returns false if the answer cannot be determined.
	PrepareAnswer() (ha.Answer, bool)
	// StopWatching saves the record of contacts for the next LRM. It is the last call before the exit.
	StopWatching()
	// RestartBarrier starts a new barrier, so that earlier answers no longer count.
	RestartBarrier()
	// EnsureReplicated advances the barrier, and reports whether every possible quorum has the manager status as of
	// the last RestartBarrier.
	EnsureReplicated() bool
	// CollectReplies returns the answers of the other nodes since the last RestartBarrier.
	CollectReplies() ha.Replies
	// EnsureGuestLists advances the barrier, and reports whether the other LRMs have published their guest lists
	// since a node last joined.
	EnsureGuestLists() bool
	// ExplainNotCurrent returns why EnsureCurrent has just returned false.
	ExplainNotCurrent() ha.Wait
	// ExplainNotListed returns why EnsureGuestLists has just returned false.
	ExplainNotListed() ha.Wait
	// JoinedRecently reports whether a join may have replaced the files within the lifetime of a lock.
	JoinedRecently() bool
}

// GuestReports are kept outside the cluster files, where a join cannot roll them back.
type GuestReports interface {
	// ReportUnprotected publishes the guests that run here without a watchdog, and returns the version of
	// that report.
	ReportUnprotected(guests []ha.SID) (version int64)
	// HasEmptyReport reports whether the last such report, of any process, is known to name no guest.
	HasEmptyReport() bool
	// ReportGuests publishes the guests that are on this node or may be started here. It retains the map.
	ReportGuests(guests map[ha.SID]bool)
	// IsDown reports whether an offline node is known to run no guest under its watchdog.
	IsDown(node string) bool
	// CollectClaims returns the guests that may run on a node although the files do not show it.
	CollectClaims() ([]ha.Claim, error)
	// ListIsVoid reports whether a node is known to have been off since its LRM wrote a status.
	ListIsVoid(node string, status *ha.LRMStatus) bool
}

// Strays has the operations for handling a stray: a guest that runs here while its configuration is on another
// node.
type Strays interface {
	// Online returns the nodes of the cluster, and whether they are online.
	Online() (map[string]bool, error)
	// RunState returns [ha.Presence.State] of a guest that has a process. It must not block.
	RunState(sid ha.SID) string
	// GuestOwner returns the node that has the configuration of a guest, or "". The guest need not be a resource.
	GuestOwner(sid ha.SID) (string, error)
	// GuestLock returns the lock in a guest's configuration on the node owner, or "".
	GuestLock(sid ha.SID, owner string) (string, error)
	// Reclaim moves the configuration of a guest to this node.
	Reclaim(sid ha.SID, from string) error
	// Kill kills a guest without waiting for it to exit.
	Kill(sid ha.SID) error
}

// HealthProber runs health checks on local guests. No method blocks.
type HealthProber interface {
	// PollAgent reports whether the agent of a VM has answered since the VM's start. If not, it
	// is asked in the background, and its answer wakes the daemon. It needs no health policy.
	PollAgent(sid ha.SID) bool
	// Examine starts health checks. It drops a request if the previous check of that guest is still running.
	Examine(requests []health.Request)
	// TakeObservations returns the results of the checks that have finished since the last call. An urgent result
	// wakes the daemon.
	TakeObservations() []health.Observation
	// Conditions returns the last known state of the node's links, storages and replication jobs. A change of a
	// link or a storage wakes the daemon.
	Conditions() ha.Conditions
	// Bridges returns the [ha.LRMStatus.Bridges] that [StatusStore.WriteLRMStatus] would add to a status now.
	Bridges() []string
}

// HealthReports reads the published health of guests and sends notifications.
type HealthReports interface {
	// PublishedHealth returns [ha.LRMStatus.Health] of any node. The caller must not change it.
	PublishedHealth(node string) (map[ha.SID]ha.GuestHealth, error)
	// Alert notifies the administrators. It does not wait.
	Alert(subject, text string)
	// AlertFencing is like Alert, but has the notification type of fencing. It is used when the administrator has
	// to confirm that a node is off.
	AlertFencing(subject, text string)
}
