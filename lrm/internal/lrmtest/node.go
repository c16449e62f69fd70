// Package lrmtest provides an in-memory node for tests of single LRM components. It implements the methods that
// most components need, and each test adds the rest.
package lrmtest

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/internal/view"
)

// The nodes of the cluster.
const (
	Here      = "node1"
	Elsewhere = "node2"
)

// Node is the node [Here]. It has quorum and current files, and knows which guests run.
type Node struct {
	Time     ha.Instant // of both clocks
	Manager  ha.ManagerStatus
	ReadErr  error // of the manager status
	Configs  map[ha.SID]ha.ServiceConfig
	Statuses map[string]*ha.LRMStatus // by node
	Runs     map[ha.SID]bool
	Lines    []string // of the log
	Alerts   []string // their subjects

	// Round is a full round that has read the manager status.
	Round *view.Round
}

// New returns a node without services, whose master is [Elsewhere].
func New() *Node {
	n := &Node{
		Time: 1000, Configs: map[ha.SID]ha.ServiceConfig{}, Statuses: map[string]*ha.LRMStatus{}, Runs: map[ha.SID]bool{},
		Manager: ha.ManagerStatus{
			MasterNode: Elsewhere, ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
			NodeStatus: map[string]ha.NodeState{Here: ha.NodeOnline, Elsewhere: ha.NodeOnline},
		},
	}
	n.Round = view.New(n)
	n.Round.Begin(true, true)
	n.Round.Reload()
	return n
}

// Assign gives a command for a service of this node, and lets the round read it.
func (n *Node) Assign(sid ha.SID, state ha.ServiceState, uid string) *ha.ServiceStatus {
	s := &ha.ServiceStatus{State: state, Node: Here, UID: uid}
	n.Manager.ServiceStatus[sid] = s
	n.Configs[sid] = ha.ServiceConfig{Node: Here, State: ha.RequestStarted, MaxRestart: ha.DefaultMaxRestart}
	n.Round.Reload()
	return s
}

// Now is the wall clock.
func (n *Node) Now() ha.Epoch { return ha.Epoch(n.Time) }

// Monotonic returns the same time as Now.
func (n *Node) Monotonic() ha.Instant { return n.Time }

// Sleep lets the time pass.
func (n *Node) Sleep(seconds int64) { n.Time = n.Time.Add(ha.Seconds(seconds)) }

// SleepUntil advances the time to t. No event interrupts it.
func (n *Node) SleepUntil(t ha.Instant) (woken bool) {
	n.Time = max(n.Time, t)
	return false
}

// Log keeps the text.
func (n *Node) Log(e ha.Entry) { n.Lines = append(n.Lines, e.Text) }

// Alert keeps the subject.
func (n *Node) Alert(subject, _ string) { n.Alerts = append(n.Alerts, subject) }

// NodeName returns [Here].
func (*Node) NodeName() string { return Here }

// Quorate returns true.
func (*Node) Quorate() bool { return true }

// EnsureCurrent returns true.
func (*Node) EnsureCurrent() bool { return true }

// EnsureGuestLists returns true.
func (*Node) EnsureGuestLists() bool { return true }

// CollectReplies returns a current answer of the other node.
func (*Node) CollectReplies() ha.Replies {
	return ha.Replies{Current: map[string]bool{Elsewhere: true}, Complete: true}
}

// ReportUnprotected issues no report.
func (*Node) ReportUnprotected([]ha.SID) (version int64) { return 0 }

// CollectClaims returns none.
func (*Node) CollectClaims() ([]ha.Claim, error) { return nil, nil }

// ListIsVoid returns false.
func (*Node) ListIsVoid(string, *ha.LRMStatus) bool { return false }

// JoinedRecently returns false.
func (*Node) JoinedRecently() bool { return false }

// RestartBarrier does nothing, as all nodes answer at once.
func (*Node) RestartBarrier() {}

// Online returns both nodes.
func (*Node) Online() (map[string]bool, error) {
	return map[string]bool{Here: true, Elsewhere: true}, nil
}

// ReadManagerStatus returns a shallow copy of Manager, so that tests can edit an entry after Assign.
// A change of its node or target takes full effect with the next Reload.
func (n *Node) ReadManagerStatus() (*ha.ManagerStatus, error) { return new(n.Manager), n.ReadErr }

// ReadLRMStatus returns one of Statuses, or an empty one.
func (n *Node) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if s := n.Statuses[node]; s != nil {
		return s, nil
	}
	return &ha.LRMStatus{}, nil
}

// Services returns Configs.
func (n *Node) Services() (map[ha.SID]ha.ServiceConfig, string, error) { return n.Configs, "", nil }

// GuestOwner answers from Configs.
func (n *Node) GuestOwner(sid ha.SID) (string, error) { return n.Configs[sid].Node, nil }

// GuestAlive answers from Runs.
func (n *Node) GuestAlive(sid ha.SID) (alive, known bool) { return n.Runs[sid], true }

// Processes returns the keys of Runs.
func (n *Node) Processes() ([]ha.SID, error) { return slices.Sorted(maps.Keys(n.Runs)), nil }

// RunState says that a guest runs.
func (*Node) RunState(ha.SID) string { return ha.RunStateRunning }

// ExplainNotCurrent names no node, as there is no sync barrier.
func (*Node) ExplainNotCurrent() ha.Wait { return ha.WaitCurrent.UntilEvent() }

// ExplainNotListed returns no wait, because EnsureGuestLists always succeeds.
func (*Node) ExplainNotListed() ha.Wait { return ha.Wait{} }

// ReportGuests issues no report.
func (*Node) ReportGuests(map[ha.SID]bool) {}

// IsDown is false, so a list expires only by its age.
func (*Node) IsDown(string) bool { return false }

// HasEmptyReport returns true.
func (*Node) HasEmptyReport() bool { return true }
