package perlcrm

import (
	"maps"
	"slices"

	"pveha/cfgparse/policy"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// round is one round of the master: what it reads once and then goes by. Its
// phases are methods.
type round struct {
	*Manager
	extra bool     // an event brought it, see Manager.ExtraRound
	began ha.Epoch // by the monotonic clock

	members  map[string]nodestate.Member
	statuses map[string]*ha.LRMStatus // of the LRMs, by node; nil if it cannot be read
	modes    map[string]ha.LRMMode    // of the LRMs, by node
	results  map[string]ha.Result     // of all LRMs, by the UID of the order

	off      map[string]fence.Outcome // by node, see proveOff
	unproven map[ha.SID]bool          // services for which there is no proof

	configured map[ha.SID]ha.ServiceConfig
	usage      usage.Usage     // of the nodes that are online
	only       map[ha.SID]bool // the services to work on; nil: all
	held       map[ha.SID]bool // services that count as wanted stopped, see stepCluster
	noneClosed bool            // no online node is closed; false: not known
	dropped    []string        // commands that were not understood, quoted
	groupLog   []ha.Entry      // of the try to migrate groups to rules
	newRules   bool            // rules or groups have changed since the last round
	free       *freeBytes      // in the status; nil until it is needed
	retried    bool            // a failed write of the status, see caughtUp

	asked    Advisor         // nil until it is needed
	policies *policy.Applied // the same

	inputs   Inputs // what it has gone by so far
	replayed bool   // inputs are those of an earlier round, see Replay
}

// Round is one full round of the master: read, decide, write manager_status.
// After an error the status in memory may be newer than the written one. The next
// round goes on from memory.
func (m *Manager) Round() error {
	clear(m.logged.complaints)
	clear(m.recovered)
	return (&round{Manager: m}).observe()
}

// ExtraRound is a round that an event brought between two full ones. It decides as
// they do, but does not count, does not renew orders that were carried out, and
// does not write an unchanged status.
func (m *Manager) ExtraRound() error {
	return (&round{Manager: m, extra: true}).observe()
}

func (r *round) run() error {
	r.began = r.env.Monotonic()
	members, err := r.env.Members()
	if err != nil {
		return err
	}
	r.members, r.off, r.unproven = members, map[string]fence.Outcome{}, map[ha.SID]bool{}
	maps.Copy(r.off, r.inputs.Off)
	if r.nodes.Changed(members) {
		r.rules = nil
	}
	if err := r.readLRMs(); err != nil {
		return err
	}
	if err := r.updateNodes(members); err != nil {
		return err
	}
	r.adoptGuards()
	r.expireProofs()
	r.ageFences()
	if err := r.readNewLRMs(); err != nil {
		return err
	}
	r.noneClosed = !slices.ContainsFunc(r.nodes.OnlineNodes(), r.closed)
	if self := r.env.NodeName(); !r.nodes.Operational(self) && (!r.native() || r.nodes.State(self) != ha.NodeFence) {
		r.complain(ha.LevelInfo, "", "master seems offline")
		return nil
	}
	if err := r.readConfig(); err != nil {
		return err
	}
	defer r.announceDropped()
	if err := r.takeCommands(); err != nil {
		return err
	}
	r.lock.Progress() // the commands may have waited for the lock of the configuration
	if err := r.stepCluster(); err != nil {
		return err
	}
	r.updateGuards()
	if r.status.Disarm != nil {
		done, err := r.disarm()
		if done || err != nil {
			return err
		}
	} else {
		r.balance()
	}
	r.fullyDisarmed = false
	if err := r.settle(); err != nil {
		return err
	}
	r.reportWaiting()
	return r.writeStatus()
}

// updateNodes updates the node states. A node in a state that only a newer stack
// knows is left as it is.
func (r *round) updateNodes(members map[string]nodestate.Member) error {
	err := r.nodes.Update(members, r.modes)
	if err != nil && r.native() {
		r.logProblem("nodes", ha.Entry{Level: ha.LevelErr, Text: err.Error() + ", left as it is"})
		return nil
	}
	return err
}

// maxPasses is far more than any service needs to go through its lifecycle.
const maxPasses = 100

// settle steps every service and fences nodes until nothing changes any more:
// a service may go through several states in one round. The limit ends a round in
// which a service changes for ever, and would keep the watchdog alive by what looks
// like progress.
func (r *round) settle() error {
	for range maxPasses {
		stepped, err := r.stepServices()
		if err != nil {
			return err
		}
		fenced, err := r.fenceNodes()
		if err != nil {
			return err
		}
		if !stepped && !fenced {
			return nil
		}
	}
	r.log(ha.LevelErr, "", "services do not come to rest, going on in the next round")
	return nil
}

func (r *round) stepServices() (changed bool, err error) {
	for _, sid := range r.sids() {
		if r.only != nil && !r.only[sid] {
			continue
		}
		s := r.service(sid)
		before := s.State
		if err := s.freezeFirst(); err != nil {
			return changed, err
		}
		if err := s.step(); err != nil {
			return changed, err
		}
		if err := s.freezeForRestart(); err != nil {
			return changed, err
		}
		if s.State != before {
			changed = true
		}
		r.lock.Progress()
	}
	return changed, nil
}
