package metrics

import (
	"pveha/internal/history"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
)

// gapMetrics show how close this node has come to a reset. Unlike the counters, they survive restarts and boots.
var gapMetrics = []metric{
	{
		"lock_refresh_gap_seconds", Gauge, "id daemon", nothing, "Longest time between two lock refreshes of the crm or lrm, today and yesterday (UTC).",
		ofRecentGaps(func(r gaps.Record) float64 { return float64(r.Total().Refresh) }),
	},
	{
		"watchdog_update_gap_seconds", Gauge, "id daemon", nothing, "Longest time between two watchdog updates of the crm or lrm, today and yesterday (UTC).",
		ofRecentGaps(func(r gaps.Record) float64 { return float64(r.Total().Update) }),
	},
	{
		"near_misses", Gauge, "id daemon", nothing, "Such gaps that reached half of the client timeout in the last 24 hours, up to 20.",
		ofRecentGaps(func(r gaps.Record) float64 { return float64(len(r.NearMisses)) }),
	},
}

// ofRecentGaps leaves out a daemon that has had no watchdog lately.
func ofRecentGaps(value func(gaps.Record) float64) collector {
	return func(r *Reading, out *samples) {
		add := func(daemon history.Program, all gaps.Record) {
			if recent := all.Since(r.Time.Add(-resetlog.WarnFor)); len(recent.Days) > 0 {
				out.add(value(recent), nodeID(r.Node), string(daemon))
			}
		}
		add(history.CRM, r.Incidents.CRM.Gaps)
		add(history.LRM, r.Incidents.LRM.Gaps)
	}
}
