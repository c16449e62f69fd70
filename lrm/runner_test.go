package lrm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
)

// newRunnerNode also returns a function that runs the commands for some seconds.
func newRunnerNode(t *testing.T) (*testNode, *queue.Queue, func(seconds ha.Seconds)) {
	n, l := newTestNode()
	l.activate()
	return n, l.queue, func(seconds ha.Seconds) {
		for end := n.Time.Add(seconds); n.Time < end; n.Time++ {
			l.runner.prune()
			l.startOrder.Update()
			l.runner.queueCommands(false)
			require.NoError(t, l.runner.run())
		}
	}
}

func TestRunner(t *testing.T) {
	t.Run("command runs once and only if the inventory allows it", func(t *testing.T) {
		n, q, run := newRunnerNode(t)
		n.Assign("vm:100", ha.Started, "a")
		n.Statuses[lrmtest.Elsewhere] = &ha.LRMStatus{Timestamp: n.Now(), Guests: map[ha.SID]ha.Presence{"vm:100": {}}}
		run(5)
		require.Empty(t, n.started)
		clear(n.Statuses[lrmtest.Elsewhere].Guests)
		run(5)
		require.Equal(t, []ha.SID{"vm:100"}, n.started)
		require.Equal(t, map[string]ha.Result{"a": {SID: "vm:100", State: ha.Started}}, q.Results())
	})

	t.Run("slow worker does not delay the next try of a start that is held back", func(t *testing.T) {
		round := func(isListed bool) ha.Seconds {
			n, _, run := newRunnerNode(t)
			n.slow = true
			n.Assign("vm:100", ha.Started, "a")
			n.Assign("vm:101", ha.Started, "b")
			if isListed {
				n.Statuses[lrmtest.Elsewhere] = &ha.LRMStatus{Timestamp: n.Now(), Guests: map[ha.SID]ha.Presence{"vm:101": {}}}
			}
			began := n.Time
			run(1)
			return n.Time.Sub(began)
		}
		require.Less(t, 2*round(true), round(false))
	})

	t.Run("slow worker does not delay the turn of another guest", func(t *testing.T) {
		round := func(waits bool) ha.Seconds {
			n, _, run := newRunnerNode(t)
			n.slow = true
			n.Assign("vm:100", ha.Started, "a")
			if waits {
				n.Assign("vm:101", ha.Started, "b")
				file, problems := hacfg.ParsePolicies("policies", []byte("order: app\n\tservices vm:101\n\tafter vm:100\n"))
				require.Empty(t, problems)
				n.applied = policy.Apply(file, policy.Cluster{Services: n.Configs, Traits: n.Traits})
			}
			begin := n.Time
			run(1)
			require.Len(t, n.started, 1)
			return n.Time.Sub(begin)
		}
		require.Less(t, 4*round(true), round(false))
	})

	t.Run("only the last failed start has a result", func(t *testing.T) {
		n, q, run := newRunnerNode(t)
		n.Assign("vm:100", ha.Started, "a")
		n.code = ha.ExitError
		run(15)
		require.Len(t, n.started, 1+ha.DefaultMaxRestart)
		require.Empty(t, q.Results(), "it is delayed like another try")
		run(60)
		require.Len(t, n.started, 1+ha.DefaultMaxRestart)
		require.Equal(t, ha.ExitError, q.Results()["a"].ExitCode)
	})

	t.Run("running VM moves only to a node that protects it", func(t *testing.T) {
		n, _, run := newRunnerNode(t)
		n.Assign("vm:100", ha.Migrate, "a").Target, n.Runs["vm:100"] = lrmtest.Elsewhere, true
		target := &ha.LRMStatus{State: ha.LRMActive, Timestamp: n.Now(), Guards: []string{}}
		n.Statuses[lrmtest.Elsewhere] = target
		run(5)
		require.Empty(t, n.started)
		target.Guards = []string{"a"}
		run(5)
		require.Len(t, n.started, 1)
	})
}
