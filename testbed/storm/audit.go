package storm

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

// audit checks the invariants of the cluster.
type audit struct {
	c      *Cluster
	vitals []*vitals // by node ID, from 1
	meter  *meter    // nil unless the history is measured
	calls  calls
	found  []Violation       // the first violation of each invariant by pve-ha-go
	status *ha.ManagerStatus // the status that was written last, or that has won a join
	active map[ha.SID]active
	armed  time.Duration // when the stack was last armed
	latest statusCopy    // status, with its text

	resources parsed[*hacfg.Resources]

	failures map[string]bool // the UIDs of errors that the administrator may clear
	wroteAt  time.Duration   // when a master last wrote the status

	perlFaults []Violation // the first violation of each invariant by the Perl stack; see blame.go
	onlyCounts bool        // record every violation in perlFaults instead of failing

	vouchers vouchers
	recovery recovery
	losses   Losses
	stops    stopAudit
	truth    truth
	policies policies
	reasons  reasonAudit

	evacuations evacuations
	commands    commandAudit
}

// newAudit returns the audit of a cluster that has not run yet, and makes it the observer of that cluster.
func newAudit(c *Cluster) *audit {
	a := &audit{c: c, failures: map[string]bool{}, reasons: newReasonAudit(), truth: newTruth(c)}
	a.recovery.a, a.policies.a, a.evacuations.a, a.stops.audit = a, a, a, a
	a.vouchers = vouchers{a: a, unguarded: map[ha.SID]string{}, vouched: map[ha.SID]map[*node]bool{}}
	a.commands = newCommandAudit(a)
	for _, n := range c.nodes {
		a.vitals = append(a.vitals, &vitals{a: a, n: n})
	}
	for _, f := range c.history.Files {
		if f.Name == store.PoliciesFile {
			a.policies.policiesWritten([]byte(f.Text))
		}
	}
	c.observer = a
	return a
}

// of returns what the audit has noted about a node.
func (a *audit) of(n *node) *vitals { return a.vitals[n.id-1] }

// selfFenceTimeout returns the timeout that the LRM of a node has published since its boot, or 0.
func (a *audit) selfFenceTimeout(n *node) ha.Epoch { return a.of(n).promise }

// violations returns the first violation of each invariant by pve-ha-go so far.
func (a *audit) violations() []Violation { return a.found }

// everySecond does the checks that no event triggers.
func (a *audit) everySecond() {
	for _, v := range a.vitals {
		v.lookForTrouble()
		v.lookForDoubt()
	}
	a.look()
	a.recovery.followRecovery()
	a.closeCalls()
	a.meter.sample(a.calls.open)
}

// active is the time since which the master wants a service on a node.
type active struct {
	node  string
	since time.Duration
}

func (a *audit) violated(invariant, format string, args ...any) {
	if a.onlyCounts {
		a.blame(Perl, invariant, format, args...)
		return
	}
	repeated := slices.ContainsFunc(a.found, func(v Violation) bool { return v.Invariant == invariant })
	ignored := slices.Contains(a.c.history.Ignored, number(invariant))
	if repeated || ignored || a.endsRun() {
		return
	}
	v := Violation{invariant, a.c.loop.Now(), fmt.Sprintf(format, args...)}
	a.found = append(a.found, v)
	a.c.note("!!!", "%s: %s", invariant, v.Text)
}

// endsRun reports whether a violation has ended the run.
func (a *audit) endsRun() bool { return len(a.found) > 0 && !a.c.history.KeepGoing }

// managed reports whether the LRM of a node has to protect a guest, and since when.
func (a *audit) managed(sid ha.SID, n *node) (since time.Duration, yes bool) {
	if a.status == nil || a.status.Disarm != nil {
		return 0, false
	}
	s := a.status.ServiceStatus[sid]
	if s == nil || s.Node != n.name && s.Target != n.name {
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
func (a *audit) Moved(p *process, sid ha.SID, old, to string) {
	a.truth.renamed(p, sid, old, to)
	from := a.c.byName[old]
	if from == nil || old == to {
		return
	}
	a.commands.left[location{sid, old}] = a.c.loop.Now()
	if p.name == nameCRM {
		p.log("takes %s from %s to %s", sid, from.name, to)
		a.stops.recoveredFrom(from, sid, p)
		if m := from.guests[sid]; m != nil {
			a.takenFrom(m, p)
		}
	}
}

// LockTaken is called when a process has taken a free lock.
func (a *audit) LockTaken(p *process, path string) {
	for _, n := range a.c.nodes {
		if n == p.node || path != store.LockPath(store.AgentLock(n.name)) {
			continue
		}
		for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
			if s := a.serviceOn(sid, n); s != nil && a.proves(p, sid, s) {
				master := a.c.loop.Now() - a.c.locks.master
				a.blame(p.node.stacks[nameCRM], HolderDead, "%s, master for %.0f s, has the agent lock of %s, where %s runs",
					p.node.name, master.Seconds(), n.name, sid)
			}
		}
	}
}

func (a *audit) serviceOn(sid ha.SID, n *node) *ha.ServiceStatus {
	if a.status == nil {
		return nil
	}
	if s := a.status.ServiceStatus[sid]; s != nil && s.Node == n.name {
		return s
	}
	return nil
}

// Written is called when a file has been replaced.
func (a *audit) Written(p *process, name string, data []byte) {
	if p.node.emu.Muted() {
		return // no other node has it
	}
	if name == store.LRMStatusFile(p.node.name) {
		a.notePromise(p, data)
		a.of(p.node).rollback = rollback{lastStatus: data}
	}
	if name == store.RulesFile {
		a.truth.rulesEditedAt = a.c.loop.Now()
	}
	if name == store.PoliciesFile {
		a.policies.policiesWritten(data)
	}
	if name != store.ManagerStatusFile {
		return
	}
	status := a.c.records.parse(data)
	if status == nil {
		_, err := ha.ParseManagerStatus(name, data)
		a.violated(Readable, "%s wrote %s: %v", p.node.name, name, err)
		return
	}
	a.commands.noteStatus(p, status)
	a.policies.noteRetries(status)
	a.noteDisarm(p, status)
	a.vouchers.noteGuards(status)
	a.wroteAt = a.c.loop.Now()
	a.adopt(statusCopy{data, status})
}

// adopt makes a status the authoritative one for the audit.
func (a *audit) adopt(latest statusCopy) {
	status := latest.status
	if a.status != nil && a.status.Disarm != nil && status.Disarm == nil {
		a.armed = a.c.loop.Now()
		for _, n := range a.c.nodes {
			a.of(n).armed = a.armed + n.delay
		}
	}
	now := map[ha.SID]active{}
	for sid, s := range status.ServiceStatus {
		if s.State == ha.Error && !a.was(sid, ha.Error) && status.Proofs == nil {
			a.c.mayFail[sid] = false
		}
		// A join may bring this error back after the administrator has cleared it, see lookForReturnedErrors.
		if _, excused := a.c.mayFail[sid]; excused && s.State == ha.Error {
			a.failures[s.UID] = true
		}
		where := cmp.Or(s.Target, s.Node)
		if old, ok := a.active[sid]; ok && old.node == where && a.wasProtected(sid) && a.status.Disarm == nil {
			now[sid] = old
		} else {
			now[sid] = active{where, a.c.loop.Now()}
		}
	}
	a.status, a.active, a.latest = status, now, latest
}

func (a *audit) wasProtected(sid ha.SID) bool {
	return a.status != nil && a.status.ServiceStatus[sid] != nil && protected(a.status.ServiceStatus[sid].State)
}

// was reports whether a service was in a state according to the previous status.
func (a *audit) was(sid ha.SID, state ha.ServiceState) bool {
	return a.status != nil && a.status.ServiceStatus[sid] != nil && a.status.ServiceStatus[sid].State == state
}

// look checks the invariants that must hold at all times.
func (a *audit) look() {
	a.followJoin()
	a.lookForReturnedErrors()
	a.reasons.look(a)
	now := a.c.loop.Now()
	for _, n := range a.c.nodes {
		a.lookForOwnLock(n)
		a.lookForLoss(n)
		a.lookForNeed(n)
		a.stops.lookForBars(n)
		a.lookForBrokenPromise(n)
		if len(n.guests) == 0 {
			continue
		}
		a.lookForRollback(n)
		a.lookForFalseGuard(n)
		var late time.Duration
		if n.stacks[nameLRM] == Perl {
			late = perlWait
		}
		fresh, held := a.c.locks.agentLock(n)
		for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
			a.lookForRepair(n.guests[sid])
			since, managed := a.managed(sid, n)
			if !managed {
				a.lookForExposure(n.guests[sid])
				continue
			}
			rearmed := min(since, n.guests[sid].since) <= a.armed // a command to move does not change that
			if late > 0 || rearmed && a.of(n).trouble.begin < a.armed+rearmDelay {
				since = max(since, a.of(n).trouble.end) // it could not take the lock, or read that the stack is armed again
			}
			if late > 0 {
				since = max(since, a.expiryBegan())
			}
			if rearmed {
				since = max(since, a.of(n).armed)
			}
			since = max(since, n.guests[sid].since)
			if n.guests[sid].unchecked {
				since = max(since, a.of(n).noLRM, a.of(n).slow)
			}
			if m := n.guests[sid]; m.unmanaged { // the LRM cannot protect the guest before reading that it is managed
				if a.ownStatus(n).ServiceStatus[sid] == nil {
					m.unlisted = now
				}
				since = max(since, a.of(n).trouble.end, a.of(n).noLRM, a.of(n).slow, m.unlisted)
				m.unmanaged = now-since <= armDelay+late || !held
			}
			if now-since > armDelay+late && !n.mux.armed(nameLRM) && !a.exempt(n, sid) {
				a.violated(Watched, "%s runs on %s, which no watchdog resets", sid, n.name)
			}
			if now-max(since, fresh) > resetDeadlineOf(n)+late && !a.guarded(n) && !a.exempt(n, sid) {
				what := "is not held"
				if held {
					what = fmt.Sprintf("was refreshed %.0f s ago", (now - fresh).Seconds())
				}
				a.violated(Locked, "%s runs on %s, whose lock %s", sid, n.name, what)
			}
		}
	}
}

// lookForOwnLock checks that an LRM with services to start does not wait for a lock
// that its own node holds.
func (a *audit) lookForOwnLock(n *node) {
	refreshed, held := a.c.locks.agentLock(n)
	waits := held && n.lrm != nil && !n.lrm.stopping && n.stacks[nameLRM] == Native
	if !waits || a.c.loop.Now()-refreshed <= relockDelay {
		return
	}
	own := a.ownStatus(n)
	if !n.holdsOwnLock() || own.NodeStatus[n.name] != ha.NodeOnline { // a node that is to be fenced must not get it
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(own.ServiceStatus)) {
		if s := own.ServiceStatus[sid]; a.serviceOn(sid, n) == nil || s.Node != n.name || s.State != ha.Started || n.guests[sid] != nil {
			continue
		}
		since := max(refreshed, a.of(n).trouble.end, a.of(n).noLRM, a.of(n).slow, a.of(n).doubt.until, a.active[sid].since)
		if wait := a.c.loop.Now() - since; wait > relockDelay && !a.exempt(n, sid) {
			a.violated(Runs, "%s waits for %s, which has not refreshed its own lock for %.0f s", sid, n.name, wait.Seconds())
		}
	}
}

// exempt reports whether the stack is disarmed, or a service is frozen, according to the
// status that the node itself can read. If messages are delayed, other nodes have a new
// status before its writer knows that it was written.
func (a *audit) exempt(n *node, sid ha.SID) bool {
	status := n.view()
	if status == nil {
		return false
	}
	s := status.ServiceStatus[sid]
	return status.Disarm != nil || s != nil && s.State == ha.Freeze && a.of(a.c.byName[status.MasterNode]).delayedLately()
}

// expiryBegan returns the time since which the deciding node has measured the lifetime
// of locks. The running node with the lowest ID decides, and pmxcfs starts measuring
// again when it starts, and when a join has replaced its files.
func (a *audit) expiryBegan() time.Duration {
	for _, n := range a.c.nodes {
		if n.power && n.emu.State() == cfsemu.StateRunning {
			return a.of(n).noFiles
		}
	}
	return 0
}

// guarded reports whether a node's watchdog is armed while a master of the Perl stack holds the
// node's agent lock. Such a master takes the lock to fence the node and keeps it until it expires
// (get_ha_agent_lock in fence_node of its NodeStatus.pm has no matching release).
func (a *audit) guarded(n *node) bool {
	h := a.c.locks.held[store.LockPath(store.AgentLock(n.name))]
	return h != nil && h.owner != n && h.owner.stacks[nameCRM] == Perl && n.mux.armed(nameLRM)
}

// wanted returns all configured services, and those that should be started.
func (a *audit) wanted() (all, started []ha.SID) {
	onlooker := a.c.quorate()
	if onlooker == nil {
		return nil, nil
	}
	text := onlooker.emu.Disk().File(store.ResourcesFile) // a node that is being added has none yet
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
func (a *audit) parseResources(text []byte) *hacfg.Resources {
	return a.resources.get(text, func() *hacfg.Resources {
		resources, problems := hacfg.ParseResources(store.ResourcesFile, text)
		if len(problems) > 0 {
			a.violated(Readable, "%s: %s", store.ResourcesFile, problems[0].Warning())
		}
		return resources
	})
}

// requestedState returns the requested state of a service in the replica of a node, or "" if it has none.
func (a *audit) requestedState(n *node, sid ha.SID) ha.RequestState {
	resource := a.parseResources(n.emu.Disk().File(store.ResourcesFile)).ByID[sid]
	if resource == nil {
		return ""
	}
	return resource.Service().State
}

// resetDeadlineOf returns the constant resetDeadline, extended if the node's watchdog device takes
// longer than it reports.
func resetDeadlineOf(n *node) time.Duration {
	reported := max(n.watchdog.Device, ha.DefaultDeviceTimeout)
	return resetDeadline + time.Duration(reported*(n.driver().factor-1))*time.Second
}
