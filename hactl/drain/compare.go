package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// regression is something that is worse than in the baseline.
type regression struct {
	Objection
	// unfit is the node that must not get guests because of it, or "".
	unfit string
	// slow means that it can take as long as a boot to recover. It gets the timeout of the run instead of settleTime.
	slow bool
	// lasts means that it does not end by itself.
	lasts bool
	// hasTask means that a running task explains it, so that waiting counts as progress.
	hasTask bool
}

// settleTime is how long a regression may last before the run halts. A link needs time to come up after a boot, and a guest
// to restart.
const settleTime = 2 * time.Minute

// comparison has all regressions that the administrator has not accepted.
type comparison struct {
	regressions []regression
	overdue     bool // one of them has lasted for settleTime
	hasTask     bool
}

func (c comparison) objections() (all []Objection) {
	for _, r := range c.regressions {
		all = append(all, r.Objection)
	}
	return all
}

// disqualifies reports whether a node must not get guests.
func (c comparison) disqualifies(node string) bool {
	return slices.ContainsFunc(c.regressions, func(r regression) bool { return r.unfit == node })
}

// compare compares the cluster with the baseline.
func (d *driver) compare(ctx context.Context, v view) (c comparison) {
	var all []regression
	for _, node := range onlineNodes(v.Snapshot) {
		all = append(all, d.compareNode(v, node)...)
	}
	for _, sid := range d.guestsToRun() {
		if r, isWorse := d.compareGuest(v, sid); isWorse {
			all = append(all, r)
		}
	}
	findings := d.findings(ctx, v)
	for _, key := range slices.Sorted(maps.Keys(findings)) {
		if f := findings[key]; !slices.Contains(d.run.Baseline.Findings, key) {
			all = append(all, regression{Objection: about(guestFault, f.sid, f.text), unfit: v.Home(f.sid)})
		}
	}
	now, since := d.Clock.Now(), map[string]time.Time{}
	for _, r := range all {
		if _, isRepeated := since[r.Name]; isRepeated || d.run.Options.Accepts(r.Name) {
			continue
		}
		began, isOld := d.worseSince[r.Name]
		if !isOld || r.hasTask {
			began = now
		}
		since[r.Name] = began
		c.regressions = append(c.regressions, r)
		c.hasTask = c.hasTask || r.hasTask
		c.overdue = c.overdue || r.lasts || !r.slow && now.Sub(began) >= settleTime
	}
	d.worseSince = since
	return c
}

// requireNoWorse adds the regressions and the failures of guests to p, and reports whether there are none. It halts the run
// for a failure or a regression that lasts, once no task is running.
func (d *driver) requireNoWorse(ctx context.Context, p *pending, v view) (isNoWorse bool, _ error) {
	c, failures := d.compare(ctx, v), d.failures()
	all := slices.Concat(failures, c.objections())
	p.object(all...)
	p.busy = p.busy || c.hasTask
	if (failures != nil || c.overdue) && len(d.jobs) == 0 {
		return false, haltFor(all)
	}
	return len(all) == 0, nil
}

func (d *driver) compareNode(v view, node string) (all []regression) {
	before, isRecorded := d.run.Baseline.Nodes[node]
	host := v.host(node)
	switch {
	case !isRecorded:
		return nil
	case host.Err != nil:
		return []regression{{Objection: Objection{Name: nameOf(nodeSilent, node), Text: host.Err.Error()}, unfit: node, slow: true}}
	}
	add := func(kind record.PartKind, part, text string) {
		objection := Objection{Name: partName(kind, node, part), Text: text}
		all = append(all, regression{Objection: objection, unfit: node, slow: kind == record.Storage})
	}
	// A guest that the run has shut down may be the server of a storage.
	hasStoppedGuests := slices.ContainsFunc(d.run.Turn.Guests, func(g record.Guest) bool { return g.Stopped })
	conditions := conditionsOf(v.LRM(node))
	for _, kind := range slices.Sorted(maps.Keys(before.Monitored)) {
		isExpected := kind == record.Storage && hasStoppedGuests && d.isBeforeReboot()
		for _, part := range slices.Sorted(maps.Keys(before.Monitored[kind])) {
			if fault := conditions[kind][part].Fault; fault != "" && !isExpected {
				add(kind, part, fmt.Sprintf("%s '%s' no longer works on %s: %s", kind, part, node, fault))
			}
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(before.Parts)) {
		now, isKnown := host.Parts[kind]
		for _, part := range slices.Sorted(maps.Keys(before.Parts[kind])) {
			switch had := before.Parts[kind][part]; {
			case now[part] >= had:
			case isKnown:
				add(kind, part, describeLoss(kind, node, part, had, now[part]))
			default:
				add(kind, part, fmt.Sprintf("%s '%s' can no longer be checked on %s", kind, part, node))
			}
		}
	}
	return all
}

func describeLoss(kind record.PartKind, node, part string, had, has int) string {
	switch kind {
	case record.Link:
		return fmt.Sprintf("%s on %s has lost an uplink: %d working now, %d before", part, node, has, had)
	case record.Multipath:
		return fmt.Sprintf("the multipath device %s on %s has lost a path: %d active now, %d before", part, node, has, had)
	case record.Network:
		return fmt.Sprintf("%s has lost its connection to the network %s", node, part)
	case record.Bridge, record.Service, record.Storage:
	}
	return fmt.Sprintf("%s '%s' is no longer active on %s", kind, part, node)
}

// compareGuest checks that a guest still runs. One that somebody has stopped or removed is taken out of the baseline.
func (d *driver) compareGuest(v view, sid ha.SID) (r regression, isWorse bool) {
	entry, home := d.run.Turn.Guest(sid), v.Home(sid)
	now, isKnown := v.guest(sid)
	hasFailure := d.progress[sid] != nil && d.progress[sid].isHarmed
	switch {
	case home == "":
		delete(d.run.Baseline.Running, sid)
		return r, false
	case entry != nil && (entry.Stopped || entry.InTransit), hasFailure:
		return r, false
	case !v.Online[home]:
		r.Objection = Objection{Name: nameOf(nodeSilent, home), Text: fmt.Sprintf("%s is on %s, which has gone offline", sid, home)}
		r.slow = true
		return r, true
	case now.works(), v.host(home).Err != nil: // compareNode reports the second
		return r, false
	case entry != nil && !isKnown: // the turn waits for it
		return r, false
	case now.Running && !d.run.Baseline.Running[sid]: // it was paused before
		return r, false
	case !isKnown, v.host(home).isWorkingOn(sid): // such as a start, or a backup in stop mode
		r.Objection = about(guestDown, sid, fmt.Sprintf("%s does not run on %s yet", sid, home))
		r.slow, r.hasTask = true, v.host(home).isWorkingOn(sid)
		return r, true
	case v.wasStoppedOnPurpose(sid):
		d.excuse(sid)
		d.step("%s has been stopped by somebody else, and is not started again", sid)
		return r, false
	}
	if service := v.Service(sid); service.Status.State == ha.Error {
		r.Objection, r.lasts = about(guestDown, sid, describeError(service, "")), true
		return r, true
	}
	state, remedy := "does not run", "start it"
	if now.Running {
		state, remedy = fmt.Sprintf("is in the state '%.40s'", now.Paused), "resume it"
	}
	r.Objection = about(guestDown, sid, fmt.Sprintf("%s ran before, and %s on %s now: find out why, and %s", sid, state, home, remedy))
	return r, true
}

// wasStoppedOnPurpose reports whether a request or a task explains why a guest does not work.
func (v view) wasStoppedOnPurpose(sid ha.SID) bool {
	task, _ := v.lastTask(sid, v.Home(sid), StartTask, StopTask, PauseTask, RebootTask, MigrateTask)
	now, _ := v.guest(sid)
	switch {
	case now.Running:
		return task.Kind == PauseTask
	case isManaged(v.Snapshot, sid):
		return !isWanted(v.Service(sid))
	}
	return task.Kind == StopTask
}

// excuse notes that a guest need not run any more.
func (d *driver) excuse(sid ha.SID) {
	delete(d.run.Baseline.Running, sid)
	if g := d.run.Turn.Guest(sid); g != nil {
		g.Excused, g.InTransit, g.Unready = true, false, false
	}
}
