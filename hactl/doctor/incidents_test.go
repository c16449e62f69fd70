package doctor

import (
	"time"

	"pveha/internal/ha"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
)

func hoursAgo(hours int64) time.Time { return time.Unix(now-3600*hours, 0) }

// bootedAgo gives this node an unplanned boot that it could not publish, and another node one that it has published.
func bootedAgo(hours int64) func(*world) {
	return func(w *world) {
		w.incidents.LRM.Boots = []resetlog.Boot{{Time: hoursAgo(hours), Cause: "cause unknown"}}
		w.lrms["node2"].UnplannedBoot = ha.UnplannedBoot{Time: ha.Epoch(hoursAgo(hours).Unix()), Cause: "the watchdog expired"}
	}
}

func stalledAgo(hours int64) func(*world) {
	return func(w *world) {
		w.incidents.CRM.Gaps.NearMisses = []gaps.NearMiss{{Time: hoursAgo(hours), Program: "pve-ha-crm", Refresh: 47, Update: 47, Timeout: 60}}
		w.incidents.LRM.Gaps.NearMisses = []gaps.NearMiss{{Time: hoursAgo(hours), Program: "pve-ha-lrm", Refresh: 49, Update: 30, Timeout: 60}}
	}
}
