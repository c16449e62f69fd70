package whatif

import (
	"slices"
	"strconv"

	"pveha/crm"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

const (
	// maxRounds ends a simulation in which a guest fails again and again.
	maxRounds = 60
	// fencingRound is after how many seconds a master that waits for a proof notices it.
	fencingRound = 2
)

// master is a CRM in a world.
type master struct {
	*crm.CRM
	world   *world
	changed ha.Epoch // when the last round began in which a service changed its state; 0: never
}

// run runs a master until nothing changes any more, and returns after how many seconds that is.
// The wait for lost nodes, in which nothing happens, is skipped and counts as proven seconds.
func (w *world) run(proven ha.Epoch) (ha.Epoch, error) {
	local := *w.Snapshot
	local.node = w.survivor() // the local node may be among the failed ones
	w.Snapshot, w.running = &local, true
	defer func() { w.running = false }()

	m, orders := &master{world: w}, 0
	m.CRM = crm.New(w, crm.Config{
		NewUID: func(ha.ServiceState) string {
			orders++
			return "whatif-" + strconv.Itoa(int(w.now)) + "-" + strconv.Itoa(orders)
		},
		OnChange: func(ha.SID, ha.ServiceState, ha.ServiceState) { m.changed = w.clock },
	})
	// Two rounds, as a master takes a gap after its first sight of a loss for a pause of its own.
	if err := m.settle(2); err != nil || !w.waitsForLostNode() {
		return max(m.changed-w.now, 0), err
	}
	before := m.changed
	w.clock += max(ha.LockLifetime, fence.TimeToDie(w.longestPromise()))
	resumed := w.clock
	if err := m.settle(1); err != nil {
		return 0, err
	}
	took := m.changed - resumed
	if w.proveOff() {
		resumed = w.clock
		if err := m.settle(1); err != nil {
			return 0, err
		}
		took = max(took, m.changed-resumed)
	}
	if m.changed == before {
		return max(m.changed-w.now, 0), nil
	}
	return proven + fencingRound + max(took, 0), nil
}

// settle runs some rounds, and more until one has nothing to do.
func (m *master) settle(least int) error {
	for round := 1; round <= maxRounds; round++ {
		before := m.changed
		if _, err := m.Iterate(); err != nil {
			return err
		}
		if busy := m.world.work(); !busy && m.changed == before && round >= least {
			break
		}
	}
	return nil
}

func (w *world) isUp(node string) bool { return w.members[node].Online && !w.down[node] }

func (w *world) survivor() string {
	if nodes := w.nodes(); slices.ContainsFunc(nodes, w.isUp) {
		return nodes[slices.IndexFunc(nodes, w.isUp)]
	}
	return w.node
}

// waitsForLostNode reports whether any service is on a node that is away.
func (w *world) waitsForLostNode() bool {
	for _, s := range w.status.ServiceStatus {
		if !w.isUp(s.Node) {
			return true
		}
	}
	return false
}

func (w *world) longestPromise() (longest ha.Timeouts) {
	for _, lrm := range w.lrms {
		if t := lrm.Promised(); t.Promise() > longest.Promise() {
			longest = t
		}
	}
	return longest
}

// proveOff gives the proof that services wait for, where it would come without a person: from a
// fence device, or from a master that takes any lock for proof. It reports whether there is one.
func (w *world) proveOff() bool {
	if w.status.Proofs == nil {
		return false
	}
	members, _ := w.Members()
	now, c := w.Snapshot.status, w.fenceConfig
	trusts := now.Proofs == nil && w.isUp(now.MasterNode)
	asked := map[string]bool{}
	for _, sid := range w.status.Proofs.Waiting {
		s := w.status.ServiceStatus[sid]
		if s == nil || asked[s.Node] {
			continue
		}
		node := s.Node
		asked[node] = true
		switches := now.Proofs != nil && now.Promise != 0 && c.Plan(node, ha.Timeouts{}).OffSuffices && c.Veto(members) == ""
		if w.down[node] && (trusts || switches) { // on a node that is lost already, they have failed
			w.queue(ha.Command{Kind: ha.CommandConfirm, Node: node, Confirmation: ha.Confirmation{By: "whatif", Time: w.clock}})
		}
	}
	return w.commands != ""
}
