package perlcrm

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// A guest that is not guarded may run on although its node is lost and the lock is free. Its
// service keeps its state, and goes on as before if the node comes back. Only a fence device
// or a person can prove that it does not run, which makes it guarded.

// deviceRetryPause is the time until the devices of such a node are tried again after all
// tries have failed, in seconds.
const deviceRetryPause = 300

// provable reports whether the lock of its node is proof for a service whose node is lost. If
// not, it takes the next step to get another proof.
func (s *service) provable() bool {
	switch {
	case !s.native() || s.lockProves(s.ServiceStatus):
		return true
	case s.config.Node != s.Node: // the guest has left, or a person has moved it
		s.fixLocation()
		return false
	}
	switch s.proveOff(s.Node) {
	case fence.Confirmed:
		s.Guarded = true
		return true
	case fence.Failed:
		s.unproven[s.sid] = true
	case fence.Pending:
	}
	return false
}

// lockProves reports whether the lock of its node is proof for a service. It is not if that node
// may have quorum. But a fencing that has begun had another proof, or a sound quorum.
func (r *round) lockProves(s *ha.ServiceStatus) bool {
	return s.Guarded && (r.prover.doubt == "" || s.State == ha.Fence || s.State == ha.Recovery)
}

// checkQuorum notes whether lost nodes may have quorum too, and logs a change.
func (r *round) checkQuorum() {
	doubt := r.prover.config.Doubt(r.members)
	if r.prover.unread {
		doubt = "the settings of the quorum cannot be read"
	}
	switch doubt {
	case r.prover.doubt:
	case "":
		r.log(ha.LevelNotice, "", "fencing: locks and promises count as proof again")
		r.prover.doubt = ""
	default:
		r.log(ha.LevelWarning, "", "fencing: no lock or promise is proof that a node is dead - %s", doubt)
		r.prover.doubt = doubt
	}
}

// proveOff takes the next step to prove that a node is off, once in a round.
func (r *round) proveOff(node string) fence.Outcome {
	outcome, asked := r.off[node]
	if asked {
		return outcome
	}
	switch h := r.agentLockHolder(node); {
	case r.confirmed(node):
		outcome = fence.Confirmed
	case r.prover.devicesSoon(h, r.status.Fencing):
		outcome = fence.Pending
	case r.env.Monotonic() < r.fencing.retryAt[node]:
		outcome = fence.Failed
	default:
		outcome = r.switchOff(h)
		// "fencing: both" distrusts a device that is the only witness, unless it was seen to act.
		doubted := outcome == fence.Confirmed && h.plan.NeedsBoth() && !r.prover.devices.FoundOn(node)
		if doubted {
			r.logNode(ha.LevelNotice, node, "fencing: with 'fencing: both', a device that finds node '"+node+"' off is no proof on its own")
		}
		r.fencing.switching[node] = r.prover.devices.Begun(node)
		if doubted || r.prover.devices.Spent(node) {
			outcome = fence.Failed
			r.fencing.switching[node], r.fencing.retryAt[node] = false, r.env.Monotonic()+deviceRetryPause
		}
	}
	r.off[node] = outcome
	return outcome
}

// confirmed reports whether a person has stated that a node is off.
func (m *Manager) confirmed(node string) bool {
	if m.status.Proofs == nil {
		return false
	}
	_, confirmed := m.status.Proofs.Confirmed[node]
	return confirmed
}

// confirmationSlack is how much older than the absence of its node a confirmation may seem, in
// seconds. The two are measured on different nodes.
const confirmationSlack = 5

// holds reports whether a node has been away all the time since a confirmation.
func (r *round) holds(node string, c ha.Confirmation) bool {
	return !r.members[node].Online && r.env.Now()-c.Time <= r.nodes.Away(node)+confirmationSlack
}

// confirm carries out the command with which a person states that a node is off.
func (r *round) confirm(node string, c ha.Confirmation, line string) {
	switch {
	case !r.native():
		r.log(ha.LevelErr, "", "unable to parse crm command: %s", line)
	case r.members[node].Online:
		r.refuseNode(ha.LevelErr, node, "crm command error - node is a member of the cluster: "+line)
	case !r.holds(node, c):
		r.refuseNode(ha.LevelErr, node, "crm command error - node may have been back since, or the clocks differ: "+line)
	default:
		if r.status.Proofs.Confirmed == nil {
			r.status.Proofs.Confirmed = map[string]ha.Confirmation{}
		}
		r.status.Proofs.Confirmed[node] = c
		r.logNode(ha.LevelWarning, node, fmt.Sprintf("fencing: %s confirms that node '%s' is off (given at %s)",
			c.By, node, time.Unix(int64(c.Time), 0).UTC().Format(time.RFC3339)))
	}
}

// expireProofs drops what was said about nodes that have been seen again. A new master cannot
// rule that out for the time before it began to watch.
func (r *round) expireProofs() {
	if !r.native() {
		return
	}
	maps.DeleteFunc(r.status.Proofs.Confirmed, func(node string, c ha.Confirmation) bool { return !r.holds(node, c) })
	maps.DeleteFunc(r.fencing.retryAt, func(node string, _ ha.Epoch) bool { return r.members[node].Online })
	clear(r.fencing.switching)
	if !r.replayed {
		r.checkQuorum()
	}
}

// reportWaiting puts the services that wait for proof into the status. When some of a node
// begin to wait, it says so in the log and in a notification.
func (r *round) reportWaiting() {
	if !r.native() {
		return
	}
	over := func(sid ha.SID) bool {
		s := r.services[sid]
		return s == nil || r.lockProves(s) || r.members[s.Node].Online
	}
	waiting, news := slices.DeleteFunc(r.status.Proofs.Waiting, over), map[string][]ha.SID{}
	for _, sid := range slices.DeleteFunc(slices.Sorted(maps.Keys(r.unproven)), over) {
		if _, known := slices.BinarySearch(waiting, sid); !known {
			news[r.services[sid].Node] = append(news[r.services[sid].Node], sid)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(news)) {
		waiting = append(waiting, news[node]...)
		r.nodes.NotifyWaiting(node, news[node], fencer{r.env, r})
	}
	slices.Sort(waiting)
	r.status.Proofs.Waiting = slices.Compact(waiting)
}
