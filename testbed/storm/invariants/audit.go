package invariants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

const (
	// resetDeadline is the time after which a node must be dead if it cannot refresh
	// its agent lock: 20 seconds in which the watchdog is still updated, 60 of the
	// multiplexer, 10 of the device, and the rounding to whole seconds.
	resetDeadline = 95 * time.Second
	// armDelay is how long the LRM of a node may take to open its watchdog after a
	// guest has arrived.
	armDelay = 30 * time.Second
	// perlWait is how much longer an LRM of the Perl stack may need for both. It opens
	// its watchdog only when it has its lock (get_protected_ha_agent_lock in its
	// LRM.pm). If a master has taken that lock, or the LRM has released it, it has to
	// wait until the lock has expired.
	perlWait = store.LockLifetime + 5*time.Second
	// relockDelay is how long an LRM may take after a reset to refresh the lock that
	// its node already had. A new lock would have to expire first, which takes two
	// minutes.
	relockDelay = 45 * time.Second
	// rearmDelay is how long an LRM may take to read that the stack is armed again: one
	// full round.
	rearmDelay = 10 * time.Second
)

// Audit checks the invariants of the cluster.
type Audit struct {
	c       *cluster.Cluster
	records []*nodeRecord  // by node ID, from 1
	Meter   *measure.Meter // nil unless the scenario is measured
	calls   calls
	found   []Violation       // the first violation of each invariant by pve-ha-go
	status  *ha.ManagerStatus // the status that was written last, or that has won a join
	active  map[ha.SID]active
	armed   time.Duration // when the stack was last armed
	latest  statusCopy    // status, with its text

	resources parsed[*hacfg.Resources]
	rules     parsed[*hacfg.Rules]

	failures map[string]bool // the UIDs of errors that the administrator may clear
	wroteAt  time.Duration   // when a master last wrote the status

	perlFaults []Violation // the first violation of each invariant by the Perl stack; see blame.go
	onlyCounts bool        // record every violation in perlFaults instead of failing

	acks     acknowledgements
	recovery recovery
	losses   Losses
	stops    stopAudit
	moves    moveLog
	policies policies
	reasons  reasonAudit

	evacuations evacuations
	commands    commandAudit
	reboots     rebootAudit
	wiring      wiringAudit
	calmMoves   map[ha.SID]int           // changes of the node since the faults ended
	calmStarts  map[ha.SID]int           // starts since then
	calmVisits  map[location]int         // moves of blocked guests since then, by their target
	leftBlocked map[ha.SID]time.Duration // when each guest last left a node that could not start it
	// homes has the node to which the local volumes of each guest belong: where it has last run, or was migrated to.
	homes map[ha.SID]string
}

// NewAudit returns the audit of a cluster that has not run yet, and makes it the observer of that cluster.
func NewAudit(c *cluster.Cluster) *Audit {
	a := &Audit{c: c, failures: map[string]bool{}, reasons: newReasonAudit(), moves: newMoveLog(c)}
	a.recovery.a, a.policies.a, a.evacuations.a, a.stops.Audit = a, a, a, a
	a.acks = acknowledgements{a: a, unprotected: map[ha.SID]string{}, acknowledged: map[ha.SID]map[*cluster.Node]bool{}}
	a.commands = newCommandAudit(a)
	a.leftBlocked = map[ha.SID]time.Duration{}
	a.homes = map[ha.SID]string{}
	for _, g := range c.Scenario.Guests {
		a.homes[g.SID] = g.Node
	}
	for _, n := range c.Nodes {
		a.records = append(a.records, &nodeRecord{a: a, n: n})
	}
	for _, f := range c.Scenario.Files {
		if f.Name == store.PoliciesFile {
			a.policies.policiesWritten([]byte(f.Text))
		}
	}
	c.Observer = a
	return a
}

// of returns what the audit has noted about a node.
func (a *Audit) of(n *cluster.Node) *nodeRecord { return a.records[n.ID-1] }

// SelfFenceTimeout returns the timeout that the LRM of a node has published since its boot, or 0.
func (a *Audit) SelfFenceTimeout(n *cluster.Node) ha.Seconds { return a.of(n).selfFenceTimeout }

// Violations returns the first violation of each invariant by pve-ha-go so far.
func (a *Audit) Violations() []Violation { return a.found }

// EverySecond does the checks that no event triggers.
func (a *Audit) EverySecond() {
	for _, v := range a.records {
		v.lookForTrouble()
		v.lookForBarrierWait()
		v.lookForEndlessShutdown()
		a.reboots.noteVoter(v.n)
		a.reboots.notePerlDaemons(v.n)
	}
	a.look()
	a.commands.lookAtTargets()
	a.recovery.followRecovery()
	a.closeCalls()
	a.Meter.Sample(a.calls.open)
}

// active is the time since which the master wants a service on a node.
type active struct {
	node  string
	since time.Duration
}

func (a *Audit) violated(invariant, format string, args ...any) {
	if a.onlyCounts {
		a.blame(scenario.Perl, invariant, format, args...)
		return
	}
	repeated := slices.ContainsFunc(a.found, func(v Violation) bool { return v.Invariant == invariant })
	ignored := slices.Contains(a.c.Scenario.Ignored, Number(invariant))
	if repeated || ignored || a.EndsRun() {
		return
	}
	v := Violation{invariant, a.c.Loop.Now(), fmt.Sprintf(format, args...)}
	a.found = append(a.found, v)
	a.c.Logf("!!!", "%s: %s", invariant, v.Text)
}

// EndsRun reports whether a violation has ended the run.
func (a *Audit) EndsRun() bool { return len(a.found) > 0 && !a.c.Scenario.KeepGoing }

// managed reports whether the LRM of a node has to protect a guest, and since when.
func (a *Audit) managed(sid ha.SID, n *cluster.Node) (since time.Duration, yes bool) {
	if a.status == nil || a.status.Disarm != nil {
		return 0, false
	}
	s := a.status.ServiceStatus[sid]
	if s == nil || s.Node != n.Name && s.Target != n.Name {
		return 0, false
	}
	return a.active[sid].since, protected(s.State)
}

// protected reports whether the LRM of its node has to protect a service in this state.
func protected(state ha.ServiceState) bool {
	switch state {
	case ha.Started, ha.RequestStop, ha.Migrate, ha.Relocate:
		return true
	case ha.Stopped, ha.RequestStart, ha.RequestStartBalance, ha.Fence, ha.Recovery, ha.Freeze, ha.Error:
	}
	return false
}

// Moved is called when the configuration of a guest has been moved.
func (a *Audit) Moved(p *cluster.Process, sid ha.SID, old, to string) {
	a.moves.renamed(p, sid, old, to)
	from := a.c.ByName[old]
	if from == nil || old == to {
		return
	}
	if isBlockedOn(from, sid) {
		a.leftBlocked[sid] = a.c.Loop.Now()
		a.countVisit(location{sid, to})
	} else {
		a.countMove(sid)
	}
	a.commands.left[location{sid, old}] = a.c.Loop.Now()
	a.commands.handed[location{sid, to}] = a.c.Loop.Now()
	if p.Name != cluster.NameCRM {
		a.homes[sid] = to
	}
	if p.Name == cluster.NameCRM {
		p.Printf("takes %s from %s to %s", sid, from.Name, to)
		a.stops.recoveredFrom(from, sid, p)
		if m := from.Guests[sid]; m != nil {
			a.takenFrom(m, p)
		}
	}
}

// LockTaken is called when a process has taken a free lock.
func (a *Audit) LockTaken(p *cluster.Process, path string) {
	for _, n := range a.c.Nodes {
		if n == p.Host || path != store.LockPath(store.AgentLock(n.Name)) {
			continue
		}
		for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
			if s := a.serviceOn(sid, n); s != nil && a.countsLockAsFencing(p, sid, s) {
				master := a.c.Loop.Now() - a.c.Locks.Master
				a.blame(p.Host.Stacks[cluster.NameCRM], HolderDead, "%s, master for %.0f s, has the agent lock of %s, where %s runs",
					p.Host.Name, master.Seconds(), n.Name, sid)
			}
		}
	}
}

func (a *Audit) serviceOn(sid ha.SID, n *cluster.Node) *ha.ServiceStatus {
	if a.status == nil {
		return nil
	}
	if s := a.status.ServiceStatus[sid]; s != nil && s.Node == n.Name {
		return s
	}
	return nil
}

// Written is called when a file has been replaced.
func (a *Audit) Written(p *cluster.Process, name string, data []byte) {
	a.followRun(p, name, data)
	if p.Host.Emu.Muted() {
		return // no other node has it
	}
	if name == store.LRMStatusFile(p.Host.Name) {
		a.noteLRMStatus(p, data)
		a.of(p.Host).rollback = rollback{lastStatus: data}
	}
	if name == store.RulesFile {
		a.moves.rulesEditedAt = a.c.Loop.Now()
		a.moves.roundsSinceEdit = 0
	}
	if name == store.PoliciesFile {
		a.policies.policiesWritten(data)
	}
	if name != store.ManagerStatusFile {
		return
	}
	status := a.c.Records.Parse(data)
	if status == nil {
		_, err := ha.ParseManagerStatus(name, data)
		a.violated(Readable, "%s wrote %s: %v", p.Host.Name, name, err)
		return
	}
	a.commands.noteStatus(p, status)
	a.policies.noteRetries(status)
	a.noteDisarm(p, status)
	a.acks.noteProtection(status)
	a.wroteAt = a.c.Loop.Now()
	a.adopt(statusCopy{data, status})
}

// adopt makes a status the authoritative one for the audit.
func (a *Audit) adopt(latest statusCopy) {
	status := latest.status
	if a.status != nil && a.status.Disarm != nil && status.Disarm == nil {
		a.armed = a.c.Loop.Now()
		for _, n := range a.c.Nodes {
			a.of(n).armed = a.armed + n.Delay
		}
	}
	a.followHomes(status)
	now := map[ha.SID]active{}
	for sid, s := range status.ServiceStatus {
		if s.State == ha.Error && !a.was(sid, ha.Error) && !status.TracksProtection() {
			a.c.MayFail[sid] = false
		}
		// A join may bring this error back after the administrator has cleared it, see lookForReturnedErrors.
		if _, excused := a.c.MayFail[sid]; excused && s.State == ha.Error {
			a.failures[s.UID] = true
		}
		where := cmp.Or(s.Target, s.Node)
		if old, ok := a.active[sid]; ok && old.node == where && a.wasProtected(sid) && a.status.Disarm == nil {
			now[sid] = old
		} else {
			now[sid] = active{where, a.c.Loop.Now()}
		}
	}
	a.status, a.active, a.latest = status, now, latest
}

func (a *Audit) wasProtected(sid ha.SID) bool {
	return a.status != nil && a.status.ServiceStatus[sid] != nil && protected(a.status.ServiceStatus[sid].State)
}

// was reports whether a service was in a state according to the previous status.
func (a *Audit) was(sid ha.SID, state ha.ServiceState) bool {
	return a.status != nil && a.status.ServiceStatus[sid] != nil && a.status.ServiceStatus[sid].State == state
}

// look checks the invariants that must hold at all times.
func (a *Audit) look() {
	a.followJoin()
	a.lookForReturnedErrors()
	a.reasons.look(a)
	now := a.c.Loop.Now()
	for _, n := range a.c.Nodes {
		a.lookForOwnLock(n)
		a.lookForLoss(n)
		a.lookForNeed(n)
		a.stops.lookForObstacles(n)
		a.lookForMissedTimeout(n)
		if len(n.Guests) == 0 {
			continue
		}
		a.lookForStaleDisarm(n)
		a.lookForRollback(n)
		a.lookForFalseProtection(n)
		var late time.Duration
		if n.Stacks[cluster.NameLRM] == scenario.Perl {
			late = perlWait
		}
		fresh, held := a.c.Locks.AgentLock(n)
		for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
			a.lookForRepair(n.Guests[sid])
			since, managed := a.managed(sid, n)
			if !managed {
				a.lookForExposure(n.Guests[sid])
				continue
			}
			rearmed := min(since, n.Guests[sid].Since) <= a.armed // a command to move does not change that
			if late > 0 || rearmed && a.of(n).trouble.begin < a.armed+rearmDelay {
				since = max(since, a.of(n).trouble.end) // it could not take the lock, or read that the stack is armed again
			}
			if late > 0 {
				since = max(since, a.expiryBegan())
			}
			if rearmed {
				since = max(since, a.of(n).armed)
			}
			since = max(since, n.Guests[sid].Since)
			if n.Guests[sid].Unchecked {
				since = max(since, a.of(n).noLRM, a.of(n).slow)
			}
			if m := n.Guests[sid]; m.Unmanaged { // the LRM cannot protect the guest before reading that it is managed
				if a.ownStatus(n).ServiceStatus[sid] == nil {
					m.Unlisted = now
				}
				since = max(since, a.of(n).trouble.end, a.of(n).noLRM, a.of(n).slow, m.Unlisted)
				m.Unmanaged = now-since <= armDelay+late || !held
			}
			if now-since > armDelay+late && !n.Mux.Armed(cluster.NameLRM) && !a.exempt(n, sid) {
				a.violated(Watched, "%s runs on %s, which no watchdog resets", sid, n.Name)
			}
			if now-max(since, fresh) > resetDeadlineOf(n)+late && !a.isLockedByPerlMaster(n) && !a.exempt(n, sid) {
				what := "is not held"
				if held {
					what = fmt.Sprintf("was refreshed %.0f s ago", (now - fresh).Seconds())
				}
				a.violated(Locked, "%s runs on %s, whose lock %s", sid, n.Name, what)
			}
		}
	}
}

// lookForStaleDisarm notes that the status that has armed the stack has not reached a node yet. With a QDevice, a node
// can have quorum and no fault while its replica is stale.
func (a *Audit) lookForStaleDisarm(n *cluster.Node) {
	if a.ownStatus(n).Disarm != nil {
		a.of(n).armed = max(a.of(n).armed, a.c.Loop.Now())
	}
}

// lookForOwnLock checks that an LRM with services to start does not wait for a lock
// that its own node holds.
func (a *Audit) lookForOwnLock(n *cluster.Node) {
	refreshed, held := a.c.Locks.AgentLock(n)
	waits := held && n.LRM != nil && !n.LRM.Stopping && n.Stacks[cluster.NameLRM] == scenario.Native
	if !waits || a.c.Loop.Now()-refreshed <= relockDelay {
		return
	}
	own := a.ownStatus(n)
	if !n.HoldsOwnLock() || own.NodeStatus[n.Name] != ha.NodeOnline { // a node that is to be fenced must not get it
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(own.ServiceStatus)) {
		if s := own.ServiceStatus[sid]; a.serviceOn(sid, n) == nil || s.Node != n.Name || s.State != ha.Started || n.Guests[sid] != nil {
			continue
		}
		// With delayed messages, a node can read the order to start before the write of the master returns. The audit
		// only adopts that status then, so it does not know yet since when the service waits.
		if !a.wasProtected(sid) {
			continue
		}
		since := max(refreshed, a.of(n).trouble.end, a.of(n).noLRM, a.of(n).slow, a.of(n).barrierWait.until, a.active[sid].since)
		if wait := a.c.Loop.Now() - since; wait > relockDelay && !a.exempt(n, sid) {
			a.violated(Runs, "%s waits for %s, which has not refreshed its own lock for %.0f s", sid, n.Name, wait.Seconds())
		}
	}
}

// exempt reports whether the stack is disarmed, or a service is frozen, according to the
// status that the node itself can read. If messages are delayed, other nodes have a new
// status before its writer knows that it was written.
func (a *Audit) exempt(n *cluster.Node, sid ha.SID) bool {
	status := n.StatusView()
	if status == nil {
		return false
	}
	s := status.ServiceStatus[sid]
	return status.Disarm != nil || s != nil && s.State == ha.Freeze && a.of(a.c.ByName[status.MasterNode]).delayedLately()
}

// expiryBegan returns the time since which the deciding node has measured the lifetime
// of locks. The running node with the lowest ID decides, and pmxcfs starts measuring
// again when it starts, and when a join has replaced its files.
func (a *Audit) expiryBegan() time.Duration {
	for _, n := range a.c.Nodes {
		if n.Power && n.Emu.State() == cfsemu.StateRunning {
			return a.of(n).noFiles
		}
	}
	return 0
}

// isLockedByPerlMaster reports whether a node's watchdog is armed while a master of the Perl stack holds the
// node's agent lock. Such a master takes the lock to fence the node and keeps it until it expires
// (get_ha_agent_lock in fence_node of its NodeStatus.pm has no matching release).
func (a *Audit) isLockedByPerlMaster(n *cluster.Node) bool {
	h := a.c.Locks.Held[store.LockPath(store.AgentLock(n.Name))]
	return h != nil && h.Owner != n && h.Owner.Stacks[cluster.NameCRM] == scenario.Perl && n.Mux.Armed(cluster.NameLRM)
}

// wanted returns all configured services, and those that should be started.
func (a *Audit) wanted() (all, started []ha.SID) {
	onlooker := a.c.Quorate()
	if onlooker == nil {
		return nil, nil
	}
	text := onlooker.Emu.Disk().File(store.ResourcesFile) // a node that is being added has none yet
	resources := a.parseResources(text)
	for _, sid := range slices.Sorted(maps.Keys(resources.ByID)) {
		all = append(all, sid)
		if resources.ByID[sid].Service().State == ha.RequestStarted {
			started = append(started, sid)
		}
	}
	return all, started
}

// parseResources returns the content of resources.cfg, and checks [Readable].
func (a *Audit) parseResources(text []byte) *hacfg.Resources {
	return a.resources.get(text, func() *hacfg.Resources {
		resources, problems := hacfg.ParseResources(store.ResourcesFile, text)
		if len(problems) > 0 {
			a.violated(Readable, "%s: %s", store.ResourcesFile, problems[0].Warning())
		}
		return resources
	})
}

// RequestedState returns the requested state of a service in the replica of a node, or "" if it has none.
func (a *Audit) RequestedState(n *cluster.Node, sid ha.SID) ha.RequestState {
	resource := a.parseResources(n.Emu.Disk().File(store.ResourcesFile)).ByID[sid]
	if resource == nil {
		return ""
	}
	return resource.Service().State
}

// resetDeadlineOf returns the constant resetDeadline, extended if the node's watchdog device takes
// longer than it reports.
func resetDeadlineOf(n *cluster.Node) time.Duration {
	reported := max(n.Watchdog.Device, ha.DefaultDeviceTimeout)
	return resetDeadline + time.Duration(reported*(n.Driver().Factor-1))*time.Second
}
