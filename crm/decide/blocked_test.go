package decide

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

const guest = ha.SID("vm:1")

var (
	lacksStorage = placement.Fit{Flaw: placement.CannotStart, Why: "storage 'nas' is not active there"}
	lacksDisks   = placement.Fit{Flaw: placement.CannotStart, Why: "its disk is local", LeavesData: true, LacksDisks: true}
)

// blockedCluster runs the rounds of a master for one guest that should start on node1. Its LRMs report their fitness.
type blockedCluster struct {
	Facts
	t    *testing.T
	in   *Inputs
	fits map[string]placement.Fit // by node
	uids int

	stolen []string
}

func newBlockedCluster(t *testing.T) *blockedCluster {
	t.Helper()
	c := &blockedCluster{t: t, fits: map[string]placement.Fit{}}
	c.in = cluster(map[ha.SID]*ha.ServiceStatus{guest: {State: ha.Started, Node: "node1", UID: "first", Guarded: true}})
	c.in.Status.Proofs.MovesUnstarted = true
	c.in.Memory.Established = true
	for _, lrm := range c.in.Nodes.LRMs {
		lrm.Fitness.Watchdog = &ha.Condition{}
		lrm.Guests = map[ha.SID]ha.Presence{}
	}
	return c
}

func (c *blockedCluster) GuestFit(q feasible.Question) placement.Fit { return c.fits[q.To] }

func (c *blockedCluster) entry() *ha.ServiceStatus { return c.in.Status.ServiceStatus[guest] }

func (c *blockedCluster) lrm() *ha.LRMStatus { return c.in.Nodes.LRMs[c.entry().Node] }

func (c *blockedCluster) where() string {
	s := c.entry()
	if s.Target != "" {
		return fmt.Sprintf("%s from %s to %s", s.State, s.Node, s.Target)
	}
	return fmt.Sprintf("%s on %s", s.State, s.Node)
}

func (c *blockedCluster) breakWatchdog(nodes ...string) {
	for _, node := range nodes {
		c.in.Nodes.LRMs[node].Fitness.Watchdog = &ha.Condition{Fault: "it cannot open a watchdog"}
	}
}

func (c *blockedCluster) hinder() { c.lrm().Hindered = []ha.SID{guest} }

func (c *blockedCluster) yield() { c.lrm().Yielded = map[ha.SID]string{guest: c.entry().UID} }

func (c *blockedCluster) answer(code ha.ExitCode) {
	c.lrm().Results = map[string]ha.Result{c.entry().UID: {ExitCode: code}}
}

func (c *blockedCluster) round() {
	c.t.Helper()
	c.in.Nodes.Results = nodestate.Results(c.in.Nodes.LRMs)
	plan, err := Round(c.in, c)
	require.NoError(c.t, err)
	plan.AssignUIDs(func(ha.ServiceState) string {
		c.uids++
		return fmt.Sprint("uid", c.uids)
	})
	c.stolen = append(c.stolen, steals(plan.Effects)...)
	c.in.Status, c.in.Memory = plan.Status, plan.Memory
	c.in.Memory.Established = true
	config := c.in.Services[guest]
	config.Node = c.entry().Node
	c.in.Services[guest] = config
	c.in.Now += 10
}

// roundsFor runs the rounds from now until that many seconds later, inclusive.
func (c *blockedCluster) roundsFor(seconds ha.Seconds) {
	c.t.Helper()
	for end := c.in.Now.Add(seconds); c.in.Now <= end; {
		c.round()
	}
}

func (c *blockedCluster) setRules(text string) {
	rules, problems := hacfg.ParseRules("rules.cfg", []byte(text))
	require.Empty(c.t, problems)
	c.in.Rules = placement.Compile(rules, &hacfg.Groups{}, c.in.Services, nodes)
}

func TestFailedStartWithAKnownCause(t *testing.T) {
	for name, want := range map[string]struct {
		change func(*blockedCluster)
		counts bool
	}{
		"storage is away": {change: func(c *blockedCluster) { c.fits["node1"] = lacksStorage }},
		"unknown cause":   {change: func(*blockedCluster) {}, counts: true},
		"defect of its own": {counts: true, change: func(c *blockedCluster) {
			c.fits["node1"] = placement.Fit{Flaw: placement.CannotStart, IsOwnDefect: true}
		}},
		"LRM of an older release": {counts: true, change: func(c *blockedCluster) {
			c.fits["node1"] = lacksStorage
			c.lrm().Fitness = ha.Fitness{}
		}},
		"health check has given up": {counts: true, change: func(c *blockedCluster) {
			c.fits["node1"] = lacksStorage
			c.lrm().Health = map[ha.SID]ha.GuestHealth{guest: {Failover: c.in.Now}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBlockedCluster(t)
			want.change(c)
			c.answer(ha.ExitError)
			c.round()
			require.Equal(t, want.counts, len(c.entry().FailedNodes) == 1)
			require.NotEqual(t, "first", c.entry().UID, "the LRM gets a new command")
		})
	}
}

func TestObstacleIsPublishedUntilItIsGone(t *testing.T) {
	c := newBlockedCluster(t)
	c.fits["node1"] = lacksStorage
	c.round()
	require.Equal(t, ha.Obstacle{For: ha.WaitObstacle, What: lacksStorage.Why}, c.entry().Unstarted.Obstacle)
	c.roundsFor(2 * unpromisingDelay)
	require.Equal(t, "started on node1", c.where(), "a prediction alone moves nothing")
	require.Equal(t, "first", c.entry().UID)

	delete(c.fits, "node1")
	c.round()
	require.Zero(t, c.entry().Unstarted)
}

func TestHinderedGuestLeaves(t *testing.T) {
	t.Run("for a node that has stayed better", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.fits = map[string]placement.Fit{"node1": lacksStorage, "node2": lacksStorage, "node3": lacksStorage}
		c.hinder()
		c.roundsFor(100)
		delete(c.fits, "node3")
		c.roundsFor(promisingDelay - 10)
		require.Equal(t, "started on node1", c.where(), "its own node may be about to report the same")
		c.round()
		require.Equal(t, "relocate from node1 to node3", c.where())
		require.False(t, c.entry().Unstarted.Reassign, "its LRM works, and takes any local disks along")
	})

	t.Run("for each other node once, whatever is predicted", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.fits = map[string]placement.Fit{"node1": lacksStorage, "node2": lacksStorage, "node3": lacksStorage}
		began := c.in.Now
		for _, next := range []string{"node2", "node3"} {
			c.hinder()
			c.roundsFor(unpromisingDelay - 10)
			require.Equal(t, ha.Started, c.entry().State)
			c.round()
			require.Equal(t, next, c.entry().Target)
			c.answer(ha.ExitSuccess)
			c.in.Services[guest] = configured(next, ha.RequestStarted)
			c.round()
		}
		c.hinder()
		c.roundsFor(4 * unpromisingDelay)
		require.Equal(t, "started on node3", c.where())
		require.Equal(t, began, c.entry().Unstarted.Down, "the moves do not make the outage look shorter")
	})

	t.Run("not with max_relocate 0", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.in.Services[guest] = ha.ServiceConfig{Node: "node1", State: ha.RequestStarted}
		c.hinder()
		c.roundsFor(2 * unpromisingDelay)
		require.Equal(t, "started on node1", c.where())
	})

	t.Run("not against a strict rule", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.setRules("node-affinity: only\n\tnodes node1\n\tresources vm:1\n\tstrict 1\n")
		c.hinder()
		c.roundsFor(2 * unpromisingDelay)
		require.Equal(t, "started on node1", c.where())
	})

	t.Run("and does not fail back at once", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.setRules("node-affinity: prefer\n\tnodes node1\n\tresources vm:1\n")
		c.hinder()
		c.roundsFor(promisingDelay)
		c.answer(ha.ExitSuccess)
		c.in.Services[guest] = configured(c.entry().Target, ha.RequestStarted)
		c.round()
		c.answer(ha.ExitSuccess)
		c.roundsFor(unpromisingDelay)
		require.Equal(t, "started on node2", c.where())
	})
}

func TestRecoveryAvoidsUnfitNodes(t *testing.T) {
	for name, want := range map[string]struct {
		unfit []string
		fits  map[string]placement.Fit
		node  string
	}{
		"another node works":                {unfit: []string{"node2"}, node: "node3"},
		"none does":                         {unfit: []string{"node2", "node3"}, node: "node2"},
		"the other one lacks its disks":     {unfit: []string{"node3"}, fits: map[string]placement.Fit{"node2": lacksDisks}, node: "node3"},
		"both lack them, and one would try": {unfit: []string{"node2"}, fits: map[string]placement.Fit{"node2": lacksDisks, "node3": lacksDisks}, node: "node3"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBlockedCluster(t)
			c.fits = want.fits
			c.breakWatchdog(want.unfit...)
			c.entry().State = ha.Recovery
			leave(c.in, "node1")
			c.round()
			require.Equal(t, "started on "+want.node, c.where())
			require.Equal(t, "node1", c.entry().Unstarted.Origin)
		})
	}
}

func TestRunningGuestIsNotSentToAnUnfitNode(t *testing.T) {
	c := newBlockedCluster(t)
	c.entry().Running = true
	c.lrm().Guests[guest] = ha.Presence{}
	c.breakWatchdog("node2")
	c.setRules("node-affinity: prefer\n\tnodes node2\n\tresources vm:1\n")
	c.in.Commands = "migrate vm:1 node2\n"
	c.round()
	require.Equal(t, "started on node1", c.where())

	c.in.Commands = ""
	c.in.Nodes.LRMs["node2"].Fitness.Watchdog = &ha.Condition{}
	c.round()
	require.Equal(t, "migrate from node1 to node2", c.where())
}

// reassigning returns a cluster whose master has just ordered a reassignment from the unfit node1.
func reassigning(t *testing.T) *blockedCluster {
	t.Helper()
	c := newBlockedCluster(t)
	c.breakWatchdog("node1")
	c.roundsFor(promisingDelay)
	require.Equal(t, "relocate from node1 to node2", c.where())
	require.True(t, c.entry().Unstarted.Reassign)
	return c
}

func TestReassignment(t *testing.T) {
	t.Run("follows the answer of the LRM", func(t *testing.T) {
		c := reassigning(t)
		c.round()
		require.Empty(t, c.stolen)
		c.yield()
		c.round()
		require.Equal(t, []string{"vm:1 to node2"}, c.stolen)
		require.Equal(t, "started on node2", c.where())
		require.True(t, c.entry().Guarded)
	})

	for name, spoil := range map[string]func(*blockedCluster){
		"answer to another command": func(c *blockedCluster) { c.lrm().Yielded[guest] = "first" },
		"guest is listed":           func(c *blockedCluster) { c.lrm().Guests[guest] = ha.Presence{} },
		"guest is being started":    func(c *blockedCluster) { c.lrm().Guests[guest] = ha.Presence{Role: ha.RoleStarting} },
		"guest is reported":         func(c *blockedCluster) { c.in.Unprotected = map[ha.SID]bool{guest: true} },
		"HA is disarmed":            func(c *blockedCluster) { c.in.Status.Disarm = &ha.Disarm{Mode: ha.DisarmIgnore, State: ha.Disarming} },
		"node is offline":           func(c *blockedCluster) { leave(c.in, "node1") },
		"new master":                func(c *blockedCluster) { c.in.Memory = Memory{} },
		"new master while the node is offline": func(c *blockedCluster) {
			c.in.Memory = Memory{}
			leave(c.in, "node1")
			c.round()
			c.in.Status.NodeStatus["node1"], c.in.Nodes.Members["node1"] = ha.NodeOnline, nodestate.Member{Online: true}
		},
	} {
		t.Run("takes nothing: "+name, func(t *testing.T) {
			c := reassigning(t)
			c.yield()
			spoil(c)
			c.roundsFor(10)
			require.Empty(t, c.stolen)
		})
	}

	t.Run("ends without an answer", func(t *testing.T) {
		c := reassigning(t)
		c.roundsFor(ha.YieldTimeout)
		require.Equal(t, "started on node1", c.where())
		require.Contains(t, c.entry().FailedMoves, "node2")
	})

	t.Run("leaves no data behind", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.fits = map[string]placement.Fit{"node2": {LeavesData: true}, "node3": lacksDisks}
		c.breakWatchdog("node1")
		c.roundsFor(2 * unpromisingDelay)
		require.Equal(t, "started on node1", c.where(), "the replica on node2 is older than its disk")
	})

	t.Run("carries out the command of an administrator", func(t *testing.T) {
		c := newBlockedCluster(t)
		c.breakWatchdog("node1")
		c.in.Commands = "migrate vm:1 node3\n"
		c.round()
		c.in.Commands = ""
		c.yield()
		c.round()
		require.Equal(t, "started on node3", c.where())
	})
}

func TestGuestGoesBackToItsDisks(t *testing.T) {
	for name, elsewhere := range map[string]placement.Fit{"predicted": lacksDisks, "not predicted": {LeavesData: true}} {
		t.Run(name, func(t *testing.T) {
			c := newBlockedCluster(t)
			c.fits = map[string]placement.Fit{"node2": elsewhere, "node3": elsewhere}
			c.entry().State = ha.Recovery
			leave(c.in, "node1")
			c.round()
			for c.entry().Unstarted.Obstacle.For == "" { // the starts and the migration fail
				c.answer(ha.ExitError)
				c.round()
				require.NotEqual(t, ha.Error, c.entry().State)
			}
			require.Equal(t, ha.Obstacle{For: ha.WaitDisks, What: "node1"}, c.entry().Unstarted.Obstacle)
			c.hinder()

			c.in.Memory = Memory{} // another master takes over
			c.in.Status.NodeStatus["node1"], c.in.Nodes.Members["node1"] = ha.NodeOnline, nodestate.Member{Online: true}
			c.round()
			require.Equal(t, "relocate from node2 to node1", c.where())
			c.yield()
			c.round()
			require.Equal(t, []string{"vm:1 to node2", "vm:1 to node1"}, c.stolen)
			require.Empty(t, c.entry().Unstarted.Origin)
			c.answer(ha.ExitSuccess)
			c.round()
			require.Zero(t, c.entry().Unstarted)
		})
	}
}

func TestOriginIsForgotten(t *testing.T) {
	for name, change := range map[string]func(*blockedCluster){
		"when the guest has started": func(c *blockedCluster) { c.answer(ha.ExitSuccess) },
		"when its result was lost":   func(c *blockedCluster) { c.lrm().Guests[guest] = ha.Presence{} },
		"after another kind of master": func(c *blockedCluster) {
			c.in.Status.Proofs.MovesUnstarted = false
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBlockedCluster(t)
			c.entry().Unstarted.Origin = "node3"
			change(c)
			c.round()
			require.Zero(t, c.entry().Unstarted)
		})
	}
}

func TestPreferenceGivesWayToSeparation(t *testing.T) {
	for strict, want := range []string{"started on node3", "recovery on node1"} {
		c := newBlockedCluster(t)
		c.in.Status.ServiceStatus["vm:2"] = &ha.ServiceStatus{State: ha.Started, Node: "node2", UID: "other", Running: true}
		c.in.Services["vm:2"] = configured("node2", ha.RequestStarted)
		c.setRules(fmt.Sprintf("node-affinity: two\n\tnodes node1,node2\n\tresources vm:1,vm:2\n\tstrict %d\n\n"+
			"resource-affinity: apart\n\taffinity negative\n\tresources vm:1,vm:2\n", strict))
		c.entry().State = ha.Recovery
		leave(c.in, "node1")
		c.round()
		require.Equal(t, want, c.where())
	}
}

func TestOnlyOneOfTwoGuestsLeavesTheirPreferredNode(t *testing.T) {
	c := newBlockedCluster(t)
	c.in.Status.ServiceStatus["vm:2"] = &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "other", Running: true}
	c.in.Services["vm:2"] = configured("node1", ha.RequestStarted)
	c.setRules("node-affinity: both\n\tnodes node1,node2\n\tresources vm:1,vm:2\n\n" +
		"resource-affinity: apart\n\taffinity negative\n\tresources vm:1,vm:2\n")
	c.round()
	require.Equal(t, "node2", c.entry().Target)
	require.Equal(t, ha.Started, c.in.Status.ServiceStatus["vm:2"].State)
}

func TestGuestWithLocalDisksStaysOnItsUnfitNode(t *testing.T) {
	for name, order := range map[string]func(*blockedCluster){
		"command":      func(c *blockedCluster) { c.entry().Cmd = []string{taskRelocate, "node2"} },
		"failback":     func(c *blockedCluster) { c.setRules("node-affinity: two\n\tnodes node2\n\tresources vm:1\n") },
		"earlier move": func(c *blockedCluster) { c.entry().State, c.entry().Target = ha.Relocate, "node2" },
	} {
		t.Run(name, func(t *testing.T) {
			c := newBlockedCluster(t)
			c.fits = map[string]placement.Fit{"node2": {LeavesData: true}, "node3": {LeavesData: true}}
			c.breakWatchdog("node1")
			order(c)
			c.round()
			require.Equal(t, "started on node1", c.where(), "a move that nobody carries out would hold up a stop and a disarm")
		})
	}
}

func TestGuestOfADormantLRMIsFenced(t *testing.T) {
	for running, want := range map[bool]ha.ServiceState{false: ha.Fence, true: ha.Started} {
		c := newBlockedCluster(t)
		c.entry().Running = running
		c.in.Dormant = map[string]bool{"node1": true}
		c.round()
		require.Equal(t, want, c.entry().State)
	}
}

func TestStopOfABlockedGuest(t *testing.T) {
	c := newBlockedCluster(t)
	c.breakWatchdog("node1")
	c.entry().Cmd = []string{taskStop, "60"}
	c.round()
	require.Equal(t, ha.RequestStop, c.entry().State)
	require.EqualValues(t, "60", c.entry().Timeout)

	// The configuration of this cluster still has the state started, as after a new request.
	c.round()
	require.Equal(t, "started on node1", c.where())
}

func TestOriginIsWhereTheGuestHasLastRun(t *testing.T) {
	c := newBlockedCluster(t)
	c.entry().State, c.entry().Unstarted.Origin = ha.Recovery, "node3"
	c.lrm().Guests[guest] = ha.Presence{} // no master has seen this status while node1 was online
	leave(c.in, "node1")
	c.round()
	require.Equal(t, "node1", c.entry().Unstarted.Origin)
}
