package pve

import (
	"fmt"
	"math"

	"pveha/cfgparse/hacfg"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/release"
)

// Scheduling returns how the cluster places services.
func (c *CRM) Scheduling() (placement.Scheduling, error) {
	dc, err := c.Datacenter()
	if err != nil {
		// The Perl stack takes the defaults. That would change the scheduler for as
		// long as the file cannot be read.
		return placement.Scheduling{}, fmt.Errorf("unable to get HA settings from datacenter.cfg - %w", err)
	}
	if dc.CRS == nil {
		return placement.DefaultScheduling(), nil
	}
	s := scheduling(dc.CRS)
	if s.AutoRebalance.Enabled && (dc.CRS.Threshold != nil || dc.CRS.Margin != nil) {
		nodes, err := c.releases()
		if err != nil {
			return placement.Scheduling{}, fmt.Errorf("unable to tell the unit of the limits of balancing - %w", err)
		}
		if !nodes.Know(release.Percent) {
			asFractions(dc.CRS, &s.AutoRebalance)
		}
	}
	return s, nil
}

// asFractions reads the given limits as fractions, the unit before release.Percent. If an
// old node may have written them, this is the safe reading, because it moves fewer guests.
func asFractions(given *hacfg.CRSSettings, limits *placement.AutoRebalance) {
	if given.Threshold != nil {
		limits.Threshold = 100 * *given.Threshold
	}
	if given.Margin != nil {
		limits.Margin = 100 * *given.Margin
	}
}

// scheduling adds the defaults to the given settings. The limits of balancing are
// percentages.
func scheduling(given *hacfg.CRSSettings) placement.Scheduling {
	s := placement.DefaultScheduling()
	if given.Mode != "" {
		s.Mode = placement.SchedulerMode(given.Mode)
	}
	if given.Method != "" {
		s.AutoRebalance.Method = usage.Method(given.Method)
	}
	set(&s.RebalanceOnStart, given.RebalanceOnStart)
	set(&s.AutoRebalance.Enabled, given.AutoRebalance)
	set(&s.AutoRebalance.Threshold, given.Threshold)
	set(&s.AutoRebalance.Margin, given.Margin)
	if given.HoldDuration != nil {
		s.AutoRebalance.Hold = int(math.Ceil(*given.HoldDuration))
	}
	return s
}

func set[T any](field *T, given *T) {
	if given != nil {
		*field = *given
	}
}
