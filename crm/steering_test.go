package crm

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/placement"
	"pveha/crm/rationale"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

func TestIdleMasterSteersWithoutReadingTheRecord(t *testing.T) {
	s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1"})
	s.play(10)
	require.Zero(t, s.steeringReads)
	status, err := s.ReadManagerStatus()
	require.NoError(t, err)
	require.True(t, status.Steers())
}

func TestBalancingWaitsForADrain(t *testing.T) {
	s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1"})
	s.steering = ha.Steering{Node: "node1", Services: map[ha.SID]ha.SteeredService{"vm:1": {}, "vm:2": {}}}
	for sid := range s.steering.Services {
		s.figures[sid] = usage.ServiceStats{MaxCPU: 8, MaxMem: 8 << 30}
	}
	s.scheduling.Mode = placement.SchedulerStatic
	s.scheduling.AutoRebalance = placement.AutoRebalance{Enabled: true, Threshold: 1, Hold: 1, Margin: 1, Method: usage.BruteForce}
	require.Empty(t, s.play(10))

	s.steering, s.steeringErr = ha.Steering{}, errors.New("timeout")
	require.Empty(t, s.play(10))

	s.steeringErr = nil
	require.Len(t, s.play(10), 1)
}

func TestExplainNamesTheDrainThatHoldsAService(t *testing.T) {
	s := newSpreading(t, map[ha.SID]string{"vm:1": "node1"})
	s.steering = ha.Steering{Node: "node1", Services: map[ha.SID]ha.SteeredService{"vm:1": {}}}
	s.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node2\n"
	require.Empty(t, s.play(10))
	e, err := rationale.Explain(s.fake, "vm:1")
	require.NoError(t, err)
	require.Contains(t, e.Because, "it belongs on 'node2', but the drain of 'node1' decides when it moves")
	require.Contains(t, e.Moves, "the drain of 'node1': to 'node2'")
}
