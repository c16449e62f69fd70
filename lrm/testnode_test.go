package lrm

import (
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/lrmtest"
)

// testNode is the environment for tests of single components. It has a lock, a watchdog, a status file and
// workers that finish at once.
type testNode struct {
	*lrmtest.Node
	unimplemented

	refused bool       // the lock cannot be taken
	open    bool       // the watchdog is open
	fed     ha.Instant // its last update

	bridges  []string
	applied  *policy.Applied
	code     ha.ExitCode // of every worker
	slow     bool        // workers do not finish
	started  []ha.SID
	finished []action.Finished
}

// unimplemented supplies the remaining methods of Env, which panic.
type unimplemented struct{ Env }

// newTestNode returns a node and its LRM, which is in a full round.
func newTestNode() (*testNode, *LRM) {
	n := &testNode{Node: lrmtest.New(), applied: &policy.Applied{}}
	l := New(n, nil, Config{})
	n.Round = l.round
	n.Round.Begin(true, true)
	n.Round.Reload()
	return n, l
}

func (n *testNode) TakeAgentLock() bool                { return !n.refused }
func (*testNode) PerlNodeMayBeAbsent() (bool, error)   { return false, nil }
func (n *testNode) OpenWatchdog() (ha.Watchdog, error) { n.open = true; return n, nil }
func (n *testNode) Update() error                      { n.fed = n.Time; return nil }
func (n *testNode) Close() error                       { n.open = false; return nil }
func (*testNode) Negotiate() (ha.Timeouts, bool)       { return ha.DefaultTimeouts, true }
func (*testNode) Fed() ha.Instant                      { return 0 }
func (n *testNode) Bridges() []string                  { return n.bridges }
func (n *testNode) Policies() *policy.Applied          { return n.applied }
func (*testNode) Traits(ha.SID) guest.Traits           { return guest.Traits{} }

func (n *testNode) WriteLRMStatus(s *ha.LRMStatus) error {
	n.Statuses[lrmtest.Here] = s
	return nil
}

func (n *testNode) MaxWorkers() (int, error) { return 1, nil }

func (n *testNode) StartWorker(o action.Command) error {
	n.started = append(n.started, o.SID)
	n.finished = append(n.finished, action.Finished{SID: o.SID, Result: action.Outcome{Code: n.code}})
	return nil
}

func (n *testNode) ReapWorkers() (all []action.Finished) {
	if n.slow {
		return nil
	}
	all, n.finished = n.finished, nil
	return all
}
