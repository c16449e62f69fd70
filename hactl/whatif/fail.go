package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"pveha/crm"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// Report says what would happen to the services if nodes failed. Scripts read its JSON
// form.
type Report struct {
	Failed []string `json:"failed"` // the nodes, sorted
	// Quorate is true if more than half of the nodes are left. Without quorum no
	// service is recovered.
	Quorate  bool       `json:"quorate"`
	Seconds  int64      `json:"seconds"` // until nothing changes any more, counting only the decisions of the master
	Services []Change   `json:"services"`
	Nodes    []NodeLoad `json:"nodes"` // all remaining nodes
	// Fencing says how the death of each failed node would be proven. It is empty without
	// quorum, and while the stack is disarmed.
	Fencing []fence.Estimate `json:"fencing"`
}

// Change is a service that would be moved or stopped.
type Change struct {
	SID   ha.SID          `json:"sid"`
	From  string          `json:"from"`
	To    string          `json:"to"` // "" if no node is allowed
	State ha.ServiceState `json:"state"`
	// Lost is true if the service should be running but would not be.
	Lost bool `json:"lost"`
	// Blocked has the reason for each remaining node if the service cannot run on any
	// of them.
	Blocked []string `json:"blocked,omitempty"`
}

// NodeLoad is the total CPU and memory configured for the guests on a node, before and
// after the failure, and the size of the node.
type NodeLoad struct {
	Node      string  `json:"node"`
	Guests    int     `json:"guests"`
	MemBefore uint64  `json:"mem_before"` // bytes
	MemAfter  uint64  `json:"mem_after"`
	MemSize   uint64  `json:"mem_size"` // 0: unknown
	CPUBefore float64 `json:"cpu_before"`
	CPUAfter  float64 `json:"cpu_after"`
	CPUSize   float64 `json:"cpu_size"` // cores, 0: unknown
}

// MemFits reports whether there is enough memory for the additional guests.
func (l NodeLoad) MemFits() bool {
	return l.MemSize == 0 || l.MemAfter <= l.MemSize || l.MemAfter <= l.MemBefore
}

// CPUFits reports whether there are enough cores for the additional guests.
func (l NodeLoad) CPUFits() bool {
	return l.CPUSize == 0 || l.CPUAfter <= l.CPUSize || l.CPUAfter <= l.CPUBefore
}

// OK reports whether every service would run and every node has enough memory and
// cores.
func (r *Report) OK() bool {
	return r.Quorate &&
		!slices.ContainsFunc(r.Services, func(c Change) bool { return c.Lost }) &&
		!slices.ContainsFunc(r.Nodes, func(l NodeLoad) bool { return !l.MemFits() || !l.CPUFits() })
}

// The simulation ends when nothing has changed for settledRounds rounds of the master.
// A node is fenced after 60 seconds, which is six rounds.
const (
	settledRounds = 9
	maxRounds     = 360 // an hour
)

// Fail computes what would happen to the services if the nodes failed now, all at once.
func (s *Snapshot) Fail(nodes ...string) (*Report, error) {
	failed := slices.Compact(slices.Sorted(slices.Values(nodes)))
	for _, node := range failed {
		if _, ok := s.members[node]; !ok {
			return nil, fmt.Errorf("node '%s' is no member of the cluster", node)
		}
	}
	w := newWorld(s)
	for _, node := range failed {
		w.down[node] = true
	}
	r := &Report{Failed: failed, Quorate: w.quorumLeft()}
	if r.Quorate {
		settledAt, err := w.run()
		if err != nil {
			return nil, err
		}
		var saved ha.Epoch
		if r.Fencing, saved = s.estimateFencing(failed); settledAt-s.now > ha.LockLifetime {
			settledAt -= saved
		}
		r.Seconds = int64(settledAt - s.now)
	}
	var err error
	if r.Services, err = w.changes(); err != nil {
		return nil, err
	}
	r.Nodes = w.loads()
	return r, nil
}

// estimateFencing returns how the death of nodes would be proven, and how many seconds
// before the expiry of the locks the last proof would come.
func (s *Snapshot) estimateFencing(failed []string) (estimates []fence.Estimate, saved ha.Epoch) {
	w := newWorld(s)
	saved = ha.LockLifetime
	for _, node := range failed {
		e := crm.EstimateFencing(w, node)
		if e == nil {
			saved = 0
			continue
		}
		estimates, saved = append(estimates, *e), min(saved, ha.LockLifetime-cmp.Or(e.Seconds, ha.LockLifetime))
	}
	return estimates, saved
}

// quorumLeft counts one vote for each node, which is the default of a cluster.
func (w *world) quorumLeft() bool {
	online := 0
	for node, m := range w.members {
		if m.Online && !w.down[node] {
			online++
		}
	}
	return online > len(w.members)/2
}

// run runs a master until nothing changes any more, and returns the time of the last
// change. The local node may be among the failed ones; then another node is master.
func (w *world) run() (ha.Epoch, error) {
	local := *w.Snapshot
	local.node = w.survivor()
	w.Snapshot = &local

	settled := w.clock
	orders := 0
	master := crm.New(w, crm.Config{
		NewUID: func(ha.ServiceState) string {
			orders++
			return "whatif-" + strconv.Itoa(orders)
		},
		OnChange: func(ha.SID, ha.ServiceState, ha.ServiceState) { settled = w.clock },
	})
	for quiet := 0; quiet < settledRounds; {
		if w.clock-w.now > maxRounds*10 {
			break
		}
		before := settled
		if _, err := master.Iterate(); err != nil {
			return 0, err
		}
		if w.work() {
			settled = w.clock
		}
		quiet++
		if settled != before || w.fencing() {
			quiet = 0
		}
	}
	return settled, nil
}

// fencing reports whether a failed node is not yet known to be dead.
func (w *world) fencing() bool {
	for sid, s := range w.status.ServiceStatus {
		if w.down[s.Node] && !w.status.WaitsForProof(sid) && s.State != ha.Recovery && s.State != ha.Error && s.State != ha.Freeze && s.State != ha.Stopped {
			return true
		}
	}
	return false
}

func (w *world) survivor() string {
	for _, node := range w.nodes() {
		if w.members[node].Online && !w.down[node] {
			return node
		}
	}
	return w.node
}

// work makes every remaining LRM execute its orders. It reports whether any guest
// moved.
func (w *world) work() (moved bool) {
	for _, node := range slices.Sorted(maps.Keys(w.lrms)) {
		if w.down[node] || !w.members[node].Online {
			continue
		}
		moved = w.obey(node) || moved
	}
	return moved
}

func (w *world) obey(node string) (moved bool) {
	results := map[string]ha.Result{}
	for sid, s := range w.status.ServiceStatus {
		if s.Node != node || s.UID == "" {
			continue
		}
		switch s.State {
		case ha.Started, ha.RequestStop:
		case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
			w.place(sid, s.Target)
			moved = true
		case ha.Stopped, ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error:
			continue
		}
		results[s.UID] = ha.Result{SID: sid, State: s.State, ExitCode: ha.ExitSuccess}
	}
	w.lrms[node].Results = results
	return moved
}

// changes returns the services that are on another node than before, and those that
// would not run, sorted by service ID.
func (w *world) changes() ([]Change, error) {
	var changes []Change
	for _, sid := range slices.Sorted(maps.Keys(w.Snapshot.status.ServiceStatus)) {
		before, after := w.Snapshot.status.ServiceStatus[sid], w.status.ServiceStatus[sid]
		if after == nil {
			continue
		}
		c := Change{SID: sid, From: before.Node, To: after.Node, State: after.State}
		lost := w.nowhere(after)
		if lost {
			c.To = ""
			c.Lost = w.Snapshot.services[sid].State == ha.RequestStarted
		}
		if c.From == c.To {
			continue
		}
		if lost && w.quorumLeft() {
			blocked, err := w.blocked(sid)
			if err != nil {
				return nil, err
			}
			c.Blocked = blocked
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// nowhere reports whether a service has no node any more. A service that is stopped or
// in state error keeps its node, even if that has failed.
func (w *world) nowhere(s *ha.ServiceStatus) bool {
	switch s.State {
	case ha.Recovery:
		return true
	case ha.Stopped, ha.Error:
		return false
	case ha.RequestStart, ha.RequestStartBalance, ha.Started, ha.RequestStop,
		ha.Fence, ha.Migrate, ha.Relocate, ha.Freeze:
	}
	return w.down[s.Node]
}

// blocked returns the reason for each remaining node why a service cannot run there.
func (w *world) blocked(sid ha.SID) ([]string, error) {
	e, err := crm.Explain(w, sid)
	if err != nil {
		return nil, err
	}
	if e.WaitingForProof {
		return e.Because, nil
	}
	var blocked []string
	for _, v := range e.Nodes {
		if w.down[v.Node] {
			continue
		}
		for _, text := range v.Says {
			blocked = append(blocked, v.Node+": "+text)
		}
	}
	return blocked, nil
}
