package fencecheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
)

// Cluster is the part of the cluster store that a monitor needs.
type Cluster interface {
	Files
	Members(ctx context.Context) (store.Members, error)
}

// Clock is the clock of this node.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error
}

// Monitor asks the devices of the other online nodes for their power state, from one node. It switches nothing.
type Monitor struct {
	Node    string
	Cluster Cluster
	Clock   Clock
	Agents  Agents
	// Config returns the configuration that this node would use as master.
	Config func() fence.Config
	Log    func(ha.Entry)
	// Notify tells the administrator of a device that the monitor has suspended.
	Notify func(fencestate.Suspension)
}

// turnTime separates the checks by different nodes, so that each sees the failures of the one before it, and so that
// a device has one session at a time.
const turnTime = time.Minute

// AwaitTurn sleeps until it is this node's turn to call [Monitor.Check]. It returns an error when the context ends.
func (m *Monitor) AwaitTurn(ctx context.Context) error {
	members, _ := m.Cluster.Members(ctx) // then the check fails too
	nodes := slices.Sorted(maps.Keys(members.Nodes))
	cycle := turnTime * time.Duration(max(len(nodes), 1))
	offset := turnTime * time.Duration(max(slices.Index(nodes, m.Node), 0))
	now := m.Clock.Now()
	turn := now.Truncate(cycle).Add(offset)
	for turn.Sub(now) < turnTime/2 {
		turn = turn.Add(cycle)
	}
	return m.Clock.Sleep(ctx, turn.Sub(now))
}

// view is the cluster at one moment.
type view struct {
	Status

	config  fence.Config
	members store.Members
}

func (m *Monitor) now() ha.Epoch { return ha.Epoch(m.Clock.Now().Unix()) }

func (m *Monitor) read(ctx context.Context) (v view, err error) {
	v.config = m.Config()
	if !v.config.Mode.UsesDevices() {
		return v, nil
	}
	if v.members, err = m.Cluster.Members(ctx); err != nil || !v.members.Quorate() {
		return v, err
	}
	online := map[string]bool{}
	for node, member := range v.members.Nodes {
		online[node] = member.Online
	}
	v.Status, err = Read(ctx, m.Cluster, v.config.Devices, online, m.now())
	return v, err
}

// Check asks the queries that are due. It reads the cluster again after each, because a query may take long.
func (m *Monitor) Check(ctx context.Context) error {
	asked := map[string]bool{}
	for {
		var v view
		var err error
		// An agent is no part of the step, because it has a timeout of its own.
		if completed := supervise.Step(supervise.Devices, func() { v, err = m.read(ctx) }); !completed || err != nil {
			return err
		}
		q, level, due := m.nextQuery(&v, asked)
		if !due {
			return nil
		}
		asked[q.fingerprint()] = true
		if err := m.check(ctx, &v, q, level); err != nil {
			return err
		}
	}
}

func (m *Monitor) nextQuery(v *view, asked map[string]bool) (_ Query, _ hacfg.FenceLevel, due bool) {
	for _, node := range v.nodes {
		// The device of an offline node may be busy with its fencing, or have lost its power too.
		if node == m.Node || !v.members.Nodes[node].Online || v.State.Drill.Holds(node, v.now) {
			continue
		}
		for _, level := range v.config.Levels(node) {
			for _, q := range Queries(node, level) {
				if !asked[q.fingerprint()] && m.isDue(v, q, level) {
					return q, level, true
				}
			}
		}
	}
	return Query{}, hacfg.FenceLevel{}, false
}

func (m *Monitor) isDue(v *view, q Query, level hacfg.FenceLevel) bool {
	last, known := v.results[m.Node][q.fingerprint()]
	switch {
	case v.isPaused(q), v.suspension(level.Device, q.Node) != "":
		return false
	case !known, v.results[m.Node].wouldConfirm(q.Node, level): // a test has found that, and has left the suspension to the monitor
		return true
	}
	return last.age(v.now) >= interval
}

// check asks one query and records the reply, unless the node may have failed in the meantime.
func (m *Monitor) check(ctx context.Context, before *view, q Query, level hacfg.FenceLevel) error {
	// If results cannot be stored, each turn would repeat a wrong login.
	if err := Record(ctx, m.Cluster, m.Node, m.now()); err != nil {
		return err
	}
	reply := q.Ask(ctx, m.Agents, before.config.Timeout)
	if reply.Off {
		// A node that has just lost its power is shown as online until the cluster has noticed.
		if err := m.Clock.Sleep(ctx, before.config.Corosync.Hang(len(before.nodes))); err != nil {
			return err
		}
		members, err := m.Cluster.Members(ctx)
		if err != nil || members.Version != before.members.Version {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := Record(ctx, m.Cluster, m.Node, m.now(), Answered{q, reply}); err != nil {
		return err
	}
	m.logChange(before.results[m.Node][q.fingerprint()].Reply, reply, level.Device, q.Node)
	if !reply.Off {
		return nil
	}
	return m.suspendIfWrong(ctx, before, q.Node, level)
}

func (m *Monitor) logChange(last, reply Reply, device, node string) {
	switch {
	case reply.fault() == last.fault():
	case reply.fault() == "":
		m.Log(ha.Entry{Level: ha.LevelInfo, Node: node, Text: fmt.Sprintf("fence device '%s' of node '%s' works again", device, node)})
	default:
		m.Log(ha.Entry{Level: ha.LevelWarning, Node: node, Text: fmt.Sprintf("fence device '%s' of node '%s' does not work - %s", device, node, reply.fault())})
	}
}

// suspendIfWrong suspends a device that would confirm the fencing of a running node, and so cause a split-brain.
func (m *Monitor) suspendIfWrong(ctx context.Context, before *view, node string, level hacfg.FenceLevel) error {
	v, err := m.read(ctx)
	if err != nil {
		return err
	}
	if v.members.Version != before.members.Version || !v.results[m.Node].wouldConfirm(node, level) {
		return nil
	}
	suspension := offWhileRunning(level.Device, node, v.now)
	if err := ChangeState(ctx, m.Cluster, func(s *fencestate.State) { s.Suspend(suspension) }); err != nil {
		return err
	}
	m.Notify(suspension)
	return nil
}
