package perlcrm

import (
	"pveha/crm"
	"pveha/crm/usage"
)

// SchedulerMode is the measure by which the best node for a service is chosen.
type SchedulerMode = crm.SchedulerMode

// The scheduler modes (datacenter.cfg, crs: ha).
const (
	SchedulerBasic   SchedulerMode = "basic"   // number of services
	SchedulerStatic  SchedulerMode = "static"  // configured CPU and memory
	SchedulerDynamic SchedulerMode = "dynamic" // used CPU and memory
)

// Scheduling has the cluster-wide settings for the placement of services. They are read
// in every round.
type Scheduling = crm.Scheduling

// AutoRebalance moves running services when the nodes are loaded unevenly.
type AutoRebalance = crm.AutoRebalance

// DefaultScheduling returns the settings of an empty datacenter.cfg.
func DefaultScheduling() Scheduling {
	return Scheduling{
		Mode: SchedulerBasic,
		AutoRebalance: AutoRebalance{
			Threshold: 30,
			Hold:      3,
			Margin:    10,
			Method:    usage.BruteForce,
		},
	}
}
