package crm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/crm/rationale"
	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
)

// crowded is a cluster with more guests than its small status holds, and a node with a long name.
type crowded struct {
	*lrms
	crm   *CRM
	nodes []string
	died  map[string]ha.Instant
}

const crowdedSize = 8 << 10

func newCrowded(t *testing.T) *crowded {
	c := &crowded{nodes: []string{"node1", "node2", "n3", "a-node-with-a-long-name"}, died: map[string]ha.Instant{}}
	c.lrms = newLRMs(newFake(c.nodes...))
	for i := range 70 {
		c.guest(ha.SID(fmt.Sprint("vm:", 100+i)), c.nodes[i%3], ha.RequestStarted)
	}
	c.agentLock = func(node string) bool { return !c.members[node] && c.now >= c.died[node]+ha.LockLifetime }
	c.onWrite = func(s *ha.ManagerStatus) { require.LessOrEqual(t, len(s.Encode()), crowdedSize) }
	c.start()
	return c
}

func (c *crowded) start() {
	c.watchdog = nil
	c.crm = New(c.fake, Config{Limits: decide.Limits{StatusSize: crowdedSize}, NewUID: func(ha.ServiceState) string {
		c.uids++
		return fmt.Sprintf("%022d", c.uids)
	}})
}

func (c *crowded) rounds(t *testing.T, n int) {
	for range n {
		for end := c.now + masterRoundTime; c.now < end; {
			alive, err := c.crm.Iterate()
			require.True(t, alive)
			require.NoError(t, err)
		}
		for _, node := range c.nodes {
			c.obey(node, true)
		}
	}
}

func (c *crowded) kill(node string) {
	c.members[node], c.died[node] = false, c.now
	c.reset(node)
}

func linesWith(lines []string, text string) int {
	return len(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.Contains(line, text) }))
}

// Moves and starts fail, commands have long options, and masters change. Each write is checked.
func TestStatusFitsWhateverHappens(t *testing.T) {
	cut, waited := 0, 0
	for seed := range sample.Size(uint64(30)) {
		random, c := rand.New(rand.NewPCG(seed, 35)), newCrowded(t)
		c.rounds(t, 3)
		managed := slices.Sorted(maps.Keys(c.manager.ServiceStatus))
		for _, sid := range managed {
			cfg := c.services[sid]
			cfg.MaxRelocate = 1000
			c.configure(sid, cfg)
		}
		c.outcome = func(ha.SID, ha.ServiceState) ha.ExitCode {
			return []ha.ExitCode{ha.ExitSuccess, ha.ExitError, ha.ExitError}[random.IntN(3)]
		}
		for range 25 {
			switch node := c.nodes[1+random.IntN(3)]; random.IntN(6) {
			case 0:
				c.commands = "enable-node-maintenance " + node + "\n"
			case 1:
				c.commands = "disable-node-maintenance " + node + "\n"
			case 2:
				for _, sid := range managed {
					options := ha.MigrateOptions(`{"note":"` + strings.Repeat("x", random.IntN(200)) + `"}`)
					c.commands += ha.Command{Kind: ha.CommandMigrate, SID: sid, Node: node, Options: options}.String() + "\n"
				}
			case 3:
				c.start()
			}
			c.rounds(t, 1)
		}
		c.outcome, c.commands = nil, ""
		for _, node := range c.nodes {
			c.commands += "disable-node-maintenance " + node + "\n"
		}
		c.rounds(t, 12)
		c.kill("n3")
		c.rounds(t, 16)
		require.Equal(t, managed, slices.Sorted(maps.Keys(c.manager.ServiceStatus)))
		for sid, s := range c.manager.ServiceStatus {
			require.True(t, s.State == ha.Started && s.Guarded && s.Node != "n3", "seed %d, %s: %+v", seed, sid, s)
			require.Equal(t, []string{s.Node}, c.running[sid])
		}
		lines := c.logged()
		cut, waited = cut+linesWith(lines, "without some details"), waited+linesWith(lines, "no room for more moves")
	}
	require.Positive(t, cut)
	require.Positive(t, waited)
}

func TestFullStatusIsAnnouncedOnce(t *testing.T) {
	c := newCrowded(t)
	c.rounds(t, 5)
	require.Equal(t, 1, linesWith(c.taken(), "announce: the manager status is full with 52 services: 18 more stay queued"))
	maps.DeleteFunc(c.services, func(sid ha.SID, _ ha.ServiceConfig) bool { return sid < "vm:130" })
	c.rounds(t, 3)
	require.Len(t, c.manager.ServiceStatus, 40)
	require.Equal(t, 1, linesWith(c.taken(), "no service waits for room"))
}

// An older master has taken up so many that not all fit on the node with the long name.
func TestRecoveryInAStatusThatWasTooFull(t *testing.T) {
	c := newCrowded(t)
	c.services = map[ha.SID]ha.ServiceConfig{}
	c.manager = &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	for _, node := range c.nodes {
		c.manager.NodeStatus[node] = ha.NodeOnline
	}
	for i := 0; len(c.manager.Encode()) < crowdedSize-1500; i++ {
		sid := ha.SID(fmt.Sprint("vm:", 100+i))
		c.guest(sid, "n3", ha.RequestStarted)
		c.manager.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: "n3", Running: true, UID: fmt.Sprintf("%022d", -i)}
	}
	managed := len(c.services)
	c.rounds(t, 2)
	c.kill("n3")
	c.rounds(t, 20)
	require.Len(t, c.manager.ServiceStatus, managed)
	for sid, s := range c.manager.ServiceStatus {
		require.True(t, s.Guarded, sid)
		require.Equal(t, c.services[sid].Node, s.Node, "no configuration was moved without its entry")
		require.Equal(t, ha.Started, s.State, sid)
	}
}

func TestExplainKnowsAServiceWithoutRoom(t *testing.T) {
	f := newFake("node1", strings.Repeat("n", 20000))
	for i := range 50 {
		f.guest(ha.SID(fmt.Sprint("vm:", 100+i)), "node1", ha.RequestStarted)
	}
	require.NoError(t, f.master(t).Round())
	_, err := rationale.Explain(f, "vm:149")
	require.ErrorContains(t, err, "the manager status is full")
}

func TestMasterThatCannotWriteGivesWay(t *testing.T) {
	for _, call := range []string{"WriteManagerStatus", "TakeCommands"} {
		c := newCrowded(t)
		c.rounds(t, 3)
		c.taken()
		c.fault = func(_ int, name string) (error, error) {
			if name == call {
				return syscall.ENOSPC, nil
			}
			return nil, nil
		}
		c.kill("n3")
		c.rounds(t, 1)
		c.commands = "enable-node-maintenance node2\n"
		c.rounds(t, maxWriteFailure/masterRoundTime-1)
		require.Equal(t, ha.CRMMaster, c.crm.State())
		c.rounds(t, 2)
		require.Equal(t, ha.CRMWaitForQuorum, c.crm.State())
		require.Nil(t, c.watchdog, "its node is not reset for that")
		require.NotEmpty(t, c.commands, "they are left for the next master")
		trace := c.taken()
		require.Equal(t, 1, linesWith(trace, "announce: the master on node 'node1' could not write"), call)
		require.Equal(t, 1, linesWith(trace, "release manager lock"))
		require.Zero(t, linesWith(trace, "steal ")+linesWith(trace, "agent lock of"))

		c.rounds(t, ha.LockLifetime/masterRoundTime)
		require.Zero(t, linesWith(c.taken(), "manager lock"), "another node can take the lock, even if it had to expire")
		c.rounds(t, 25)
		trace = c.taken()
		require.Equal(t, 1, linesWith(trace, "could not write for"), "the second time only in the log")

		c.fault = nil
		c.rounds(t, 35)
		require.Equal(t, ha.CRMMaster, c.crm.State())
		for sid, s := range c.manager.ServiceStatus {
			require.NotEqual(t, "n3", s.Node, sid)
		}
	}
}

// The node has been fenced, and its services wait for a node that the rules allow.
func TestRecoveryWaitsForWritableStatus(t *testing.T) {
	c := newCrowded(t)
	c.rules = "node-affinity: home\n\tresources vm:102\n\tnodes n3\n\tstrict 1\n"
	c.rounds(t, 3)
	c.kill("n3")
	c.rounds(t, 16)
	require.Equal(t, ha.Recovery, c.manager.ServiceStatus["vm:102"].State)
	c.fault = func(_ int, name string) (error, error) {
		if name == "WriteManagerStatus" {
			return syscall.EIO, nil
		}
		return nil, nil
	}
	c.rounds(t, 1)
	c.rules = ""
	c.rounds(t, 3)
	require.Equal(t, "n3", c.services["vm:102"].Node)
	c.fault = nil
	c.rounds(t, 1)
	require.NotEqual(t, "n3", c.manager.ServiceStatus["vm:102"].Node)
}
