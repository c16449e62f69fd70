package fence

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// In each case a master has just taken over, so only evidence from before its term can count.
func TestHadTimeToReset(t *testing.T) {
	const written = 1005 // after node b was seen to join
	guests := map[ha.SID]ha.Presence{}
	native := &ha.LRMStatus{Timestamp: written, Guests: guests, Answer: ha.Answer{Report: 1}}
	perl := &ha.LRMStatus{Timestamp: written}
	lockLifetime := strings.Repeat(" wait", 11) + " blink"
	for name, tc := range map[string]struct {
		steps string
		lrm   *ha.LRMStatus
		down  bool
		want  bool
	}{
		"nothing is known":                            {steps: "leave", lrm: native},
		"the sync barrier knows it is down":           {steps: "leave", lrm: native, down: true, want: true},
		"but it runs the Perl LRM":                    {steps: "leave", lrm: perl, down: true},
		"its lock expires, but it may have been back": {steps: "join leave" + lockLifetime, lrm: native},
	} {
		t.Run(name, func(t *testing.T) {
			watch, w := watched(tc.steps)
			detector := NewDetector("a", w.now, nil)
			detector.Watch = watch
			status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"b": ha.NodeFence}}
			term := NewTerm(detector, status, nil, w.now)
			readings := map[string]nodestate.Reading{"b": {Status: tc.lrm, At: w.now, Wall: ha.Epoch(w.now)}}
			c := Cluster{Status: status, Nodes: term.Nodes.View(status.NodeStatus, members("b"), readings, w.now), Down: map[string]bool{"b": tc.down}}
			require.Equal(t, tc.want, term.hadTimeToReset(term.suspect(c, "b"), w.now))
		})
	}
}

// A master has just taken over, so the fence delay of node b has only begun.
func TestCheckLost(t *testing.T) {
	for name, tc := range map[string]struct {
		mode      ha.LRMMode
		farewell  ha.Farewell
		down      bool
		confirmed bool
		cluster   ha.ClusterPhase // "": there is no cluster shutdown
		want      bool
	}{
		"nothing is known":             {mode: ha.ModeActive},
		"down":                         {mode: ha.ModeActive, down: true, want: true},
		"down in a shutdown":           {mode: ha.ModeShutdown, down: true},
		"confirmed":                    {mode: ha.ModeActive, confirmed: true, want: true},
		"powered off":                  {mode: ha.ModeShutdown, farewell: ha.FarewellOff, want: true},
		"rebooting":                    {mode: ha.ModeShutdown, farewell: ha.FarewellReboot},
		"cluster stopping, down":       {cluster: ha.ClusterStopping, mode: ha.ModeActive, down: true},
		"cluster stopping, confirmed":  {cluster: ha.ClusterStopping, mode: ha.ModeActive, confirmed: true, want: true},
		"cluster stopping, rebooting":  {cluster: ha.ClusterStopping, mode: ha.ModeShutdown, farewell: ha.FarewellReboot, want: true},
		"cluster shut down, confirmed": {cluster: ha.ClusterOff, mode: ha.ModeActive, confirmed: true},
	} {
		t.Run(name, func(t *testing.T) {
			watch, w := watched("join leave")
			detector := NewDetector("a", w.now, nil)
			detector.Watch = watch
			status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"b": ha.NodeUnknown}, Proofs: &ha.Proofs{}}
			if tc.confirmed {
				status.Proofs.Confirmed = map[string]ha.Confirmation{"b": {}}
			}
			if tc.cluster != "" {
				status.Proofs.Cluster = &ha.Cluster{Phase: tc.cluster}
			}
			term := NewTerm(detector, status, nil, w.now)
			lrm := &ha.LRMStatus{Timestamp: 1015, Mode: tc.mode, Farewell: tc.farewell, Guests: map[ha.SID]ha.Presence{}}
			readings := map[string]nodestate.Reading{"b": {Status: lrm, At: w.now, Wall: ha.Epoch(w.now)}}
			c := Cluster{Status: status, Nodes: term.Nodes.View(status.NodeStatus, members("b"), readings, w.now), Down: map[string]bool{"b": tc.down}}
			require.Equal(t, tc.want, term.CheckLost(c, "b", w.now))
		})
	}
}

// A master has just taken over, and has never seen the node.
func TestCheckLostOfUnseenNode(t *testing.T) {
	for name, tc := range map[string]struct {
		mode       ha.LRMMode
		down, want bool
	}{
		"nothing is known": {mode: ha.ModeActive},
		"it is down":       {mode: ha.ModeActive, down: true, want: true},
		"it is rebooting":  {mode: ha.ModeShutdown, down: true},
	} {
		t.Run(name, func(t *testing.T) {
			watch, w := watched("leave")
			detector := NewDetector("a", w.now, nil)
			detector.Watch = watch
			status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"b": ha.NodeUnknown}}
			term := NewTerm(detector, status, nil, w.now)
			lrm := &ha.LRMStatus{Mode: tc.mode, Guests: map[ha.SID]ha.Presence{}}
			readings := map[string]nodestate.Reading{"b": {Status: lrm, At: w.now, Wall: ha.Epoch(w.now)}}
			c := Cluster{Status: status, Nodes: term.Nodes.View(status.NodeStatus, members("b"), readings, w.now), Down: map[string]bool{"b": tc.down}}
			require.Equal(t, tc.want, term.CheckLost(c, "b", w.now))
		})
	}
}

// The shutdown of node b has ended the quorum, so this CRM has not seen it leave.
func TestShutdownThatEndedTheQuorum(t *testing.T) {
	for name, tc := range map[string]struct {
		steps      string
		down, want bool
		expectedIn ha.Seconds
	}{
		"it has stayed down":           {steps: "join release", down: true, want: true},
		"it may have been back":        {steps: "join release", expectedIn: MinAbsence},
		"the CRM has started since":    {steps: "leave release", down: true, expectedIn: nodestate.FenceDelay},
		"it has joined since it wrote": {steps: "join leave join release", down: true, expectedIn: nodestate.FenceDelay},
	} {
		t.Run(name, func(t *testing.T) {
			watch, w := watched(tc.steps)
			detector := NewDetector("a", w.now, nil)
			detector.Watch = watch
			watch.Forget()
			detector.Observe(w.look("b"))
			status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"b": ha.NodeUnknown}}
			term := NewTerm(detector, status, nil, w.now)
			lrm := &ha.LRMStatus{Timestamp: 1015, Mode: ha.ModeShutdown, Farewell: ha.FarewellOff, Guests: map[ha.SID]ha.Presence{}}
			readings := map[string]nodestate.Reading{"b": {Status: lrm, At: w.now, Wall: ha.Epoch(w.now)}}
			c := Cluster{Status: status, Nodes: term.Nodes.View(status.NodeStatus, members("b"), readings, w.now), Down: map[string]bool{"b": tc.down}}
			require.Equal(t, tc.want, term.CheckLost(c, "b", w.now))
			if !tc.want {
				require.Equal(t, tc.expectedIn+RoundTime, term.ExpectedBy(c, "b", w.now).Sub(w.now))
			}
		})
	}
}

func TestShutdownBesideAPassingRiskDoesNotEndTheFenceDelay(t *testing.T) {
	watch, w := watched("join leave")
	detector := NewDetector("a", w.now, nil)
	detector.Watch = watch
	status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"b": ha.NodeUnknown}}
	term := NewTerm(detector, status, nil, w.now)
	lrm := &ha.LRMStatus{Timestamp: 1015, Mode: ha.ModeShutdown, Farewell: ha.FarewellOff}
	readings := map[string]nodestate.Reading{"b": {Status: lrm, At: w.now, Wall: ha.Epoch(w.now)}}
	c := Cluster{Status: status, Nodes: term.Nodes.View(status.NodeStatus, members("b"), readings, w.now)}
	left, _ := watch.Absent("b")
	require.True(t, term.CheckLost(c, "b", left))

	detector.risk = "the offline nodes have half of the votes"
	require.False(t, term.CheckLost(c, "b", left))
	require.True(t, term.CheckLost(c, "b", left+riskSettleTime))
}

func TestAnnouncedResetEndsWithItsFencing(t *testing.T) {
	watch, w := watched("leave")
	detector := NewDetector("a", w.now, nil)
	detector.Watch = watch
	entry := &ha.ServiceStatus{State: ha.Fence, Node: "b", UID: "first"}
	status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"b": ha.NodeFence}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:1": entry}}
	term := NewTerm(detector, status, nil, w.now)
	term.resets["b"] = announcedReset{ack: ha.FenceAck{Command: "first", ResetIn: 20}, resetBy: w.now}
	c := Cluster{Status: status, Nodes: term.Nodes.View(status.NodeStatus, members("b"), nil, w.now)}
	require.True(t, term.hadTimeToReset(term.suspect(c, "b"), w.now))
	entry.UID = "second"
	require.False(t, term.hadTimeToReset(term.suspect(c, "b"), w.now))
}
