package metrics

import (
	"maps"
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/counters"
)

// daemonMetrics are the counters of this node's daemons. Each series is exported as 0 before its first
// event, because Prometheus would otherwise miss the first increase.
var daemonMetrics = []metric{
	{"fences_total", Counter, "id proof", nothing, "Nodes that this node has fenced as master.", counted(history.CRM, collectFences)},
	{"moves_total", Counter, "cause", nothing, "Moves that this node has initiated as master.", counted(history.CRM, func(_ *Reading, c *counters.Counts, out *samples) {
		for _, cause := range withKeys(causes, c.Moves) {
			out.add(float64(c.Moves[cause]), string(cause))
		}
	})},
	{"restarts_total", Counter, "id", nothing, "Restarts on this node of a {guest} that had stopped unexpectedly.", counted(history.LRM, func(r *Reading, c *counters.Counts, out *samples) {
		r.byGuest(c.Restarts, out)
	})},
	{"failed_starts_total", Counter, "id", nothing, "Starts on this node that have failed.", counted(history.LRM, func(r *Reading, c *counters.Counts, out *samples) {
		r.byGuest(c.FailedStarts, out)
	})},
	{"recoveries_total", Counter, "", nothing, "Services of a lost node that were recovered on this one.", counted(history.LRM, func(_ *Reading, c *counters.Counts, out *samples) {
		out.add(float64(c.Recoveries))
	})},
	{"recovery_duration_seconds", Histogram, "", nothing, "Time from the loss of a node until its recovered services ran on this node.", counted(history.LRM, func(_ *Reading, c *counters.Counts, out *samples) {
		out.histogram(c.RecoveryTimes)
	})},
	{"round_duration_seconds", Histogram, "daemon", nothing, "Time from the start of a round of the crm or lrm to its first wait.", func(r *Reading, out *samples) {
		for _, daemon := range slices.Sorted(maps.Keys(r.Counts)) {
			out.histogram(r.Counts[daemon].Rounds, string(daemon))
		}
	}},
}

var (
	fencingMethods = []string{string(fence.ByLock), string(fence.BySelfFencing), string(fence.ByDevice), string(fence.ByBoth), string(fence.ByAdministrator), string(fence.ByShutdown), string(fence.ByReturn)}
	causes         = []history.Cause{
		history.CauseRecovery, history.CauseCommand, history.CauseBalance, history.CauseStart, history.CauseFailedStart,
		history.CauseMaintenance, history.CauseReturn, history.CauseRule, history.CauseFailback, history.CauseFault, history.CauseSpread,
	}
)

func counted(daemon history.Program, f func(r *Reading, c *counters.Counts, out *samples)) collector {
	return func(r *Reading, out *samples) {
		if c := r.Counts[daemon]; c != nil {
			f(r, c, out)
		}
	}
}

// withKeys returns the expected keys and those that a map has, sorted.
func withKeys[K ~string, V any](expected []K, m map[K]V) []K {
	keys := slices.AppendSeq(slices.Clone(expected), maps.Keys(m))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func collectFences(r *Reading, c *counters.Counts, out *samples) {
	var nodes []string
	if r.Cluster != nil {
		for _, n := range r.Cluster.nodes {
			nodes = append(nodes, n.Name)
		}
	}
	for _, node := range withKeys(nodes, c.Fences) {
		for _, method := range withKeys(fencingMethods, c.Fences[node]) {
			out.add(float64(c.Fences[node][method]), nodeID(node), word(method))
		}
	}
}

// byGuest adds the guests that have a count, and those of this node.
func (r *Reading) byGuest(counts map[ha.SID]uint64, out *samples) {
	var here []ha.SID
	if r.Cluster != nil {
		for _, s := range r.Cluster.services {
			if s.Node == r.Node {
				here = append(here, s.SID)
			}
		}
	}
	for _, sid := range withKeys(here, counts) {
		out.add(float64(counts[sid]), guestID(sid))
	}
}
