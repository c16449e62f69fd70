package fence

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

func configWith(corosync string) Config {
	return Config{FenceOptions: hacfg.DefaultFenceOptions(), Corosync: hacfg.ParseCorosync([]byte(corosync))}
}

// voting returns a cluster with a digit for the votes of each node. A minus follows those that
// are offline. Semicolons part the lines of the quorum block.
func voting(votes, quorum string) (Config, Members) {
	text, members := "nodelist {\n", Members{}
	for i, field := range strings.Fields(votes) {
		name := fmt.Sprintf("node%d", i+1)
		text += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nquorum_votes: %c\n}\n", name, i+1, field[0])
		members[name] = nodestate.Member{Online: len(field) == 1}
	}
	return configWith(text + "}\nquorum {\n" + strings.ReplaceAll(quorum, ";", "\n") + "\n}\n"), members
}

func TestVotes(t *testing.T) {
	t.Run("what the votes allow", func(t *testing.T) {
		for _, c := range []struct {
			votes, quorum string
			lock          bool       // confirms the fencing
			delay         ha.Seconds // before a device switches; 0: it never does
		}{
			{"1 1 1-", "", true, 15},
			{"1 1 1-", "two_node: 0;expected_votes: 3", true, 15},
			{"2 1-", "", true, 15},
			{"1 1-", "device {;votes: 1;}", true, 18},
			{"1 1- 1-", "device {;net {;algorithm: lms;};}", true, 20},
			{"1 1 1- 1-", "auto_tie_breaker: 1", true, 16},
			{"1 1-", "two_node: 1", false, 15},
			{"1- 1", "two_node: 1", false, 45},
			{"1 1-", "two_node: 1;wait_for_all: 0", false, 0},
			{"1 1 1-", "expected_votes: 1", false, 0},
			{"1 1 1-", "expected_votes: 1;wait_for_all: 1", false, 15},
			{"1 1- 1-", "expected_votes: 1;wait_for_all: 1", false, 0},
			{"1 1 1 1-", "expected_votes: 3", false, 0},
			{"1 1- 1-", "", false, 0}, // after "pvecm expected 1"
			{"1 1-", "", false, 0},
			{"1 1 3-", "", false, 0},
		} {
			config, members := voting(c.votes, c.quorum)
			require.Equal(t, c.lock, config.SplitBrainRisk(members) == "", c)
			require.Equal(t, c.delay != 0, config.QuorumInhibit(members) == "", c)
			if c.delay != 0 {
				require.Equal(t, c.delay, config.DeviceDelay(true, members), c)
			}
		}
	})

	t.Run("given delay is kept", func(t *testing.T) {
		c, members := voting("1 1 1 1 1 1 1-", "")
		require.EqualValues(t, 20, c.DeviceDelay(true, members))
		require.Equal(t, LongDelay, c.DeviceDelay(false, members))
		c.Delay, c.DelayGiven = 7, true
		require.EqualValues(t, 7, c.DeviceDelay(true, members))
	})

	t.Run("Perl node of a pair gets the long delay", func(t *testing.T) {
		c, _ := voting("1 1", "two_node: 1")
		var err error
		c.Mode = hacfg.FencingHardware
		c.Devices, err = hacfg.ParseFenceStrictly("fence.cfg", []byte("device bmc fence_ipmilan lanplus\nconnect bmc node=node2 ip=192.0.2.2\n"))
		require.NoError(t, err)
		master := &ha.ManagerStatus{
			MasterNode: "node1", Promise: ha.LockLifetime, Proofs: &ha.Proofs{},
			NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline},
		}
		perl := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: 1}
		native := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: 1, Guards: []string{}}
		require.Greater(t, c.Estimate("node2", master, perl).Seconds, LongDelay)
		require.Less(t, c.Estimate("node2", master, native).Seconds, LongDelay)
		require.False(t, IsPerlNodeOfPair(perl, 3))

		for lrm, want := range map[*ha.LRMStatus]deviceReadiness{perl: devicesDelayed, native: devicesDue} {
			d := NewDetector("node1", 0, nil)
			d.Configure(c, 0)
			d.Observe(Sample{Members: Members{"node1": {Online: true}, "node2": {}}})
			d.ObservePeer(lrm)
			suspect := Suspect{Node: "node2", Plan: Plan{Levels: c.Levels("node2")}, Active: true, lostWithLock: true}
			require.Equal(t, want, d.checkDevices(suspect, ha.Instant(LongDelay-1)))
		}
	})
}

func TestEstimateWithTwoNodes(t *testing.T) {
	c, _ := voting("1 1", "two_node: 1")
	master := &ha.ManagerStatus{
		MasterNode: "node1", Promise: ha.LockLifetime, Proofs: &ha.Proofs{},
		NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline},
	}
	lrm := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Promise: ha.LockLifetime, Watchdog: ha.DefaultTimeouts}
	require.Equal(t, "only by manual confirmation", c.Estimate("node2", master, lrm).String())

	var err error
	c.Mode = hacfg.FencingHardware
	c.Devices, err = hacfg.ParseFenceStrictly("fence.cfg", []byte("device bmc fence_ipmilan lanplus\nconnect bmc node=node2 ip=192.0.2.2\n"))
	require.NoError(t, err)
	require.Equal(t, "by fence device after 22 s (by manual confirmation if the devices fail)", c.Estimate("node2", master, lrm).String())
}

func TestEstimateCountsTheNodesThatAreOffAlready(t *testing.T) {
	c, _ := voting("1 1 1 1 1", "")
	var err error
	c.Mode = hacfg.FencingHardware
	c.Devices, err = hacfg.ParseFenceStrictly("fence.cfg", []byte("device bmc fence_ipmilan ip=192.0.2.2\nconnect bmc node=node2\n"))
	require.NoError(t, err)
	c.Wiring.Prove("node2", c.Levels("node2")[0], 1, 0)
	lrm := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Promise: ha.LockLifetime, Watchdog: ha.DefaultTimeouts}
	for fifth, want := range map[ha.NodeState]Method{ha.NodeOnline: ByDevice, ha.NodeMaintenance: ByDevice, ha.NodeUnknown: ByAdministrator, ha.NodeFence: ByAdministrator} {
		master := &ha.ManagerStatus{MasterNode: "node1", Promise: ha.LockLifetime, Proofs: &ha.Proofs{}, NodeStatus: map[string]ha.NodeState{
			"node1": ha.NodeOnline, "node2": ha.NodeOnline, "node3": ha.NodeOnline, "node4": ha.NodeUnknown, "node5": fifth, "deleted": ha.NodeGone,
		}}
		require.Equal(t, want, c.Estimate("node2", master, lrm).Method, fifth)
	}
}
