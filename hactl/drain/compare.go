package drain

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// recoveryTime is how long a regression may last before the run halts. A link needs time to come up after a boot, and a guest
// to restart.
const recoveryTime = 2 * time.Minute

// compare objects to everything that is worse than in the baseline.
func (s *step) compare() {
	var all []Objection
	for _, node := range onlineNodes(s.Snapshot) {
		all = append(all, s.compareNode(node)...)
	}
	for _, sid := range s.guestsToRun() {
		all = append(all, s.compareGuest(sid)...)
	}
	now := findings(s.Snapshot)
	for _, key := range slices.Sorted(maps.Keys(now)) {
		if f := now[key]; !slices.Contains(s.run.Baseline.Findings, key) {
			all = append(all, Objection{Name: nameOf(guestFault, f.sid), Text: f.text, weight: worse, unfit: s.Home(f.sid)})
		}
	}
	names := map[string]bool{}
	for _, o := range standing(all, s.run.Options) {
		if names[o.Name] {
			continue
		}
		names[o.Name], s.heldUp = o.weight == worse, true
		if o.weight == worse && s.age(o.Name) >= recoveryTime {
			o.weight = failed
		}
		s.hasLastingRegression = s.hasLastingRegression || o.weight == failed
		s.object(o)
	}
	maps.DeleteFunc(s.run.since, func(key string, _ time.Time) bool { return !names[key] && !slices.Contains(s.run.Online, key) })
}

func (s *step) compareNode(node string) (all []Objection) {
	before, isRecorded := s.run.Baseline.Nodes[node]
	host := s.host(node)
	switch {
	case !isRecorded:
		return nil
	case host.Err != nil:
		return []Objection{{Name: nameOf(nodeSilent, node), Text: host.Err.Error(), weight: lacking, unfit: node}}
	}
	isDown := func(sid ha.SID) bool { return s.Home(sid) == node && !host.Guests[sid].Running }
	if !slices.ContainsFunc(s.guestsToRun(), isDown) {
		before.Boot = host.Boot.ID
		s.run.Baseline.Nodes[node] = before
	}
	add := func(kind record.PartKind, part, text string) {
		o := Objection{Name: partName(kind, node, part), Text: text, weight: worse, unfit: node}
		if kind == record.Storage {
			o.weight = lacking
		}
		all = append(all, o)
	}
	if why := s.LRM(node).WhyUnfit(); why != "" && s.isSuspect(node) {
		add(record.Service, "pve-ha-lrm", platform.Sprintf("%s cannot run {guests}, because %s", node, why))
	}
	// A guest that the run has shut down may be the server of a storage.
	hasStoppedGuests := slices.ContainsFunc(s.turn.Guests, func(g record.Guest) bool { return s.isStopped(g.SID) && g.State != record.Up })
	conditions := conditionsOf(s.LRM(node))
	for _, kind := range slices.Sorted(maps.Keys(before.Monitored)) {
		isExpected := kind == record.Storage && hasStoppedGuests && s.isLeaving()
		for _, part := range slices.Sorted(maps.Keys(before.Monitored[kind])) {
			if fault := conditions[kind][part].Fault; fault != "" && !isExpected {
				add(kind, part, fmt.Sprintf("%s '%s' no longer works on %s: %s", kind, part, node, fault))
			}
		}
	}
	hasRebooted := node == s.node && s.turn.Boot != "" && s.turn.Boot != host.Boot.ID
	for _, kind := range slices.Sorted(maps.Keys(before.Parts)) {
		now, isKnown := host.Parts[kind]
		for _, part := range slices.Sorted(maps.Keys(before.Parts[kind])) {
			_, exists := now[part]
			switch had := before.Parts[kind][part]; {
			case now[part] >= had:
			case !isKnown:
				add(kind, part, fmt.Sprintf("%s '%s' can no longer be checked on %s", kind, part, node))
			case kind == record.Multipath && !exists && !hasRebooted: // some storages remove the device of a guest that has left
				delete(before.Parts[kind], part)
			default:
				add(kind, part, describeLoss(kind, node, part, had, now[part]))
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

// compareGuest checks that a guest still runs, unless the run is at work on it. It leaves the baseline if somebody has stopped or
// removed it, or if it has ended where neither a move nor an update can be the cause.
func (s *step) compareGuest(sid ha.SID) []Objection {
	g, belongs := s.member(sid)
	home, service := s.Home(sid), s.Service(sid)
	now, isKnown := s.guest(sid)
	isWorkedOn := s.host(home).isWorkingOn(sid)
	down := func(w weight, format string, args ...any) []Objection {
		o := objectf(w, format, args...).named(nameOf(guestDown, sid))
		if s.hasJustArrived(sid) && !s.isStopped(sid) {
			o.unfit = home
		}
		return []Objection{o}
	}
	if now.Running || home == "" {
		delete(s.run.Baseline.LeftDown, sid)
	}
	switch {
	case home == "":
		delete(s.run.Baseline.Running, sid)
	case belongs && (g.damage != unharmed || !g.State.Is(record.Up, record.Arrived, record.Booting)):
	case !s.Online[home] && s.urgent: // the halt names the node and the guest
	case !s.Online[home]:
		return []Objection{objectf(lacking, "%s is on %s, which has gone offline", sid, home).named(nameOf(nodeSilent, home))}
	case now.works(), s.host(home).Err != nil: // compareNode reports the second
	case belongs && !isKnown: // the turn waits for it
	case now.Running && !s.run.Baseline.Running[sid]: // it was paused before
	case isWorkedOn: // such as a start, or a backup in stop mode
		return down(foreign, "%s does not run on %s yet", sid, home)
	case !isKnown:
		return down(lacking, "%s does not run on %s yet", sid, home)
	case s.wasStoppedOnPurpose(sid):
		s.excuse(sid)
		s.say("%s has been stopped by somebody else, and is not started again", sid)
	case service.Status.State == ha.Error:
		return []Objection{describeError(service, "")}
	case now.Running:
		return down(worse, "%s ran before, and is in the state '%.40s' on %s now: find out why, and resume it", sid, now.Paused, home)
	case s.isUnrelatedEnd(sid):
		s.excuse(sid)
		s.say("%s has ended on %s, which this run has not changed, and is not started again", sid, home)
	default:
		return down(worse, "%s ran before, and does not run on %s now: find out why, and start it", sid, home)
	}
	return nil
}

// isUnrelatedEnd reports whether a guest outside HA may have shut itself down, and says nothing about the run.
func (s *step) isUnrelatedEnd(sid ha.SID) bool {
	home := s.Home(sid)
	mayBeOurs := s.run.Baseline.LeftDown[sid] || s.isSuspect(home) || s.hasGoneDown(home)
	return !isManaged(s.Snapshot, sid) && !mayBeOurs
}

// hasGoneDown reports whether a node is shutting down, or has booted since all its guests last ran.
func (s *step) hasGoneDown(node string) bool {
	before, now := s.run.Baseline.Nodes[node].Boot, s.host(node).Boot
	return now.Stopping || before != "" && before != now.ID
}

// wasStoppedOnPurpose reports whether a request or a task explains why a guest does not work.
func (s *step) wasStoppedOnPurpose(sid ha.SID) bool {
	task := s.lastTask(sid, s.Home(sid), StartTask, StopTask, PauseTask, RebootTask, MigrateTask)
	now, _ := s.guest(sid)
	switch {
	case now.Running:
		return task.Kind == PauseTask
	case isManaged(s.Snapshot, sid):
		return !isWanted(s.Service(sid))
	}
	return task.Kind == StopTask && !s.hasGoneDown(s.Home(sid)) // the shutdown of a node has such tasks too
}
