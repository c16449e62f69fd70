package crm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/placement"
	"pveha/crm/rationale"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

const roundsPerHour = 360

// spreading is a cluster of three nodes whose LRMs obey at once.
type spreading struct {
	*lrms
	t      *testing.T
	master *Manager
}

// newSpreading returns a cluster with started services on the given nodes. It has no policy yet.
func newSpreading(t *testing.T, homes map[ha.SID]string) *spreading {
	t.Helper()
	f := newFake("node1", "node2", "node3")
	for sid, node := range homes {
		f.guest(sid, node, ha.RequestStarted)
	}
	s := &spreading{lrms: newLRMs(f), t: t, master: f.master(t)}
	s.play(4)
	return s
}

// play runs rounds, and returns the moves that succeed in them.
func (s *spreading) play(rounds int) []string {
	s.moves = nil
	for range rounds {
		s.rounds(s.t, s.master, 1)
		for _, node := range []string{"node1", "node2", "node3"} {
			s.obey(node, true)
		}
	}
	return s.moves
}

const spreadAll = "spread: web\n\tall\n"

func TestSpreadEvensOut(t *testing.T) {
	t.Run("VM moves before a container", func(t *testing.T) {
		s := newSpreading(t, map[ha.SID]string{"ct:1": "node1", "vm:2": "node1", "vm:3": "node2"})
		s.policyFile = spreadAll
		e, err := rationale.Explain(s.fake, "vm:2")
		require.NoError(t, err)
		require.Equal(t, "spread policy 'web', as soon as nothing else moves: to 'node3'", e.Moves[0])
		require.Equal(t, []string{"move vm:2 from node1 to node3"}, s.play(30))
	})

	t.Run("one move at a time", func(t *testing.T) {
		s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1", "vm:3": "node1", "vm:4": "node1"})
		s.policyFile = "spread: one\n\tservices vm:1,vm:2\n\nspread: two\n\tservices vm:3,vm:4\n"
		log := strings.Join(s.rounds(t, s.master, 20), "\n") // no LRM answers
		require.Equal(t, 1, strings.Count(log, "moving service"), log)
	})

	t.Run("not while a member is stopped", func(t *testing.T) {
		s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1", "vm:3": "node2"})
		s.guest("vm:3", "node2", ha.RequestStopped)
		s.policyFile = spreadAll
		require.Empty(t, s.play(30))
		s.guest("vm:3", "node2", ha.RequestStarted)
		require.Len(t, s.play(30), 1)
	})

	t.Run("not while HA is disarmed", func(t *testing.T) {
		s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1"})
		s.commands, s.policyFile = "disarm-ha freeze", spreadAll
		require.Empty(t, s.play(30))
	})

	t.Run("partner with positive affinity moves along", func(t *testing.T) {
		s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1", "ct:9": "node1"})
		s.rules = "resource-affinity: pair\n\taffinity positive\n\tresources vm:1,ct:9\n"
		s.policyFile = "spread: web\n\tservices vm:1,vm:2\n"
		require.Equal(t, []string{"move ct:9 from node1 to node2", "move vm:1 from node1 to node2"}, s.play(30))
	})

	t.Run("migration that keeps failing is given up for an hour", func(t *testing.T) {
		s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1"})
		tries := 0
		s.outcome = func(_ ha.SID, order ha.ServiceState) ha.ExitCode {
			if order != ha.Migrate {
				return ha.ExitSuccess
			}
			tries++
			return ha.ExitError
		}
		s.policyFile = spreadAll
		require.Empty(t, s.play(roundsPerHour-10))
		require.Equal(t, 2*2*3, tries, "members times targets times tries")
	})
}

func TestSpreadAvoidsANodeOnWhichAStartHasFailed(t *testing.T) {
	s := newSpreading(t, map[ha.SID]string{"ct:1": "node1", "ct:2": "node1", "ct:3": "node2"})
	s.outcome = func(sid ha.SID, order ha.ServiceState) ha.ExitCode {
		if order == ha.Started && sid != "ct:3" && s.services[sid].Node == "node3" {
			return ha.ExitError
		}
		return ha.ExitSuccess
	}
	s.policyFile = spreadAll
	visits := func(rounds int) []string {
		return slices.DeleteFunc(s.play(rounds), func(move string) bool { return !strings.HasSuffix(move, "to node3") })
	}
	require.Equal(t, []string{"move ct:1 from node1 to node3"}, visits(roundsPerHour))
	require.LessOrEqual(t, len(visits(5*roundsPerHour)), 2, "each of the other members has one try")
}

func TestSpreadAndBalancingComeToRest(t *testing.T) {
	nodes, balanced := []string{"node1", "node2", "node3"}, 0
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 82))
		homes := map[ha.SID]string{}
		for id := 1; id <= 8; id++ {
			homes[ha.SID(fmt.Sprint("vm:", id))] = nodes[random.IntN(2)]
		}
		s := newSpreading(t, homes)
		for id := 1; id <= 8; id++ {
			size := 1 + random.Uint64N(12)
			s.figures[ha.SID(fmt.Sprint("vm:", id))] = usage.ServiceStats{MaxCPU: float64(size), MaxMem: size << 30}
		}
		s.rules = "resource-affinity: pair\n\taffinity positive\n\tresources vm:5,vm:7\n"
		s.policyFile = "spread: web\n\tservices vm:1,vm:2,vm:3,vm:4\n\nspread: db\n\tservices vm:5,vm:6\n"
		s.scheduling.Mode = placement.SchedulerStatic
		s.scheduling.AutoRebalance = placement.AutoRebalance{Enabled: true, Threshold: 1, Hold: 1, Margin: 1, Method: usage.BruteForce}
		balanced += len(slices.DeleteFunc(s.play(100), func(move string) bool { return !strings.Contains(move, "vm:8") }))
		require.Empty(t, s.play(50), "seed %d", seed)

		used := map[string]bool{}
		for _, sid := range []ha.SID{"vm:1", "vm:2", "vm:3", "vm:4"} {
			used[s.services[sid].Node] = true
		}
		require.Len(t, used, 3, "seed %d", seed)
		require.NotEqual(t, s.services["vm:5"].Node, s.services["vm:6"].Node, "seed %d", seed)
	}
	require.Positive(t, balanced, "only the balancing moves vm:8")
}

func TestIdleMasterLooksForASpreadPolicyOnceAMinute(t *testing.T) {
	s := newSpreading(t, map[ha.SID]string{"vm:1": "node1", "vm:2": "node1"})
	s.spreadReads, s.advisor.memoryReads = 0, 0
	s.play(roundsPerHour)
	require.Equal(t, 60, s.spreadReads)
	require.Zero(t, s.advisor.memoryReads)
}
