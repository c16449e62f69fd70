package profile

import (
	"math"
	"time"

	"pveha/internal/ha"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// Report returns what a node publishes about its watchdog. armed is zero unless the pve-ha-go multiplexer runs.
func Report(settings wdconfig.Settings, armed drill.Armed, incidents resetlog.NodeIncidents, now time.Time) *ha.WatchdogReport {
	r := &ha.WatchdogReport{
		Inherited: settings.Inherited(), Overrides: settings.Overrides(),
		Running: armed.Configured, Reset: armed.Reset, Timeout: armed.Timeout, Unreliable: armed.NoPromise != "",
	}
	since := now.Add(-gaps.Kept)
	for _, record := range []gaps.Record{incidents.CRM.Gaps, incidents.LRM.Gaps} {
		total := record.Since(since).Total()
		r.Observed = max(r.Observed, ha.Seconds(total.Watched))
		r.MinStall = max(r.MinStall, roundUp(total.MinStall))
		r.MaxStall = max(r.MaxStall, roundUp(total.MaxStall))
	}
	return r
}

// roundUp changes no verdict, because a forecast compares a stall with whole seconds.
func roundUp(s gaps.Seconds) ha.Seconds { return ha.Seconds(math.Ceil(float64(s))) }

// forecast says whether a client timeout without a grace period would have reset the node of a report.
func forecast(r *ha.WatchdogReport, client ha.Seconds) gaps.Verdict {
	total := gaps.Sample{Watched: gaps.Seconds(r.Observed), MinStall: gaps.Seconds(r.MinStall), MaxStall: gaps.Seconds(r.MaxStall)}
	return gaps.Predict(client, gaps.Record{Days: []gaps.Day{{Sample: total}}}).Reset
}
