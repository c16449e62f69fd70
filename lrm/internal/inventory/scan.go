// Package inventory knows which managed guests are on this node, and what the other nodes say of theirs. Its
// [Inventory] acts on that by the rule of package stray.
package inventory

import (
	"maps"
	"slices"
	"sync"

	"pveha/internal/ha"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Env is the part of lrm.Env that census and warden need.
type Env interface {
	Monotonic() ha.Epoch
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
	GuestLock(sid ha.SID, owner string) (string, error)
	RunState(sid ha.SID) string
	Reclaim(sid ha.SID, from string) error
	Kill(sid ha.SID) error
	Alert(subject, text string)
	AlertFencing(subject, text string)
}

// census has the lists of guests.
type census struct {
	env        Env
	round      *view.Round
	queue      *queue.Queue
	migrations *Migrations

	guests    map[ha.SID]ha.Presence // as they are published
	owners    map[ha.SID]string      // of those whose configuration is elsewhere
	origins   map[ha.SID]origin      // of those that have a process
	conflicts map[ha.SID]conflict
	statuses  map[string]seenStatus // of the other LRMs

	exclusive map[ha.SID]bool // see kept.go
	protected bool            // the watchdog is open
}

// origin is what this LRM has seen of a process. QEMU calls a VM "paused" both when an administrator has
// paused it and when it has just arrived, so the run state alone cannot tell the two apart.
type origin int

const (
	unknownOrigin origin = iota
	received             // it was one end of a migration, and the guest was not seen to run in it since
	resident             // the guest has run in it
)

// conflict is why a process needs a verdict of [action.JudgeCopy].
type conflict struct {
	kind  conflictKind
	owner string // the node that has the configuration
}

type conflictKind int

const (
	strayGuest      conflictKind = iota + 1 // it runs without its configuration
	leftover                                // see [action.GuestCopy.Leftover]
	abandonedSource                         // it has sent the guest, and the task has ended without moving the configuration
)

// Scan looks at the processes, and then at the configuration. So the target of a migration is never found
// running without the configuration, which has moved before. If that cannot be read, the last list stays,
// and Take returns false.
func (c *census) Scan() bool {
	status := c.round.Manager
	here, entries := c.round.Node, status.ServiceStatus
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		if node != here && status.NodeStatus[node] == ha.NodeUnknown {
			_, _, _ = c.observeStatus(node) // the time to die begins now, and not when its guests are recovered
		}
	}
	sids, configured, err := c.processes()
	if err != nil {
		return false
	}
	guests := map[ha.SID]ha.Presence{}
	for sid, j := range c.queue.All() {
		if j.Command.State == ha.Started {
			guests[sid] = ha.Presence{Role: ha.RoleStarting}
		}
	}
	for sid, s := range entries {
		if s.ArrivesAt(here) {
			guests[sid] = ha.Presence{Role: ha.RoleIncoming}
		}
	}
	origins := make(map[ha.SID]origin, len(sids))
	c.owners = map[ha.SID]string{}
	c.conflicts = map[ha.SID]conflict{}
	for _, sid := range sids {
		if cfg := configured[sid]; cfg.Node == "" || cfg.Node == here {
			guests[sid], origins[sid] = c.classifyOwn(sid)
		} else {
			guests[sid], origins[sid] = c.classifyForeign(sid, cfg, entries[sid])
		}
	}
	c.guests, c.origins = guests, origins
	c.updateExclusive()
	c.reportGuests()
	return true
}

// processes returns the guests to be listed that have a process here, and the configuration as it is afterwards.
// Beside the managed ones, those are ignored guests that have lost their configuration: HA leaves them alone, but
// must not start them a second time when they are handed back to it.
func (c *census) processes() ([]ha.SID, map[ha.SID]ha.ServiceConfig, error) {
	entries := c.round.Manager.ServiceStatus
	if len(entries) == 0 && len(c.guests) == 0 { // to list the containers costs as much as the rest of an idle round
		return nil, nil, nil
	}
	services := sync.OnceValues(func() (map[ha.SID]ha.ServiceConfig, error) {
		configured, _, err := c.env.Services()
		return configured, err
	})
	sids := c.round.Processes(func(sid ha.SID) bool {
		if entries[sid] != nil {
			return true
		}
		configured, _ := services() // without them the guest is left out
		return configured[sid].Node != "" && configured[sid].Node != c.round.Node
	}, maps.Keys(entries))
	if len(sids) == 0 {
		return nil, nil, nil
	}
	configured, err := services()
	return sids, configured, err
}

// classifyOwn looks at a process whose configuration is here.
func (c *census) classifyOwn(sid ha.SID) (ha.Presence, origin) {
	here, record := c.round.Node, c.migrations.Of(sid)
	if record.From == "" {
		return ha.Presence{}, resident
	}
	state := c.env.RunState(sid)
	if state == "" {
		state = c.guests[sid].State
	}
	if record.From != here || state != ha.RunStateHanded {
		return ha.Presence{}, c.originOf(sid, state)
	}
	// A worker removes the lock when it finds that the task has ended.
	if lock, err := c.env.GuestLock(sid, here); err == nil && lock != ha.LockMigrate && !record.Paused {
		c.conflicts[sid] = conflict{abandonedSource, here}
	}
	return ha.Presence{State: state}, received
}

// classifyForeign looks at a process whose configuration is on another node.
func (c *census) classifyForeign(sid ha.SID, cfg ha.ServiceConfig, s *ha.ServiceStatus) (ha.Presence, origin) {
	here := c.round.Node
	c.owners[sid] = cfg.Node
	p := ha.Presence{Role: ha.RoleMoving, State: c.env.RunState(sid)}
	from := c.originOf(sid, p.State)
	job, _ := c.queue.Job(sid)
	switch {
	case s == nil:
		return p, from
	case s.ArrivesAt(here):
		p.Role = ha.RoleIncoming
		return p, from
	case p.State == "", c.round.ManuallyControlled(cfg), s.State.Moves() && s.Node == here, job.Running && job.Command.State.Moves():
		return p, from
	}
	if p.State != ha.RunStateRunning {
		lock, err := c.env.GuestLock(sid, cfg.Node)
		if lock == ha.LockMigrate && from == unknownOrigin {
			from = received
		}
		if err != nil || lock == ha.LockMigrate && c.migrates(sid, cfg.Node) {
			return p, from
		}
	}
	if p.Hollow() || p.State == ha.RunStatePaused && from == received {
		c.conflicts[sid] = conflict{leftover, cfg.Node}
		return p, from
	}
	p.Role = ha.RoleStray
	c.conflicts[sid] = conflict{strayGuest, cfg.Node}
	return p, from
}

// originOf returns the origin of a process that is now in a run state.
func (c *census) originOf(sid ha.SID, state string) origin {
	source := c.migrations.Of(sid).From
	switch {
	case state == ha.RunStateRunning:
		return resident
	case ha.Presence{State: state}.Hollow():
		return received
	case c.origins[sid] == unknownOrigin && source != "" && source != c.round.Node:
		return received
	default:
		return c.origins[sid]
	}
}

// migrates reports whether a node that has the locked configuration of a guest may be migrating it.
func (c *census) migrates(sid ha.SID, owner string) bool {
	lrm, err := c.env.ReadLRMStatus(owner)
	if err != nil || lrm.Guests == nil {
		return true
	}
	p, listed := lrm.Guests[sid] // the lock outlasts a boot
	return listed && p.Role != ha.RoleStarting
}
