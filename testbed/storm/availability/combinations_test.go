package availability

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/scenario"
)

func combinationsByName() map[string]Combination {
	byName := map[string]Combination{}
	for _, c := range Combinations() {
		byName[c.String()] = c
	}
	return byName
}

func TestCombinations(t *testing.T) {
	byName := combinationsByName()
	require.Equal(t, len(Combinations()), len(byName), "each has its own name")
	sequences := map[[2]*kind]bool{}
	for _, c := range byName {
		sequences[[2]*kind{c.first.kind, c.second.kind}] = true
	}
	require.Len(t, sequences, len(kinds)*len(kinds))
}

func TestCombinationsDrawEveryProcedure(t *testing.T) {
	s := &script{nodes: 3}
	for _, k := range kinds {
		k.write(s, 1)
	}
	require.Subset(t, strings.Fields(s.lines.String()), faults.Procedures())
}

// An event without an effect would pass every comparison.
func TestScenario(t *testing.T) {
	byName := combinationsByName()
	for name, lines := range map[string][]string{
		"3-nodes-dies-2-coldstart-after-300":     {"from fenced node 'node2'", "node1: goes off: shutdown", "node1: is switched on"},
		"2-nodes-crashes-2-reboots-2-after-4":    {"node2: goes off: power cut", "node2: is switched on", "node2: goes off: reboot"},
		"3-nodes-upgrades-1-halts-2-after-100":   {"node1/lrm: ended", "node1/crm: ended", "node2: goes off: shutdown", "from fenced node 'node2'"},
		"3-nodes-cut80-2-cut80-2-after-60":       {"node2: goes off: reset", "from fenced node 'node2'"},
		"3-nodes-corosync-1-guest-2-after-30":    {"restart-cluster node1", "vm:102 crashes", "vm:102 runs"},
		"3-nodes-receives-2-backup-2-after-60":   {"node2/guest: vm:103 runs", "node2/vzdump: has locked vm:102"},
		"3-nodes-maintenance-2-disarm-after-100": {"vm:102 runs", "fully disarmed", "re-arming HA stack"},
		"3-nodes-coldstart-disarm-after-30":      {"node1: is switched on", "===: disarm-for", "===: command arm-ha"},
		"2-of-3-nodes-cut15-1-ups-after-100":     {"from fenced node 'node3'", "disconnect node1", "node1: goes off: shutdown", "node1: is switched on"},
		"3-nodes-added-deleted-2-after-60":       {"node4: is added", "node4: is switched on", "node2: is deleted", "=> 'gone'"},
		"3-nodes-blackout-2-guest-1-after-4":     {"node3: goes off", "node2: is switched on", "node3: is switched on", "node1: is switched on"},
	} {
		for _, stack := range []scenario.Stack{scenario.Native, scenario.Perl} {
			t.Run(name+"/"+string(stack), func(t *testing.T) {
				t.Parallel()
				h, err := byName[name].Scenario(stack)
				require.NoError(t, err)
				r, err := storm.Run(h)
				require.NoError(t, err)
				require.Nil(t, r.Violation)
				require.Less(t, r.Time, h.End, "the run ends when the guests run again")
				missing := lines
				for _, line := range r.Journal {
					if len(missing) > 0 && line.At >= h.Events[0].At && strings.Contains(line.String(), missing[0]) {
						missing = missing[1:]
					}
				}
				require.Empty(t, missing)
			})
		}
	}
}
