package crm

import (
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// Env is everything outside the CRM. There is one for real clusters and one for
// simulated ones, and the same tests check both (package testbed/contract).
type Env interface {
	ha.Clock
	ha.Journal
	Membership
	StatusStore
	Commands
	Resources
	Rules
	Settings
	policy.Source
	gather.SpreadSource
	gather.SteeringSource
	feasible.Advisors
	Locks
	EarlyLocks
	fence.Agents
	WatchdogOpener
	Recovery
	gather.Stats
	Notifier
}

// Membership is what is known of the nodes of the cluster.
type Membership interface {
	ha.Membership
	// Members returns the nodes of the cluster and whether they are online. Within a
	// round the answer may be up to a second old.
	Members() (map[string]nodestate.Member, error)
	// Awaited returns the absent nodes that keep EnsureCurrent false until they return or are
	// confirmed off.
	Awaited() []string
	// Unverified returns the absent nodes for which that wait ends by itself, but which are better switched off.
	Unverified() []string
	// Confirm tells the daemons of all online nodes that such a node is off.
	Confirm(node string, c ha.Confirmation) error
	// StandingConfirmation returns an administrator's statement that a node is off, unless it was seen since.
	StandingConfirmation(node string) (ha.Confirmation, bool)
	// IsDown reports whether an offline node is known to run no guest under its watchdog.
	IsDown(node string) bool
	// HasBootedSince reports whether a node has been off since its LRM wrote a status.
	HasBootedSince(node string, status *ha.LRMStatus) bool
	// EnsureFresh reports whether a status of an LRM is known not to have come back with a rollback.
	EnsureFresh(node string, status *ha.LRMStatus) bool
	// CollectClaims returns the guests that may run on a node although the files do not show it.
	CollectClaims() ([]ha.Claim, error)
	// VoidReport ends the claims of a node that is confirmed off.
	VoidReport(node string)
	// NodeRelease returns the known package versions of a node.
	NodeRelease(node string) (release.Node, error)
}

// StatusStore reads and writes the status files. Callers must copy what it returns
// before they change it.
type StatusStore interface {
	// ReadManagerStatus returns an empty status when none was written yet.
	ReadManagerStatus() (*ha.ManagerStatus, error)
	// WriteManagerStatus replaces the whole status. It must not keep s, which changes
	// afterwards.
	WriteManagerStatus(s *ha.ManagerStatus) error
	// ReadLRMStatus returns an empty status when the node has not written any yet. If only
	// this file is corrupt, the error is a [*ha.StatusError].
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
}

// Commands is the queue of CRM commands.
type Commands interface {
	// CommandsPending reports whether the queue has any command.
	CommandsPending() (bool, error)
	// TakeCommands empties the queue and returns its content, one command per line. After
	// an error the queue is unchanged. It does not write an empty queue, because pmxcfs
	// sends every write to all nodes.
	TakeCommands() (string, error)
}

// Resources is the configuration of the services.
type Resources interface {
	// Services returns every configured service whose guest exists, and the digest of
	// the configuration, "" for none. Callers must copy the map before they change it.
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	// UpdateServices changes services in the configuration, all or none.
	UpdateServices(changes map[ha.SID]ServiceChange) error
}

// ServiceChange is an edit of one service's section in resources.cfg.
type ServiceChange struct {
	State       ha.RequestState // "": unchanged
	Failback    *bool           // nil: unchanged
	DeleteGroup bool
}

// Rules is the configuration of affinity rules and of groups, their forerunner.
// What it returns belongs to the caller.
type Rules interface {
	Rules() (*hacfg.Rules, error)
	WriteRules(r *hacfg.Rules) error
	Groups() (*hacfg.Groups, error)
	DeleteGroups() error
}

// Settings are those of the administrator for the whole cluster.
type Settings interface {
	Scheduling() (placement.Scheduling, error)
	// Fencing returns an error only if a file cannot be read. An unusable fence.cfg counts
	// as one without devices.
	Fencing() (fence.Config, error)
}

// Locks are the cluster-wide locks. To take a lock again refreshes it.
type Locks interface {
	ManagerLock() bool
	ReleaseManagerLock() bool
	// ManagerLockKept reports whether another node is known to hold and refresh the
	// manager lock. Then there is no use in trying for it before the next event.
	ManagerLockKept() bool
	// AgentLock takes the agent lock of a node. The lock of another node can only be
	// taken when it has expired, which proves that the node was reset.
	AgentLock(node string) bool
	// ReturnAgentLock releases the agent lock of another node if this node holds it, even
	// when an earlier process took it. It returns false when this node may still hold it.
	ReturnAgentLock(node string) bool
}

// Waiter is an environment whose changes of the configuration may wait for a lock. That takes up most
// of a short watchdog timeout, so the master refreshes its own lock meanwhile.
type Waiter interface {
	WhileWaiting(do func())
}

// Limiter is an environment whose calls to the cluster store can hang.
type Limiter interface {
	// Limit makes them fail at a time on the monotonic clock. Zero removes the limit.
	Limit(t ha.Instant)
}

// EarlyLocks takes locks from a fenced node before they expire. The caller must have confirmed the
// fencing, and refreshed a lock of its own since then. A lock is broken only if it still has the
// given stamp.
type EarlyLocks interface {
	// These three are for a [fence.Sample].
	MembersVersion() (fence.MembersVersion, error)
	AgentLockStamp(node string) (ha.Epoch, error)
	ManagerLockStamp() (ha.Epoch, error)
	// BreakAgentLock takes the agent lock of a node. Only the master may call it.
	BreakAgentLock(node string, stamp ha.Epoch) bool
	// BreakManagerLock takes the manager lock. Only the holder of the takeover lock may
	// call it, so that two nodes cannot break it one after the other.
	BreakManagerLock(stamp ha.Epoch) bool
	// TakeoverLock takes or refreshes the takeover lock.
	TakeoverLock() bool
	// ReleaseTakeoverLock releases it. If that fails, the lock expires.
	ReleaseTakeoverLock()
}

// WatchdogOpener opens a client of the watchdog multiplexer.
type WatchdogOpener interface {
	OpenWatchdog() (ha.Watchdog, error)
}

// Recovery prepares the guest of a fenced node for its start on another.
type Recovery interface {
	// RemoveLocks removes the guest's lock from its configuration on the fenced node if
	// it is one of locks. It returns the removed lock, "" for none.
	RemoveLocks(sid ha.SID, locks []string, node string) (string, error)
	// Steal moves the configuration of the guest from one node to another. It returns an
	// error when the configuration is not on the first.
	Steal(sid ha.SID, from, to string) error
}

// Notifier sends notifications to the administrators.
type Notifier interface {
	Notify(n nodestate.FenceNotification)
	// Announce also writes the notice to the cluster log.
	Announce(n Notice)
}
