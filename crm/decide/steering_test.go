package decide

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

const partner = ha.SID("vm:2")

// drainedCluster has a guest that runs on node1, which a drain steers. Its LRMs stop cleanly.
type drainedCluster struct{ *blockedCluster }

func newDrainedCluster(t *testing.T, steered ha.SteeredService) drainedCluster {
	t.Helper()
	c := drainedCluster{newBlockedCluster(t)}
	c.Drain = &Steering{Steering: ha.Steering{Node: "node1"}}
	for _, lrm := range c.in.Nodes.LRMs {
		lrm.CleanStop = true
	}
	c.run(guest, "node1")
	c.steer(guest, steered)
	return c
}

func (c drainedCluster) run(sid ha.SID, node string) {
	c.in.Status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: string(sid), Guarded: true, Running: true}
	c.in.Services[sid] = configured(node, ha.RequestStarted)
}

func (c drainedCluster) steer(sid ha.SID, steered ha.SteeredService) {
	lazymap.Set(&c.Drain.Services, sid, steered)
}

func (c drainedCluster) maintain(node string) {
	lazymap.Set(&c.in.Status.NodeRequest, node, ha.NodeRequest{Maintenance: true})
	c.in.Status.NodeStatus[node], c.in.Nodes.Modes[node] = ha.NodeMaintenance, ha.ModeMaintenance
}

func (c drainedCluster) command(line string) {
	c.t.Helper()
	c.in.Commands = line
	c.round()
	c.in.Commands = ""
}

func (c drainedCluster) fence(node string) {
	c.in.Nodes.Members[node] = nodestate.Member{}
	c.in.Status.NodeStatus, _, _ = nodestate.States(c.in.Status.NodeStatus).Next(c.in.Nodes)
	c.Lost = map[string]bool{node: true}
	c.in.Results.Fenced = map[string]int{node: AlwaysFenced}
}

// requestsStop reports whether the next round would write state stopped.
func (c drainedCluster) requestsStop() bool {
	c.t.Helper()
	c.in.Nodes.Results = nodestate.Results(c.in.Nodes.LRMs)
	plan, err := Round(c.in, c)
	require.NoError(c.t, err)
	failed := plan.Apply(func(effect Effect) error {
		if effect == (RequestStop{SID: guest}) {
			return errors.ErrUnsupported
		}
		return nil
	})
	if failed[guest] != nil {
		require.True(c.t, plan.Status.ServiceStatus[guest].Unforced, "it is tried again if the write fails")
	}
	return failed[guest] != nil
}

func (c drainedCluster) request(state ha.RequestState) {
	c.in.Services[guest] = configured(c.entry().Node, state)
}

const (
	prefersNode1 = "node-affinity: home\n\tresources vm:1\n\tnodes node1:2,node2:1\n"
	prefersNode2 = "node-affinity: home\n\tresources vm:1\n\tnodes node2\n"
	together     = "resource-affinity: pair\n\tresources vm:1,vm:2\n\taffinity positive\n"
	apart        = "resource-affinity: pair\n\tresources vm:1,vm:2\n\taffinity negative\n"
)

func TestSteeringHoldsTheMovesOfTheMastersChoice(t *testing.T) {
	for name, arrange := range map[string]func(drainedCluster){
		"maintenance":        func(c drainedCluster) { c.maintain("node1") },
		"failback elsewhere": func(c drainedCluster) { c.setRules(prefersNode2) },
		"failback to the node": func(c drainedCluster) {
			c.run(guest, "node2")
			c.setRules(prefersNode1)
		},
		"return from maintenance": func(c drainedCluster) {
			c.run(guest, "node2")
			c.entry().MaintenanceNode = "node1"
		},
		"following a partner": func(c drainedCluster) {
			c.run(partner, "node2")
			c.entry().State = ha.RequestStart
			c.steer(partner, ha.SteeredService{})
			c.setRules(together)
		},
		"balance at the start": func(c drainedCluster) {
			c.run(partner, "node1")
			c.entry().State = ha.RequestStart
			c.in.Scheduling.RebalanceOnStart = true
		},
		"spreading": func(c drainedCluster) {
			c.run(partner, "node1")
			c.steer(partner, ha.SteeredService{})
			for sid, config := range c.in.Services {
				config.AutoRebalance = true
				c.in.Services[sid] = config
			}
			c.in.SpreadDue, c.Spread = true, placement.SpreadGroups{"web": {guest, partner}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, test := range []struct {
				steering *Steering // nil: that of the drain
				moves    bool
			}{{nil, false}, {&Steering{Unknown: true}, false}, {&Steering{}, true}} {
				c := newDrainedCluster(t, ha.SteeredService{})
				arrange(c)
				if test.steering != nil {
					c.Drain = test.steering
				}
				c.roundsFor(20)
				moves := false
				for _, s := range c.in.Status.ServiceStatus {
					moves = moves || s.State.Moves()
				}
				require.Equal(t, test.moves, moves, "%+v", test.steering)
			}
		})
	}
}

func TestSteeringDoesNotHoldWhatIsNeeded(t *testing.T) {
	for name, test := range map[string]struct {
		arrange func(drainedCluster)
		want    string
	}{
		"the node dies in maintenance": {func(c drainedCluster) {
			c.maintain("node1")
			c.round()
			require.True(t, c.in.Status.IsProtected(guest))
			c.fence("node1")
		}, "started on node2"},
		"the node shuts down": {func(c drainedCluster) {
			c.maintain("node1")
			c.lrm().GoingDown = true
		}, "migrate from node1 to node2"},
		"a start fails": {func(c drainedCluster) { c.answer(ha.ExitError) }, "migrate from node1 to node2"},
		"the node that has taken it is emptied": {func(c drainedCluster) {
			c.run(guest, "node2")
			c.maintain("node2")
		}, "migrate from node2 to node1"},
		"a command for a guest with a rule": {func(c drainedCluster) {
			c.setRules(prefersNode1)
			c.maintain("node1")
			c.round()
			c.command("migrate vm:1 node2")
			require.Empty(t, c.entry().MaintenanceNode)
		}, "migrate from node1 to node2"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newDrainedCluster(t, ha.SteeredService{})
			test.arrange(c)
			c.round()
			require.Equal(t, test.want, c.where())
		})
	}
}

func TestPartnerOfASteeredService(t *testing.T) {
	for name, test := range map[string]struct {
		steered  ha.SteeredService
		olderLRM bool
		want     string
	}{
		"ordinary":                   {want: "migrate from node1 to node2"},
		"stays":                      {steered: ha.SteeredService{Stays: true}, want: "started on node1"},
		"restarts":                   {steered: ha.SteeredService{Restart: 180}, want: "relocate from node1 to node2"},
		"restarts, but not this LRM": {steered: ha.SteeredService{Restart: 180}, olderLRM: true, want: "started on node1"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newDrainedCluster(t, test.steered)
			c.lrm().CleanStop = !test.olderLRM
			c.run(partner, "node1")
			c.steer(partner, ha.SteeredService{})
			c.setRules(together)
			c.maintain("node1")
			c.command("migrate vm:2 node2")
			require.Equal(t, test.want, c.where())
			require.Equal(t, ha.Migrate, c.in.Status.ServiceStatus[partner].State)
		})
	}
}

func TestRestartThatTimesOutIsAFailedMove(t *testing.T) {
	c := newDrainedCluster(t, ha.SteeredService{Restart: 180})
	c.maintain("node1")
	c.Drain.Unknown = true
	c.command("migrate vm:1 node2")
	require.Equal(t, "started on node1", c.where(), "the command waits until the record can be read")
	c.Drain.Unknown = false
	c.round()
	require.Equal(t, "relocate from node1 to node2", c.where())
	require.True(t, c.entry().Unforced)
	require.Equal(t, "180", c.entry().Timeout)

	c.answer(ha.ExitError)
	c.roundsFor(60)
	require.Equal(t, "started on node1", c.where())
	require.Equal(t, 1, c.entry().FailedMoves["node2"].Count)

	c.lrm().GoingDown = true
	c.round()
	require.True(t, c.entry().Unforced, "a move of the master's own")
}

func TestSpareNodeLeavesItsMaintenanceForARecovery(t *testing.T) {
	for name, test := range map[string]struct {
		change func(drainedCluster)
		ends   bool
	}{
		"it is needed":       {func(drainedCluster) {}, true},
		"it is not spare":    {change: func(c drainedCluster) { c.Drain.Spare = false }},
		"another node suits": {change: func(c drainedCluster) { c.setRules("") }},
		"it shuts down":      {change: func(c drainedCluster) { c.in.Nodes.LRMs["node1"].GoingDown = true }},
		"it is away":         {change: func(c drainedCluster) { c.in.Nodes.Members["node1"] = nodestate.Member{} }},
		"it lacks a storage": {change: func(c drainedCluster) { c.fits["node1"] = lacksStorage }},
		"a rule forbids it": {change: func(c drainedCluster) {
			c.setRules("node-affinity: only\n\tresources vm:1\n\tnodes node3\n\tstrict 1\n")
		}},
		"its opponent's node": {change: func(c drainedCluster) { c.run(partner, "node1"); c.maintain("node2") }},
	} {
		t.Run(name, func(t *testing.T) {
			c := newDrainedCluster(t, ha.SteeredService{})
			c.Drain.Spare = true
			c.run(guest, "node3")
			c.run(partner, "node2")
			c.setRules(apart)
			c.maintain("node1")
			c.fence("node3")
			test.change(c)
			c.round()
			require.Equal(t, !test.ends, c.in.Status.NodeRequest["node1"].Maintenance)
		})
	}
}

func newShutdown(t *testing.T) drainedCluster {
	t.Helper()
	c := newDrainedCluster(t, ha.SteeredService{})
	c.Drain = nil
	c.command("shutdown vm:1 180")
	require.Equal(t, "request_stop on node1", c.where())
	require.True(t, c.entry().Unforced)
	require.Equal(t, "180", c.entry().Timeout)
	require.True(t, c.in.Status.IsProtected(guest))
	require.False(t, c.requestsStop())
	return c
}

func TestShutdownRequestsTheStateStoppedOnlyAfterItsSuccess(t *testing.T) {
	c := newShutdown(t)
	c.answer(ha.ExitSuccess)
	require.True(t, c.requestsStop())
	c.round()
	require.Equal(t, "request_stop on node1", c.where())
	c.request(ha.RequestStopped)
	c.round()
	require.Equal(t, "stopped on node1", c.where())
}

func TestShutdownThatDoesNotSucceedLeavesTheServiceStarted(t *testing.T) {
	c := newShutdown(t)
	c.answer(ha.ExitError)
	require.False(t, c.requestsStop())
	c.round()
	require.Equal(t, "started on node1", c.where())

	c = newShutdown(t)
	c.fence("node1")
	c.round()
	require.Equal(t, "started on node2", c.where())

	c = newDrainedCluster(t, ha.SteeredService{})
	c.lrm().CleanStop = false
	c.command("shutdown vm:1 180")
	require.Equal(t, "started on node1", c.where())
}

func TestOrdinaryStopReplacesAShutdown(t *testing.T) {
	for name, test := range map[string]struct {
		order   func(drainedCluster)
		timeout string
	}{
		"state stopped": {func(c drainedCluster) { c.request(ha.RequestStopped) }, ""},
		"command stop": {func(c drainedCluster) {
			c.in.Commands = "stop vm:1 0"
			require.True(t, c.requestsStop())
		}, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newShutdown(t)
			uid := c.entry().UID
			c.answer(ha.ExitError) // that of the shutdown must not count for the stop
			test.order(c)
			c.round()
			require.Equal(t, "request_stop on node1", c.where())
			require.False(t, c.entry().Unforced)
			require.Equal(t, test.timeout, c.entry().Timeout)
			require.NotEqual(t, uid, c.entry().UID)
		})
	}
}

func TestShutdownStaysUnforcedThroughADisarm(t *testing.T) {
	c := newShutdown(t)
	c.in.Status.Disarm = &ha.Disarm{Mode: ha.DisarmIgnore, State: ha.Disarming}
	c.round()
	require.True(t, c.entry().Unforced)
}
