package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node/resetlog/gaps"
)

// GapReport is the part of [WatchdogReport] that shows how close this node has come to a reset.
type GapReport struct {
	Gaps           map[history.Program]gaps.Sample `json:"gaps,omitempty"`
	NearMisses     []gaps.NearMiss                 `json:"near_misses,omitempty"`
	UnplannedBoots []ha.UnplannedBoot              `json:"unplanned_boots,omitempty"`
	// FastProfile is absent if there is no forecast, and NoForecast then says why.
	FastProfile *gaps.Forecast `json:"fast_profile,omitempty"`
	NoForecast  string         `json:"no_forecast,omitempty"`
}

func readGapReport(ctx context.Context, q *cli.Query) GapReport {
	if q.Incidents == nil {
		return GapReport{}
	}
	incidents, err := q.Incidents()
	since := q.Clock.Now().Add(-gaps.Kept)
	crm, lrm := incidents.CRM.Gaps.Since(since), incidents.LRM.Gaps.Since(since)
	r := GapReport{
		Gaps:       map[history.Program]gaps.Sample{history.CRM: crm.Total(), history.LRM: lrm.Total()},
		NearMisses: incidents.NearMissesSince(since),
	}
	maps.DeleteFunc(r.Gaps, func(_ history.Program, s gaps.Sample) bool { return s.Watched <= 0 })
	for _, boot := range incidents.LRM.UnplannedSince(since) {
		r.UnplannedBoots = append(r.UnplannedBoots, boot.Summary())
	}
	var client ha.Seconds
	switch {
	case err != nil:
		r.NoForecast = "the record cannot be read: " + err.Error()
	case len(r.Gaps) == 0:
		r.NoForecast = "nothing is measured until this node has HA services or is the master"
	default:
		client, r.NoForecast = fastClientTimeout(ctx, q)
	}
	if r.NoForecast == "" {
		r.FastProfile = new(gaps.Predict(client, crm, lrm))
	}
	return r
}

// fastClientTimeout returns the client timeout that the daemons would negotiate with the fast profile, or else why
// there is nothing to forecast.
func fastClientTimeout(ctx context.Context, q *cli.Query) (client ha.Seconds, whyNot string) {
	data, err := q.Read(ctx, store.CorosyncFile)
	if err != nil {
		return 0, "its timeouts are not known: " + err.Error()
	}
	hang := hacfg.ParseCorosync(data).Hang(0)
	fast := ha.FastTimeouts.Fit(hang).FitGrace(hang)
	if fast.Grace > 0 {
		return 0, fmt.Sprintf("writes can hang for %.0f s in this cluster, so it would keep the default grace period and client timeout", hang.Seconds())
	}
	settings, _ := q.Host.WatchdogSettings() // lint reports both errors, and the defaults apply
	if configured, _ := settings.Timeouts(); configured.Grace == 0 && configured.Client <= fast.Client {
		return 0, "this node is already configured with such timeouts"
	}
	return fast.Client, ""
}

// describe returns the lines for "watchdog status".
func (r *GapReport) describe(zone *time.Location) string {
	var b strings.Builder
	for _, daemon := range slices.Sorted(maps.Keys(r.Gaps)) {
		s := r.Gaps[daemon]
		fmt.Fprintf(&b, "gaps     pve-ha-%s: at most %.1f s between lock refreshes and %.1f s between updates, in %s\n",
			daemon, s.Refresh, s.Update, watchedFor(s.Watched))
	}
	for _, miss := range r.NearMisses {
		fmt.Fprintf(&b, "stall    %s: %s\n", miss.Time.In(zone).Format(time.DateTime), miss)
	}
	for _, boot := range r.UnplannedBoots {
		fmt.Fprintf(&b, "boot     %s, unplanned: %s\n", time.Unix(int64(boot.Time), 0).In(zone).Format(time.DateTime), boot.Cause)
	}
	if r.NoForecast != "" {
		fmt.Fprintf(&b, "fast     no forecast for the fast profile: %s\n", r.NoForecast)
	}
	if f := r.FastProfile; f != nil {
		fmt.Fprintf(&b, "fast     in %s of observation, the fast profile's client timeout of %d s %s\n",
			watchedFor(f.Watched), f.ClientTimeout, r.verdict(zone))
	}
	return b.String()
}

func (r *GapReport) verdict(zone *time.Location) string {
	f := r.FastProfile
	stall := fmt.Sprintf(",\n         most recently in a stall of %.0f to %.0f s at %s", f.Day.MinStall, f.Day.MaxStall, f.Day.Time.In(zone).Format(time.DateTime))
	switch {
	case f.Reset == gaps.Yes:
		return "would have reset this node" + stall
	case f.Reset == gaps.Possibly:
		return "might have reset this node" + stall
	case len(r.UnplannedBoots) > 0: // a stall that ends in a reset is never measured
		return "would have added no reset to the boots above"
	}
	return "would not have reset this node"
}

func watchedFor(watched gaps.Seconds) string { return ha.Span(ha.Seconds(watched)) }
