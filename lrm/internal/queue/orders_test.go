package queue_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
)

// node has workers that end at once, and parts that hold nothing back but what a test says.
type node struct {
	*lrmtest.Node
	code     ha.ExitCode // of every worker
	held     bool        // by the warden
	slow     bool        // workers do not end
	waits    bool        // a guest, for its turn
	started  []ha.SID
	finished []action.Finished
}

func (n *node) MaxWorkers() (int, error) { return 1, nil }

func (n *node) StartWorker(o action.Command) error {
	n.started = append(n.started, o.SID)
	n.finished = append(n.finished, action.Finished{SID: o.SID, Result: action.Outcome{Code: n.code}})
	return nil
}

func (n *node) ReapWorkers() (all []action.Finished) {
	if n.slow {
		return nil
	}
	all, n.finished = n.finished, nil
	return all
}

func (n *node) HoldBack(due []action.Command) []queue.Hold {
	if n.held {
		var holds []queue.Hold
		for _, o := range due {
			holds = append(holds, queue.Hold{Command: o, Wait: ha.WaitLists.UntilEvent()})
		}
		return holds
	}
	return nil
}

func (n *node) NextWakeup(until ha.Epoch) ha.Epoch {
	if n.waits {
		return min(until, n.Time+1)
	}
	return until
}

func (*node) HoldsLock() bool                                     { return true }
func (*node) Progress()                                           {}
func (*node) Held() map[ha.SID]ha.SID                             { return nil }
func (*node) Arrange([]action.Command)                            {}
func (*node) HoldBackStops(due []action.Command) []action.Command { return due }
func (*node) HandleStopOutcome(action.Command, action.Outcome)    {}
func (*node) Of(ha.SID) ha.Migration                              { return ha.Migration{} }
func (*node) Adopt(ha.SID)                                        {}

// newNode also returns a function that runs the orders for some seconds.
func newNode(t *testing.T) (*node, *queue.Queue, func(seconds ha.Epoch)) {
	n, q := &node{Node: lrmtest.New()}, queue.NewQueue(nil)
	r := queue.NewRunner(n, n.Round, q, queue.Parts{Lock: n, Turns: n, Shutdown: n, Warden: n, Migrations: n})
	return n, q, func(seconds ha.Epoch) {
		for end := n.Time + seconds; n.Time < end; n.Time++ {
			r.Prune()
			r.QueueCommands(false)
			require.NoError(t, r.Run())
		}
	}
}

func TestAnOrderIsCarriedOutOnceAndOnlyIfTheWardenLetsIt(t *testing.T) {
	n, q, run := newNode(t)
	n.Assign("vm:100", ha.Started, "a")
	n.held = true
	run(5)
	require.Empty(t, n.started)
	n.held = false
	run(5)
	require.Equal(t, []ha.SID{"vm:100"}, n.started)
	require.Equal(t, map[string]ha.Result{"a": {SID: "vm:100", State: ha.Started}}, q.Results())
}

func TestASlowWorkerDoesNotDelayTheTurnOfAnotherGuest(t *testing.T) {
	round := func(waits bool) ha.Epoch {
		n, _, run := newNode(t)
		n.slow, n.waits = true, waits
		n.Assign("vm:100", ha.Started, "a")
		begin := n.Time
		run(1)
		require.Len(t, n.started, 1)
		return n.Time - begin
	}
	require.Less(t, 4*round(true), round(false))
}

func TestOnlyTheLastFailedStartHasAResult(t *testing.T) {
	n, q, run := newNode(t)
	n.Assign("vm:100", ha.Started, "a")
	n.code = ha.ExitError
	run(15)
	require.Len(t, n.started, 1+ha.DefaultMaxRestart)
	require.Empty(t, q.Results(), "it is delayed like another try")
	run(60)
	require.Len(t, n.started, 1+ha.DefaultMaxRestart)
	require.Equal(t, ha.ExitError, q.Results()["a"].ExitCode)
}

func TestARunningVMMovesOnlyToANodeThatGuardsIt(t *testing.T) {
	n, _, run := newNode(t)
	n.Assign("vm:100", ha.Migrate, "a").Target, n.Runs["vm:100"] = lrmtest.Elsewhere, true
	target := &ha.LRMStatus{State: ha.LRMActive, Timestamp: n.Time, Guards: []string{}}
	n.Statuses[lrmtest.Elsewhere] = target
	run(5)
	require.Empty(t, n.started)
	target.Guards = []string{"a"}
	run(5)
	require.Len(t, n.started, 1)
}

func TestAStopReplacesAWaitingOrderAndFollowsARunningOne(t *testing.T) {
	running := action.Command{SID: "vm:100", UID: "a", State: ha.Started}
	q := queue.NewQueue([]action.Command{running})
	q.Add(action.Command{SID: "vm:101", UID: "b", State: ha.Started})
	require.False(t, q.HasStops())
	q.Stop("vm:100")
	q.Stop("vm:101")
	require.Equal(t, map[ha.SID]queue.Job{
		"vm:100": {Command: running, Running: true, ThenStop: true},
		"vm:101": {Command: action.OwnStop("vm:101")},
	}, maps.Collect(q.All()))
}

func (*node) Evidence(ha.SID) *action.Evidence { return nil }
