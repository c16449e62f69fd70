package perlcrm

import (
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// fencing is what the master knows about the death of nodes.
type fencing struct {
	inherited   map[string]bool     // see inheritedRecoveries
	masterSince ha.Epoch            // when this master took over
	since       map[string]ha.Epoch // when this master began to fence a node
	returned    map[string]bool     // shared with the CRM, see CRM.returned
	switching   map[string]bool     // the devices of a node are at work for a service that is not guarded
	retryAt     map[string]ha.Epoch // when they are tried again
}

// lost reports whether a node has been offline for long enough to be fenced. The first call
// for a node starts its fence delay.
func (r *round) lost(node string) bool {
	return r.finding(&r.inputs.Lost, node, func(node string) bool {
		if r.goingDown() { // a fencing defers the disarm, so it begins only when it can end at once
			return r.cluster().Stopping() && !r.members[node].Online && r.proofIsDue(node) && !r.isBack(node)
		}
		return (r.nodes.OfflineForLongOrStartClock(node) || r.lostEarly(node)) && !r.isBack(node)
	})
}

// isBack reports whether a node has joined again since this round read the members. A round
// that was held up must not begin to fence it. The Perl stack does not ask again.
func (r *round) isBack(node string) bool {
	if !r.native() || r.env.Monotonic() == r.began || r.nodes.State(node) == ha.NodeFence {
		return false
	}
	members, err := r.env.Members()
	return err == nil && members[node].Online
}

// fenceNodes tries to fence every node that has to be fenced, and moves the services
// of fenced nodes to state recovery.
func (r *round) fenceNodes() (changed bool, err error) {
	fenced := map[string]bool{}
	for _, sid := range r.sids() {
		s := r.services[sid]
		if s.State != ha.Fence {
			continue
		}
		done, tried := fenced[s.Node]
		if !tried {
			if done, err = r.fence(s.Node); err != nil {
				return changed, err
			}
			r.lock.Progress()
			fenced[s.Node] = done
		}
		if !done {
			continue
		}
		if err := r.service(sid).move(ha.Recovery); err != nil {
			return changed, err
		}
		changed = true
	}
	for _, node := range r.nodes.Nodes() {
		if _, tried := fenced[node]; tried || r.nodes.State(node) != ha.NodeFence {
			continue
		}
		// An administrator has removed its services. The node must not stay in
		// this state for ever.
		text := "node '" + node + "' in fence state but no services to-fence! admin interference?!"
		if r.logged.complaints.due(text, !r.extra) {
			r.logNode(ha.LevelNotice, node, text)
		}
		done, err := r.fence(node)
		if err != nil {
			return changed, err
		}
		changed = changed || done
	}
	return changed, nil
}

func (r *round) fence(node string) (bool, error) {
	if r.nodes.State(node) != ha.NodeFence {
		r.fencing.since[node] = r.env.Monotonic()
	}
	done, err := r.nodes.FenceNode(node, fencer{r.env, r})
	if done {
		r.countFence(node)
	}
	return done, err
}

// fencer is the environment, with the master's conditions for an agent lock.
type fencer struct {
	Env
	round *round
}

func (f fencer) AgentLock(node string) (bool, error) {
	return f.round.finding(&f.round.inputs.Dead, node, f.round.proveDead), nil
}

// takeAgentLock takes the agent lock of a node if it is free or has expired. Before that, the
// written status must not call the node online any more, as the status of the last
// master may do: an LRM takes its lock back when it finds the lock taken and its node
// online.
func (r *round) takeAgentLock(node string) bool {
	if !r.mayBeDead(node) || !r.caughtUp() {
		return false
	}
	if r.native() && r.written.nodes[node] == ha.NodeOnline && r.writeStatus() != nil {
		return false // the write at the end of the round logs the error
	}
	return r.env.AgentLock(node)
}

// minFencing is [fence.MinAway] for a node that came back while it was to be fenced, counted
// from the begin of the fencing: its LRM reads of that within a round.
const minFencing = 110

// mayBeDead reports whether a node that is being fenced has had the time to die. For a
// node that was in state fence already when this master took over, the time counts
// from then. The Perl stack relies on the lock alone.
func (r *round) mayBeDead(node string) bool {
	since, known := r.fencing.since[node]
	if !known {
		since = r.fencing.masterSince
	}
	away := fence.TimeToDie(r.lrm(node).promise)
	return !r.native() || r.agentLockHolder(node).farewell != "" || r.nodes.Away(node) >= away && !r.prover.watch.WasBack(node, away) ||
		r.env.Monotonic()-since >= minFencing
}
