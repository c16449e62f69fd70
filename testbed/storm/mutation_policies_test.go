package storm

import (
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
)

// withPolicies are clusters with random policies, hung guests and shutdowns of the whole cluster.
var withPolicies = faults.Profile{Mode: faults.AllNative, Benign: true, Policies: true}

// policyMutations are the rules of the health and spread policies, of a cluster shutdown and of disarming.
var policyMutations = []mutation{
	{
		name: "restarts have no limit", profile: withPolicies, seed: 7, breaks: []string{invariants.PolicyLimits},
		rule: "A health policy restarts a guest no more often than max-restarts allows.",
		edit: edit{"lrm/health/restart.go", "c.restartWait(sid, g.policy.MaxRestarts)", "c.restartWait(sid, 1000)"},
	},
	{
		name: "cluster shutdown leaves the guests running", profile: withPolicies, seed: 2, breaks: []string{invariants.CleanShutdown},
		rule: "A cluster shutdown stops the guests before it disarms HA.",
		edit: edit{"crm/decide/outage_down.go", "allStopped := done && !o.awaitsFencing(c)", "allStopped := done || true"},
	},
	{
		name: "cluster shutdown ignores a backup", scenario: "backup-outlasts-a-cluster-shutdown", breaks: []string{invariants.Protected},
		rule: "In a cluster shutdown, a guest counts as stopped only when its backup job has ended.",
		edit: edit{"lrm/action/outcome.go", "return cmd.AwaitsBackup && g.Here", "return false && g.Here"},
	},
	{
		name: "spread ignores the rules", profile: withPolicies, seed: 5, breaks: []string{invariants.ComesToRest},
		rule: "A spread policy moves a guest only to a node on which the rules leave it.",
		edit: edit{"crm/placement/evenout.go", "case !slices.Contains(allowed, move.To):", "case allowed == nil:"},
	},
	{
		name: "spread forgets failed starts", test: "./crm TestSpreadAvoidsANodeOnWhichAStartHasFailed",
		rule: "A spread policy does not send guests back to a node on which one has failed to start.",
		edit: edit{"crm/decide/step_started.go", "s.noteFailedStart()", ""},
	},
	{
		name: "balancing worsens a spread", test: "./crm TestSpreadAndBalancingComeToRest",
		rule: "Balancing makes no move that a spread policy would undo.",
		edit: edit{"crm/placement/balance.go", " || p.spread().effectOf(bundles[leader], home, node).worsens", ""},
	},
	{
		name: "disarm does not wait for the LRMs", profile: severe, seed: 5, breaks: []string{invariants.Unarmed},
		rule: "HA counts as disarmed only when every LRM has closed its watchdog.",
		edit: edit{"crm/decide/disarm.go", " && r.allLRMsDisarmed():", ":"},
	},
}
