package whatif

import (
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

const (
	// maxRounds ends a simulation in which a guest fails again and again.
	maxRounds = 60
	// fullRound is the time between two full rounds, in seconds.
	fullRound = 10
	// fencingRound is the number of seconds that a master takes to notice a fencing confirmation.
	fencingRound = 2
)

// master simulates the rounds of a master in a world.
//
// A snapshot has no history in which a master could have observed the locks. The simulated master
// therefore waits for them to expire, and the report substitutes the time that self-fencing
// timeouts and fence devices would take. Automatic rebalancing is not simulated, because it depends
// on the load over several rounds and on what guests will use on other nodes. Nor are the moves that even out
// a spread policy, which the master makes only when the cluster has come to rest.
type master struct {
	*world
	term     *fence.Term
	guests   gather.Guests
	in       *decide.Inputs // of the current round
	load     placement.Load
	pace     ha.Pace
	memory   decide.Memory
	commands string     // for the next round
	issued   int        // the number of commands issued, for generating UIDs
	changed  ha.Instant // when the last round began in which a service changed its state; 0: never
}

// run simulates a master until nothing changes any more, and returns how many seconds that takes.
// The wait for the fencing of lost nodes is skipped; the argument proven gives its duration in
// seconds.
func (w *world) run(confirmed ha.Seconds) (ha.Seconds, error) {
	if w.status.Extra["disarm"] != nil { // no pve-ha-go master would take over
		return 0, nil
	}
	w.running = true
	defer func() { w.running = false }()
	self, seen := w.survivor(), nodestate.LastSeen{} // the local node may be among the failed ones
	seen.Update(w.members, w.clock)
	detector := fence.NewDetector(self, w.clock, nil)
	detector.Configure(fence.Config{Corosync: w.fenceConfig.Corosync}, w.clock)
	w.status = new(*w.status)
	w.status.MasterNode = self
	load, restore := w.withoutBystanders()
	defer restore()
	m := &master{world: w, load: load, term: fence.NewTerm(detector, w.status, seen, w.clock), guests: gather.Guests{Source: w}}
	m.commands = w.queued
	// Run at least two rounds before advancing the clock. A master interprets a time jump right
	// after it first sees a node loss as a stall of its own process.
	if err := m.settle(2); err != nil || !w.waitsForLostNode() {
		return max(m.changed.Sub(w.began()), 0), err
	}
	before := m.changed
	w.clock = w.clock.Add(max(ha.LockLifetime, fence.ResetBound(w.longestSelfFenceTimeout())))
	resumed := w.clock
	if err := m.settle(1); err != nil {
		return 0, err
	}
	took := m.changed.Sub(resumed)
	if m.confirmFencing() {
		resumed = w.clock
		if err := m.settle(1); err != nil {
			return 0, err
		}
		took = max(took, m.changed.Sub(resumed))
	}
	if m.changed == before {
		return max(m.changed.Sub(w.began()), 0), nil
	}
	return confirmed + fencingRound + max(took, 0), nil
}

// settle runs at least the given number of rounds, and continues until a round changes nothing or
// maxRounds is reached.
func (m *master) settle(least int) error {
	for round := 1; round <= maxRounds; round++ {
		before := m.changed
		if err := m.round(); err != nil {
			return err
		}
		if busy := m.work(); !busy && m.changed == before && round >= least {
			break
		}
	}
	return nil
}

// round runs one round, and advances the clock to the next.
func (m *master) round() error {
	in := m.inputs(m.term.Nodes)
	in.Status.NodeStatus, _, _ = nodestate.States(in.Status.NodeStatus).Next(in.Nodes) // an invalid state stays
	in.Load = m.load
	in.Memory, in.Extra, in.Commands = m.memory, !m.pace.Full(m.clock, fullRound), m.commands
	in.Scheduling.AutoRebalance.Enabled = false
	m.in = in
	in.SplitBrainRisk = m.term.BeginRound(in.Nodes.Members)
	in.Revived = m.term.Revived(m.fencingView(in.Status), m.clock)
	m.guests.Begin(in, m.clock)
	plan, _, err := decide.Run(in, snapshotReader{Guests: &m.guests, master: m}, m.execute)
	if err != nil {
		return err
	}
	m.status = plan.Status
	m.memory = plan.Memory
	m.commands = ""
	m.status.Timestamp, m.memory.Established = m.wall(), true
	next := m.pace.Next(fullRound)
	if decide.NeedsEarlyRound(m.status, m.memory) {
		next = min(next, m.clock+fencingRound)
	}
	m.clock = max(m.clock, next)
	return nil
}

func (w *world) survivor() string {
	if nodes := w.nodes(); slices.ContainsFunc(nodes, w.isUp) {
		return nodes[slices.IndexFunc(nodes, w.isUp)]
	}
	return w.node
}

// waitsForLostNode reports whether any service is on an offline or failed node.
func (w *world) waitsForLostNode() bool {
	for _, s := range w.status.ServiceStatus {
		if !w.isUp(s.Node) {
			return true
		}
	}
	return false
}

func (w *world) longestSelfFenceTimeout() (longest ha.Timeouts) {
	for _, lrm := range w.lrms {
		if t := lrm.PublishedTimeouts(); t.SelfFenceTimeout() > longest.SelfFenceTimeout() {
			longest = t
		}
	}
	return longest
}

// confirmFencing supplies the fencing confirmation that services wait for, if it would arrive without the
// administrator: from a fence device, or from a master that treats every free lock as a confirmation. It
// reports whether it has supplied one.
func (m *master) confirmFencing() bool {
	if !m.status.TracksProtection() {
		return false
	}
	members := m.remaining()
	now, c := m.Model.status, m.fenceConfig
	trusts := !now.TracksProtection() && (m.isUp(now.MasterNode) || c.OnlyPerl)
	asked := map[string]bool{}
	for _, sid := range m.status.Proofs.Waiting {
		s := m.status.ServiceStatus[sid]
		if s == nil || asked[s.Node] {
			continue
		}
		node := s.Node
		asked[node] = true
		switches := now.TracksProtection() && now.Promise != 0 && m.HasDevice(node) && c.QuorumInhibit(members) == ""
		if m.down[node] && (trusts || switches) { // for a node that was already lost in the snapshot, these methods have evidently failed
			m.commands += ha.Command{Kind: ha.CommandConfirm, Node: node, Confirmation: ha.Confirmation{By: "whatif", Time: m.wall()}}.String() + "\n"
		}
	}
	return m.commands != ""
}
