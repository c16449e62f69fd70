package whatif_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/ha"
	"pveha/simulator"
)

// snapshot starts a simulated cluster, waits until it has settled, and takes a snapshot
// from its first node.
func snapshot(t *testing.T, files map[string]string) *whatif.Model {
	t.Helper()
	s, err := whatiftest.Take(cluster(t, files))
	require.NoError(t, err)
	return s
}

// cluster returns the source of the snapshot.
func cluster(t *testing.T, files map[string]string) whatiftest.Env {
	t.Helper()
	raw := map[string][]byte{}
	for name, text := range files {
		raw[name] = []byte(text)
	}
	scenario, err := simulator.Parse("whatif", raw)
	require.NoError(t, err)
	cluster, err := simulator.New(scenario, simulator.Options{Endless: true})
	require.NoError(t, err)
	for range 30 {
		_, err := cluster.Loop()
		require.NoError(t, err)
	}
	env, err := cluster.CRMEnv("node1")
	require.NoError(t, err)
	return env
}

// hung is a cluster in which the LRM of node1 has not written its status for a while.
type hung struct{ whatiftest.Env }

func (h hung) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	s, err := h.Env.ReadLRMStatus(node)
	if err != nil || node != "node1" {
		return s, err
	}
	s = s.Clone()
	s.Timestamp = h.Now() - 90
	return s, nil
}

func TestFail(t *testing.T) {
	t.Run("node whose LRM is silent takes no services", func(t *testing.T) {
		s, err := whatiftest.Take(hung{cluster(t, threeNodes())})
		require.NoError(t, err)
		r, err := s.Fail("node3")
		require.NoError(t, err)
		require.Equal(t, []whatif.Change{{SID: "vm:103", From: "node3", To: "node2", State: ha.Started}}, r.Services,
			"and not to node1, as it would otherwise")
	})

	t.Run("node whose clock is behind takes services while its LRM works", func(t *testing.T) {
		for silence, takes := range map[ha.Seconds]bool{5: true, 90: false} {
			s, err := whatiftest.Take(behind{cluster(t, threeNodes()), silence})
			require.NoError(t, err)
			r, err := s.Fail("node3")
			require.NoError(t, err)
			toNode1 := func(c whatif.Change) bool { return c.SID == "vm:103" && c.To == "node1" }
			require.Equal(t, takes, slices.ContainsFunc(r.Services, toNode1), "%+v", r.Services)
		}
	})

	t.Run("who recovers a guest that is not protected", func(t *testing.T) {
		const device = "device bmc fence_ipmilan lanplus=1\nconnect bmc node="
		src := cluster(t, threeNodes())
		for e, recovered := range map[exposed]bool{
			{src, "", ""}: false, {src, device + "node3 ip=192.0.2.1", ""}: true, {src, device + "node2 ip=192.0.2.1", ""}: false,
			{src, "", "node1"}: true, {src, "", "node3"}: false, // who follows a lost master is not known
		} {
			s, err := whatiftest.Take(e)
			require.NoError(t, err)
			r, err := s.Fail("node3")
			require.NoError(t, err)
			require.Equal(t, recovered, r.Survived(), "%q %q: %+v", e.devices, e.perlMaster, r)
			require.Equal(t, recovered, r.Services[0].To == "node1")
		}
	})
}

// behind is a cluster whose clocks are a year behind the local one, which only node1 proves. Its LRM wrote its status some seconds before
// its pvestatd last sent data.
type behind struct {
	whatiftest.Env
	silence ha.Seconds
}

const year = 365 * 24 * 3600

func (b behind) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	s, err := b.Env.ReadLRMStatus(node)
	if err != nil || node != "node1" {
		return s, err
	}
	s = s.Clone()
	s.Timestamp = b.Env.Now().Add(-b.silence)
	return s, nil
}

func (b behind) Now() ha.Epoch { return b.Env.Now() + year }

func (b behind) UsageRows() (map[string][]string, error) {
	row := []string{"3600", "", fmt.Sprint(int64(b.Env.Now()))}
	return map[string][]string{"pve-node-9.0/node1": row}, nil
}

func (behind) Read(string) ([]byte, error)              { return nil, nil }
func (behind) Published(string, string) ([]byte, error) { return nil, nil }

// threeNodes returns nodes with 8 GiB each, of which the guests may use 4 and 3.
func threeNodes() map[string]string {
	return map[string]string{
		"cmdlist": `[["power node1 on", "power node2 on", "power node3 on"]]`,
		"hardware_status": `{
			"node1": {"power": "off", "network": "off", "maxcpu": 4, "maxmem": 8589934592},
			"node2": {"power": "off", "network": "off", "maxcpu": 4, "maxmem": 8589934592},
			"node3": {"power": "off", "network": "off", "maxcpu": 4, "maxmem": 8589934592}}`,
		"service_config": `{
			"vm:101": {"node": "node1", "state": "started"},
			"vm:102": {"node": "node2", "state": "started"},
			"vm:103": {"node": "node3", "state": "started"}}`,
		"static_service_stats": `{
			"vm:101": {"maxcpu": 2, "maxmem": 4294967296},
			"vm:102": {"maxcpu": 2, "maxmem": 3221225472},
			"vm:103": {"maxcpu": 2, "maxmem": 3221225472}}`,
	}
}

func TestFailMovesServices(t *testing.T) {
	s := snapshot(t, threeNodes())
	r, err := s.Fail("node3")
	require.NoError(t, err)
	require.True(t, r.AllRun())
	require.True(t, r.Quorate)
	require.Equal(t, []whatif.Change{{SID: "vm:103", From: "node3", To: "node1", State: ha.Started}}, r.Services)
	require.Equal(t, []fence.Estimate{{Node: "node3", Method: fence.BySelfFencing, Seconds: 106, Fallback: 106}}, r.Fencing)
	require.EqualValues(t, 108, r.Seconds, "one round after its promise has run out")
	require.Len(t, r.Nodes, 2)
	require.Equal(t, whatif.NodeLoad{
		Node: "node1", Guests: 2, MemBefore: 4 << 30, MemAfter: 7 << 30, MemSize: 8 << 30,
		CPUBefore: 2, CPUAfter: 4, CPUSize: 4, UsedBefore: 4 << 30, UsedAfter: 7 << 30,
	}, r.Nodes[0])

	text, err := json.Marshal(r)
	require.NoError(t, err)
	require.Contains(t, string(text), `"services":[{"sid":"vm:103","from":"node3","to":"node1","state":"started","lost":false}]`)
}

// Questions do not change a snapshot, and their order does not matter.
func TestFailLeavesTheSnapshotAlone(t *testing.T) {
	s := snapshot(t, threeNodes())
	first, err := s.Fail("node3")
	require.NoError(t, err)
	_, err = s.Fail("node1")
	require.NoError(t, err)
	again, err := s.Fail("node3", "node3")
	require.NoError(t, err)
	require.Equal(t, first, again)
	e, err := s.Explain("vm:103")
	require.NoError(t, err)
	require.Equal(t, "node3", e.Node)
}

func TestFailOfTheNodeThatIsAsked(t *testing.T) {
	r, err := snapshot(t, threeNodes()).Fail("node1")
	require.NoError(t, err)
	require.Len(t, r.Services, 1)
	require.Equal(t, ha.SID("vm:101"), r.Services[0].SID)
	require.NotEqual(t, "node1", r.Services[0].To)
}

func TestFailSaysWhatDoesNotFit(t *testing.T) {
	files := threeNodes()
	files["static_service_stats"] = `{
		"vm:101": {"maxcpu": 2, "maxmem": 6442450944},
		"vm:102": {"maxcpu": 2, "maxmem": 6442450944},
		"vm:103": {"maxcpu": 3, "maxmem": 6442450944}}`
	r, err := snapshot(t, files).Fail("node3")
	require.NoError(t, err)
	require.False(t, r.AllRun())
	require.False(t, r.Nodes[0].MemFits())
	require.False(t, r.Nodes[0].CPUFits())
	require.True(t, r.Nodes[1].MemFits(), "nothing came")
	require.True(t, r.Nodes[1].CPUFits())
}

func TestFailSaysWhichRuleBlocks(t *testing.T) {
	files := threeNodes()
	files["rules_config"] = "node-affinity: pin\n\tnodes node3\n\tresources vm:103\n\tstrict 1\n"
	r, err := snapshot(t, files).Fail("node3")
	require.NoError(t, err)
	require.False(t, r.AllRun())
	require.Len(t, r.Services, 1)
	require.Equal(t, whatif.Change{
		SID: "vm:103", From: "node3", State: ha.Recovery, Lost: true,
		Blocked: []string{"node1: strict rule 'pin' forbids it", "node2: strict rule 'pin' forbids it"},
	}, r.Services[0])
}

func TestFailWithoutQuorum(t *testing.T) {
	r, err := snapshot(t, threeNodes()).Fail("node2", "node3")
	require.NoError(t, err)
	require.False(t, r.Quorate)
	require.False(t, r.AllRun())
	require.Len(t, r.Services, 2)
	require.True(t, r.Services[0].Lost)
	require.Empty(t, r.Services[0].To)
}

func TestFailOfAStrangeNode(t *testing.T) {
	_, err := snapshot(t, threeNodes()).Fail("node9")
	require.EqualError(t, err, "node 'node9' is no member of the cluster")
}

// A stopped service stays where it is and does not count as lost.
func TestFailOfANodeWithStoppedServices(t *testing.T) {
	files := threeNodes()
	files["service_config"] = `{"vm:103": {"node": "node3", "state": "disabled"}, "vm:101": {"node": "node1", "state": "started"}}`
	files["static_service_stats"] = `{"vm:101": {"maxcpu": 2, "maxmem": 1024}, "vm:103": {"maxcpu": 2, "maxmem": 1024}}`
	r, err := snapshot(t, files).Fail("node3")
	require.NoError(t, err)
	require.True(t, r.AllRun())
	require.Empty(t, r.Services)
}

// exposed is a cluster in which vm:103 is not protected.
type exposed struct {
	whatiftest.Env
	devices    string
	perlMaster string
}

func (e exposed) ReadManagerStatus() (*ha.ManagerStatus, error) {
	s, err := e.Env.ReadManagerStatus()
	if err != nil {
		return nil, err
	}
	s = s.Clone()
	entry := s.ServiceStatus["vm:103"]
	entry.Guarded, entry.Running, entry.UID = false, false, "not answered yet"
	if e.perlMaster != "" {
		s.MasterNode, s.Proofs, s.Promise = e.perlMaster, nil, 0
	}
	return s, nil
}

func (e exposed) Fencing() (fence.Config, error) {
	c, err := e.Env.Fencing()
	if err == nil && e.devices != "" {
		c.Mode = hacfg.FencingHardware
		c.Devices, err = hacfg.ParseFenceStrictly("fence.cfg", []byte(e.devices))
	}
	return c, err
}

func TestEachCoversOnlineNodes(t *testing.T) {
	reports, err := snapshot(t, threeNodes()).Each()
	require.NoError(t, err)
	require.Len(t, reports, 3)
	for i, r := range reports {
		require.Equal(t, []string{fmt.Sprint("node", i+1)}, r.Failed)
		require.True(t, r.Survived())
		require.Len(t, r.Services, 1)
	}
}
