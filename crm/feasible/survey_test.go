package feasible_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

const guestsPerNode = 3000

// crowded returns a cluster with many containers on vmbr0, and the scope of a status.
func crowded() (*cluster, feasible.Scope) {
	c := lab()
	status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	c.files["storage.cfg"] = "nfs: backups\n\tcontent backup,iso\n"
	delete(c.files, "replication.cfg")
	for i, node := range []string{"node1", "node2", "node3"} {
		status.NodeStatus[node] = ha.NodeOnline
		c.lrms[node] = &ha.LRMStatus{Timestamp: now, Conditions: ha.Conditions{Links: map[string]ha.Condition{"vmbr0": {}}}}
		c.rows["pve-node-9.0/"+node] = []string{"", "", ago(1)}
		c.rows["pve-storage-9.0/"+node+"/local"] = []string{ago(1)}
		for n := range guestsPerNode {
			id := 10000 + i*guestsPerNode + n
			status.ServiceStatus[ha.SID(fmt.Sprint("ct:", id))] = &ha.ServiceStatus{Node: node, State: ha.Started}
			c.files[fmt.Sprintf("nodes/%s/lxc/%d.conf", node, id)] = "net0: name=eth0,bridge=vmbr0\n"
		}
	}
	return c, feasible.Scope{Status: status, Online: func(string) bool { return true }, Allowed: func(ha.SID, string) bool { return true }}
}

func (c *cluster) guestFilesRead() (count int) {
	for name, reads := range c.reads {
		if strings.HasPrefix(name, "nodes/") {
			count += reads
		}
	}
	return count
}

func kindsOf(s feasible.Survey) map[string]int {
	counts := map[string]int{}
	for _, f := range s.Faults {
		counts[string(f.Kind)]++
	}
	for _, gap := range s.Gaps {
		counts["not checked: "+string(gap.Kind)] += len(gap.SIDs)
	}
	return counts
}

func TestSurvey(t *testing.T) {
	t.Run("lost backup storage causes no reads", func(t *testing.T) {
		c, scope := crowded()
		require.Zero(t, feasible.New(c).Survey(scope))
		require.Zero(t, c.guestFilesRead())
	})

	t.Run("status reads the guests of the faulty node and a sample", func(t *testing.T) {
		c, scope := crowded()
		c.lrms["node3"].Conditions.Links["vmbr0"] = ha.Condition{Fault: "it is down"}
		require.Equal(t,
			map[string]int{"no-link": guestsPerNode, "standby-no-link": feasible.StandbySample, "not checked: standby": 2*guestsPerNode - feasible.StandbySample},
			kindsOf(feasible.New(c).Survey(scope)))
		require.Equal(t, guestsPerNode+feasible.StandbySample, c.guestFilesRead())

		scope.Thorough = true
		require.Equal(t, map[string]int{"no-link": guestsPerNode, "standby-no-link": 2 * guestsPerNode}, kindsOf(feasible.New(c).Survey(scope)))
	})

	t.Run("survey without time keeps what it has found", func(t *testing.T) {
		c, scope := crowded()
		c.lrms["node3"].Conditions.Links["vmbr0"] = ha.Condition{Fault: "it is down"}
		scope.OutOfTime = func() bool { return c.guestFilesRead() >= 100 }
		require.Equal(t,
			map[string]int{"no-link": 100, "not checked: services": guestsPerNode - 100, "not checked: standby": 2 * guestsPerNode},
			kindsOf(feasible.New(c).Survey(scope)))
	})

	t.Run("detached guest would work on another node", func(t *testing.T) {
		c, _ := crowded()
		c.lrms["node1"].Conditions.Links[ha.GuestLinkKey("10000", "net0")] = ha.Condition{Fault: "veth10000i0 is on no bridge"}
		on := func(node string) []feasible.Dependency {
			return feasible.New(c).Dependencies(feasible.Question{SID: "ct:10000", From: "node1", To: node})
		}
		require.Equal(t, feasible.Failed, on("node1")[0].State)
		require.True(t, feasible.Restores(on("node1"), on("node2")))
	})
}
