package snapshot_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	now ha.Epoch = 10_000
	sid ha.SID   = "vm:100"
)

// cluster has the master on node1, and a service on node2 whose guest is down.
type cluster struct {
	snapshot.Snapshot
	entry *ha.ServiceStatus
	lrm   *ha.LRMStatus
}

func newCluster() *cluster {
	c := &cluster{
		entry: &ha.ServiceStatus{State: ha.Started, Node: "node2", Running: true},
		lrm:   &ha.LRMStatus{Timestamp: now - 2, Guests: map[ha.SID]ha.Presence{}},
	}
	c.Snapshot = snapshot.Snapshot{
		Now: time.Unix(int64(now), 0), Quorate: true, Online: map[string]bool{"node1": true, "node2": true, "node3": false},
		LRMs: map[string]*ha.LRMStatus{"node2": c.lrm},
		Manager: &ha.ManagerStatus{
			MasterNode: "node1", Timestamp: now - 5, Proofs: &ha.Proofs{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{sid: c.entry},
		},
	}
	return c
}

func (c *cluster) awaitLists(seconds ha.Seconds) {
	wait := ha.WaitLists.UntilEpoch(now+60, "node3")
	wait.Since = now.Add(-seconds)
	c.lrm.Waits = map[ha.SID]ha.Wait{sid: wait}
}

func (c *cluster) fence() {
	c.Online["node2"] = false
	c.Manager.Proofs.Waits = ha.GroupedWaits{sid: ha.WaitFencing.UntilEpoch(now+40, "node2")}
}

func TestReasons(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*cluster)
		want   ha.Wait
	}{
		"no reason is made up":    {func(*cluster) {}, ha.Wait{}},
		"a hold of a moment":      {func(c *cluster) { c.awaitLists(2) }, ha.Wait{}},
		"published by the LRM":    {func(c *cluster) { c.awaitLists(20) }, ha.WaitLists.UntilEpoch(now+60, "node3")},
		"published by the master": {(*cluster).fence, ha.WaitFencing.UntilEpoch(now+40, "node2")},
		"no quorum":               {func(c *cluster) { c.Quorate = false }, ha.WaitQuorum.UntilEvent()},
		"no master yet":           {func(c *cluster) { c.Manager = &ha.ManagerStatus{} }, ha.WaitMaster.UntilEvent()},
		"frozen":                  {func(c *cluster) { c.entry.State = ha.Freeze }, ha.WaitFrozen.UntilEvent("node2")},
		"error":                   {func(c *cluster) { c.entry.State = ha.Error }, ha.WaitError.UntilAdminActs()},
		"disarmed":                {func(c *cluster) { c.Manager.Disarm = &ha.Disarm{} }, ha.WaitDisarmed.UntilAdminActs()},
		"its node goes down":      {func(c *cluster) { c.lrm.Mode = ha.ModeShutdown }, ha.WaitShutdown.UntilEvent("node2")},
		"the master has yet to see a failed start": {func(c *cluster) {
			c.entry.UID = "a"
			c.lrm.Results = map[string]ha.Result{"a": {SID: sid, State: ha.Started, ExitCode: ha.ExitError}}
		}, ha.WaitNextTry.UntilEpoch(now + 5)},
		"an earlier start has failed": {func(c *cluster) {
			c.entry.UID = "b"
			c.lrm.Results = map[string]ha.Result{"a": {SID: sid, State: ha.Started, ExitCode: ha.ExitError}}
		}, ha.Wait{}},
		"the LRM has died since": {func(c *cluster) {
			c.awaitLists(50)
			c.lrm.Timestamp = now - 31
		}, ha.WaitLRM.UntilEvent("node2")},
		"the clock has been set back since": {func(c *cluster) {
			c.lrm.Waits = map[ha.SID]ha.Wait{sid: ha.WaitTask.UntilEvent("start")}
			c.lrm.Timestamp = now + 1800
		}, ha.WaitLRM.UntilEvent("node2")},
		"the master knows that the node has booted": {func(c *cluster) {
			c.lrm.Timestamp = now - 90
			c.Manager.Proofs.Waits = ha.GroupedWaits{sid: ha.WaitStalled.UntilEvent("node2")}
		}, ha.WaitStalled.UntilEvent("node2")},
		"the master has died since": {func(c *cluster) {
			c.fence()
			c.Online["node1"] = false
		}, ha.WaitMaster.UntilEpoch(now+125, "node1")},
		"no proof": {func(c *cluster) {
			c.fence()
			c.Manager.Proofs.Waiting = []ha.SID{sid}
		}, ha.WaitConfirmation.UntilAdminActs("node2")},
		"a node that waits for files writes nothing": {func(c *cluster) {
			c.lrm.Timestamp = now - 100
			c.lrm.Answer = ha.Answer{Awaits: []string{"node3"}, Timed: true}
			c.lrm.NodeWait = ha.WaitCurrent.UntilEpoch(now+20, "node3")
		}, ha.WaitCurrent.UntilEpoch(now+20, "node3")},
		"the node of the master has just begun to wait for files": {func(c *cluster) {
			c.Online["node2"] = false
			c.LRMs["node1"] = &ha.LRMStatus{Timestamp: now, Answer: ha.Answer{Awaits: []string{"node2"}}}
		}, ha.WaitCurrent.UntilAdminActs("node2")},
		"the barrier has stopped a master whose status seems recent": {func(c *cluster) {
			c.Online["node2"], c.Online["node3"] = false, true
			c.Manager.NodeStatus = map[string]ha.NodeState{"node2": ha.NodeOnline}
			c.LRMs["node3"] = &ha.LRMStatus{NodeWait: ha.WaitCurrent.UntilEvent("node1")}
		}, ha.WaitCurrent.UntilEvent("node1")},
		"that wait is long over": {func(c *cluster) {
			c.lrm.Timestamp = now - 200
			c.lrm.Answer = ha.Answer{Awaits: []string{"node3"}, Timed: true}
			c.lrm.NodeWait = ha.WaitCurrent.UntilEpoch(now-80, "node3")
		}, ha.WaitLRM.UntilEvent("node2")},
		"the clock was set back": {func(c *cluster) { c.Manager.Timestamp = now + 900 }, ha.WaitMaster.UntilEvent()},
		"a disarm outlasts the hold": {func(c *cluster) {
			c.awaitLists(20)
			c.Manager.Disarm = &ha.Disarm{}
		}, ha.WaitDisarmed.UntilAdminActs()},
		"the cluster starts": {func(c *cluster) {
			c.Manager.Disarm = &ha.Disarm{}
			c.Manager.Proofs.Cluster = &ha.Cluster{Phase: ha.ClusterWaiting, Since: now - 10, Wait: 300}
		}, ha.WaitClusterStart.UntilEpoch(now + 290)},
		"only Perl daemons": {func(c *cluster) {
			c.fence()
			c.Manager.Proofs, c.lrm.Guests = nil, nil
		}, ha.Wait{}},
	} {
		c := newCluster()
		test.change(c)
		d, delayed := c.DelayOf(sid, "node2")
		d.Since = 0
		require.Equal(t, test.want, d.Wait, name)
		require.Equal(t, test.want.Holds(), delayed, name)
	}
}

func TestDelayOf(t *testing.T) {
	t.Run("guest that ran last is not called delayed", func(t *testing.T) {
		c := newCluster()
		c.entry.State = ha.Freeze
		d, _ := c.DelayOf(sid, "node2")
		require.True(t, d.NeedsLine())

		c.lrm.Guests[sid] = ha.Presence{}
		d, _ = c.DelayOf(sid, "node2")
		require.True(t, d.IfDown)
		require.False(t, d.NeedsLine())
	})

	t.Run("missed deadline is shown", func(t *testing.T) {
		d := snapshot.Delay{Wait: ha.WaitFencing.UntilEpoch(60, "node2")}
		require.Equal(t, "expected to end by 00:01:00", d.Outlook(time.Unix(60, 0).UTC()))
		require.Equal(t, "overdue since 00:01:00", d.Outlook(time.Unix(61, 0).UTC()))
	})

	t.Run("every reason has a remedy and is in the manual", func(t *testing.T) {
		manual, err := os.ReadFile("../../docs/reference/waits.md")
		require.NoError(t, err)
		for _, kind := range ha.WaitKinds {
			require.Contains(t, string(manual), "\n| `"+string(kind)+"` |")
			for _, wait := range []ha.Wait{kind.UntilEvent("a"), kind.UntilAdminActs("a", "b")} {
				require.Regexp(t, `^[^{}]+$`, wait.String(), kind)
				require.Regexp(t, `^[^{}]+$`, wait.Remedy("node1").String(), kind)
			}
		}
	})
}

func TestStoppedGuestThatWaitsIsNotShownAsStarted(t *testing.T) {
	for _, online := range []bool{true, false} {
		c := newCluster()
		c.Online["node2"] = online
		c.Services = map[ha.SID]ha.ServiceConfig{sid: {State: ha.RequestStarted, Node: "node2"}}
		c.LRMs["node1"] = &ha.LRMStatus{Answer: ha.Answer{Awaits: []string{"node3"}}}
		state := func() string {
			d, _ := c.DelayOf(sid, "node2")
			c.Alarms.Delays = map[ha.SID]snapshot.Delay{sid: d}
			return c.Service(sid).State
		}
		require.Equal(t, "starting", state())
		c.lrm.Guests[sid] = ha.Presence{}
		require.Equal(t, "started", state())
	}
}

func TestBlockedGuestIsDownSinceBeforeItsMoves(t *testing.T) {
	c := newCluster()
	c.Manager.Proofs.MovesUnstarted = true
	c.entry.Running = false
	c.entry.Unstarted.Down = now.Add(-ha.LongWait)
	wait := ha.WaitObstacle.UntilEvent("there is no bridge 'vmbr7'")
	wait.Since = now - 10
	c.lrm.Waits = map[ha.SID]ha.Wait{sid: wait}
	delay, _ := c.DelayOf(sid, "node2")
	require.True(t, delay.Down && delay.Long())

	c.entry.State, c.entry.Target, c.lrm.Waits = ha.Relocate, "node1", nil
	delay, _ = c.DelayOf(sid, "node2")
	require.True(t, delay.Down && delay.Long(), "also during the next move")
}

func TestMoveWaitsForItsUnfitNode(t *testing.T) {
	c := newCluster()
	c.entry.State, c.entry.Target = ha.Migrate, "node1"
	c.lrm.Guests[sid] = ha.Presence{}
	c.lrm.Fitness.Rounds = &ha.Condition{Fault: "its LRM keeps crashing"}
	delay, _ := c.DelayOf(sid, "node2")
	require.Equal(t, ha.WaitUnfit, delay.For)
	require.False(t, delay.Down, "its guest may run")
}

func TestGuestWaitsForTheBarrierOfAnActiveLRM(t *testing.T) {
	c := newCluster()
	c.lrm.State, c.lrm.Timestamp, c.lrm.Answer.Echo = ha.LRMActive, now-10, "request"
	c.LRMs["node1"] = &ha.LRMStatus{Timestamp: now - 20, Guests: map[ha.SID]ha.Presence{}}
	delay, _ := c.DelayOf(sid, "node2")
	require.Equal(t, ha.WaitCurrent.UntilEvent("node1"), delay.Wait)

	c.lrm.Answer.Current = true
	_, isDelayed := c.DelayOf(sid, "node2")
	require.False(t, isDelayed)
}
