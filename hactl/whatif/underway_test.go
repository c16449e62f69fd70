package whatif_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/ha"
	"pveha/simulator"
)

// underWay is a simulated cluster with workers, and the log since its last command.
type underWay struct {
	*simulator.Cluster
	t   *testing.T
	log strings.Builder
}

// after returns a settled cluster that has got a command, at the end of the round whose log has a text.
func after(t *testing.T, command, text string) *underWay {
	t.Helper()
	raw := map[string][]byte{simulator.FileDaemons: []byte(simulator.ByEvents), "datacenter.cfg": []byte(`{"max_workers": 4}`)}
	for name, content := range threeNodes() {
		raw[name] = []byte(content)
	}
	scenario, err := simulator.Parse("whatif", raw)
	require.NoError(t, err)
	c := &underWay{t: t}
	c.Cluster, err = simulator.New(scenario, simulator.Options{Endless: true, Log: &c.log})
	require.NoError(t, err)
	for range 60 {
		_, err := c.Loop()
		require.NoError(t, err)
	}
	c.do("service vm:104 add node2") // so that a recovery does not lead back there
	c.do("service vm:105 add node2")
	c.pass(30)
	c.do(command)
	for end := c.Now() + 100; !strings.Contains(c.log.String(), text); c.pass(1) {
		require.Less(t, c.Now(), end, c.log.String())
	}
	return c
}

func (c *underWay) do(text string) {
	c.log.Reset()
	command, err := simulator.ParseCommand(text)
	require.NoError(c.t, err)
	require.NoError(c.t, c.Execute(command, "test"))
}

func (c *underWay) pass(seconds ha.Seconds) {
	for end := c.Now().Add(seconds); c.Now() < end; {
		require.NoError(c.t, c.Round())
		c.CutRound(end)
	}
}

// fails predicts the loss of a node, and then lets it happen. It returns where each says that vm:102 runs.
func (c *underWay) fails(node string) (predicted *whatif.Report, to string, runs []string) {
	env, err := c.CRMEnv("node1")
	require.NoError(c.t, err)
	s, err := whatiftest.Take(env)
	require.NoError(c.t, err)
	predicted, err = s.Fail(node)
	require.NoError(c.t, err)
	to = "node2"
	for _, change := range predicted.Services {
		if change.SID == "vm:102" {
			to = change.To
		}
	}
	c.do("power " + node + " off")
	c.pass(600)
	return predicted, to, c.View().Guests[1].Runs
}

func TestPredictionUnderWay(t *testing.T) {
	t.Run("loss of a source is predicted", func(t *testing.T) {
		for _, step := range []string{"its target waits", "transferred", "configuration moved", "resumed"} {
			_, to, runs := after(t, "service vm:102 migrate node3", step).fails("node2")
			require.Equal(t, []string{to}, runs, step)
		}
	})

	// The files do not show that the guest is transferred, so for that second it is predicted to stay.
	t.Run("loss of a target is predicted", func(t *testing.T) {
		for _, step := range []string{"its target waits", "configuration moved", "resumed"} {
			_, to, runs := after(t, "service vm:102 migrate node3", step).fails("node3")
			require.Equal(t, []string{to}, runs, step)
		}
	})

	t.Run("nothing is recovered from the start of a disarm", func(t *testing.T) {
		for _, step := range []string{"got crm command", "fully disarmed"} {
			r, to, runs := after(t, "crm node1 disarm-ha freeze", step).fails("node2")
			require.Equal(t, whatif.Disarmed, r.Problems[0].Kind, step)
			require.Empty(t, to, step)
			require.Empty(t, runs, step)
		}
	})

	// Another node than the first one that is left may become master.
	t.Run("prediction has a master though the first node is being fenced", func(t *testing.T) {
		env, err := after(t, "service vm:106 add node3", "adding new service").CRMEnv("node3")
		require.NoError(t, err)
		s, err := whatiftest.Take(fencing{env})
		require.NoError(t, err)
		r, err := s.Fail("node2")
		require.NoError(t, err)
		i := slices.IndexFunc(r.Services, func(c whatif.Change) bool { return c.SID == "vm:102" })
		require.False(t, r.Services[i].Lost, r.Services[i])
	})
}

// fencing is a cluster whose node1 came back while it was to be fenced.
type fencing struct{ whatiftest.Env }

func (f fencing) ReadManagerStatus() (*ha.ManagerStatus, error) {
	status, err := f.Env.ReadManagerStatus()
	status = status.Clone()
	status.NodeStatus["node1"] = ha.NodeFence
	return status, err
}

func TestMoveWaitsForItsLostTargetOrMaster(t *testing.T) {
	s := newSite(t, 5)
	s.service("vm:100", "node2")
	require.Zero(t, s.fail("node1").Seconds)
	recovery := s.fail("node2").Seconds

	entry := s.status.ServiceStatus["vm:100"]
	entry.State, entry.Target = ha.Relocate, "node3"
	require.Equal(t, recovery, s.fail("node1").Seconds, "the master")
	require.Greater(t, s.fail("node3").Seconds, recovery, "the guest list of the target counts for longer than its lock")
	require.Less(t, s.fail("node4").Seconds, recovery)
}

func TestLossBesideAShutdownIsUncertain(t *testing.T) {
	s := newSite(t, 3)
	s.service("vm:100", "node1")
	s.lrms["node3"].Mode = ha.ModeShutdown
	require.Contains(t, s.fail("node1").Problems, whatif.Problem{
		Kind: whatif.Unsure, Node: "node3", Text: "node3 may be shutting down, and the prediction assumes that it stays",
	})
	require.Empty(t, s.fail("node3").Problems)
}
