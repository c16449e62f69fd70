package perllrm

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/release"
)

// readManager reads the status of the master: the orders, and the requested mode of this
// node.
func (l *LRM) readManager() bool {
	ms, err := l.env.ReadManagerStatus()
	if l.unread = err != nil; l.unread {
		l.complainAboutStatus(err)
		return false
	}
	l.statusError = ""
	node := l.env.NodeName()
	l.door.note(ms)
	l.manager, l.services = ms, l.withOwnGuests(ms.ServiceStatus)
	l.nodeState, l.nodeStates, l.cluster = ms.NodeStatus[node], ms.NodeStatus, ms.Cluster()
	if ms.Timestamp != l.stamp {
		l.stamp, l.stampRead = ms.Timestamp, l.env.Monotonic()
	}
	rearmed := l.mode == ha.ModeDisarm && ms.Disarm == nil && l.holdsLock()
	if l.stopping && !rearmed {
		return true // the mode tells the master how the LRM ends
	}
	switch {
	case ms.NodeRequest[node].Maintenance && (ms.Disarm == nil || !l.cfg.native()):
		l.mode = ha.ModeMaintenance
	case ms.Disarm != nil:
		l.mode = ha.ModeDisarm
	case l.mode == ha.ModeMaintenance || l.mode == ha.ModeDisarm:
		l.mode = ha.ModeActive
	}
	if l.stopping {
		l.beginStop() // the services are active again, so decide again how to end
	}
	return true
}

// complainAboutStatus logs why there are no orders. If the file is damaged, an
// administrator has to restore it, so that is logged only once.
func (l *LRM) complainAboutStatus(err error) {
	var file *ha.StatusError
	if l.cfg.native() && errors.As(err, &file) {
		if l.statusError == err.Error() {
			return
		}
		l.statusError = err.Error()
	}
	l.complain(ha.LevelErr, "", "updating service status from manager failed: %v", err)
}

// lastStatus is the last status that was written.
type lastStatus struct {
	content []byte // without its timestamp; nil: unknown
	mode    ha.LRMMode
	guards  []string
	at      ha.Epoch // on the monotonic clock
	ahead   ha.Epoch // wall clock minus monotonic clock
}

// clockSlack is how much the difference of both clocks may change by rounding, in seconds.
// If it changes more, the wall clock was set.
const clockSlack = 2

// announce writes the first status of the process. If the lock must be taken before, the
// status is written later.
func (l *LRM) announce() bool {
	if l.cfg.native() {
		if !l.readManager() {
			return false
		}
		if !l.look() { // the status must not say that no guest is here, or that no migration is open
			l.migrations.recall()
			l.warden.take(l.manager, l.orders.queue)
		}
		if l.frozenWithoutLock() {
			return l.amendStatus()
		}
		l.takeTurns() // other nodes trust this status
	}
	l.cfg.Process.statusWritten = l.publish()
	return l.cfg.Process.statusWritten
}

// statusRefresh is the greatest age of an unchanged status, in seconds. It is written again
// in the last full round before. The status commands of both stacks show an LRM as dead if
// its status is older than 30 seconds by their own clock. So the clocks of two nodes may
// differ by 8. (From 3 on the node that is behind logs "detected time drift!".) The Perl
// stack writes the status in every round, which wears out disks.
const statusRefresh = 22

// writeStatus writes state, mode and results for the master if they have changed, or if the
// status is about to become too old.
func (l *LRM) writeStatus() {
	l.look()
	if l.frozenWithoutLock() {
		l.amendStatus()
		return
	}
	last := l.written
	now := l.env.Monotonic()
	step := l.env.Now() - now - last.ahead
	changed := last.content == nil || !bytes.Equal(last.content, l.content()) ||
		step > clockSlack || step < -clockSlack // with the old timestamp the LRM would seem dead
	// due: the status would be too old in the next full round. Each write of a node that waits for newer
	// files brings its own closer to winning over them.
	due := l.round.full && (!l.cfg.native() || now+l.roundTime()-last.at > statusRefresh && (l.answer.Awaits == nil || l.holdsLock()))
	if (changed || due) && !l.publish() || !l.cfg.native() {
		return
	}
	l.warden.settle(l.manager, func() { l.warden.take(l.manager, l.orders.queue) })
}

// look finds out what the status has to say to the other LRMs, and reports whether it could. The guests are
// listed after the questions were read, so that an answer stands for a list that is as new.
func (l *LRM) look() bool {
	if !l.cfg.native() || !l.round.consistent {
		return false
	}
	answer, known := l.env.Answer()
	if known {
		l.answer = answer
		l.migrations.follow(l.manager)
		l.waits.update(waitsNow(l.env, l.services, l.retries.unfinished, l.turns.held, l.warden.holders))
		l.warden.take(l.manager, l.orders.queue)
		l.warden.alertOfWait(answer)
	}
	return known
}

func (l *LRM) status() *ha.LRMStatus {
	promise := l.promise()
	status := &ha.LRMStatus{
		State: l.state, Mode: l.mode, Promise: ha.PromiseKey(promise), Watchdog: promise,
		Guards: l.guards(), Results: maps.Clone(l.orders.results),
	}
	if l.cfg.native() {
		status.Release = release.Equal // the packages of the node may be older or newer
		status.Guests, status.Answer = l.warden.guests, l.answer
		status.Migrations, status.Waits = maps.Clone(l.migrations.open), l.waits.of
		status.WatchdogClosed = !l.lock.Armed()
		if status.WatchdogClosed && l.mode == ha.ModeShutdown && len(status.Guests)+len(l.orders.queue)+l.failedStops == 0 {
			status.Farewell = l.shutdown.farewell()
		}
		if l.mode == ha.ModeDisarm && l.manager.NodeRequest[l.env.NodeName()].Maintenance {
			// Any master takes another mode for the end of the maintenance, and sends the guests back.
			if status.Mode = ha.ModeMaintenance; l.state == ha.LRMActive {
				status.State = ha.LRMMaintenance
			}
		}
	}
	status.Boot, status.Order = l.cfg.Boot, l.turns.own
	status.Health = l.healthStatus()
	status.DropAdvice(ha.MaxStatusSize)
	status.Shrink(ha.MaxStatusSize)
	return status
}

func (l *LRM) content() []byte { return l.status().Encode() }

// publish writes the status. It returns false if that failed.
func (l *LRM) publish() bool { return l.publishAs(l.status()) }

func (l *LRM) publishAs(status *ha.LRMStatus) bool {
	if !l.env.Quorate() {
		return false
	}
	l.written = lastStatus{}
	now := l.env.Monotonic()
	content := status.Encode()
	status.Timestamp = l.env.Now()
	ahead := status.Timestamp - now
	l.door.answers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(l.door.answers, status.Guards))))
	if err := l.env.WriteLRMStatus(status); err != nil {
		l.complain(ha.LevelErr, "", "unable to write lrm status file - %v", err)
		return false
	}
	l.door.answers = status.Guards
	l.written = lastStatus{content: content, mode: l.mode, guards: status.Guards, at: now, ahead: ahead}
	return true
}

// fenceRequested reports whether the master wants this node fenced.
func (l *LRM) fenceRequested() bool {
	return l.nodeState == ha.NodeFence || ha.CountFencedServices(l.services, l.env.NodeName()) > 0
}

// activeServices returns how many services keep this node busy.
func (l *LRM) activeServices() int {
	return ha.CountActiveServices(l.services, l.env.NodeName())
}

// frozenServices returns how many services of this node are frozen.
func (l *LRM) frozenServices() int {
	n := 0
	for _, s := range l.services {
		if s.Node == l.env.NodeName() && s.State == ha.Freeze {
			n++
		}
	}
	return n
}

// defersDisarm reports whether a disarm waits for a service of this node, or for one that
// is moved here. A move here needs the lock.
func (l *LRM) defersDisarm() bool {
	here := l.env.NodeName()
	for _, s := range l.services {
		if (s.Node == here || l.cfg.native() && s.Target == here) && s.State.DefersDisarm() {
			return true
		}
	}
	return false
}

// hasServices reports whether a service in any state is on this node, or is moved here. It
// may run here already.
func (l *LRM) hasServices() bool {
	for _, s := range l.services {
		if s.Node == l.env.NodeName() || l.cfg.native() && s.Target == l.env.NodeName() {
			return true
		}
	}
	return false
}
