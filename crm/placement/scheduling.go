package placement

import "pveha/crm/usage"

// SchedulerMode is the measure by which the best node for a service is chosen.
type SchedulerMode string

// The scheduler modes (datacenter.cfg, crs: ha).
const (
	SchedulerBasic   SchedulerMode = "basic"   // number of services
	SchedulerStatic  SchedulerMode = "static"  // configured CPU and memory
	SchedulerDynamic SchedulerMode = "dynamic" // used CPU and memory
)

// Scheduling has the cluster-wide settings for the placement of services. They are read
// in every round.
type Scheduling struct {
	Mode             SchedulerMode
	RebalanceOnStart bool // choose the best node when a service starts
	AutoRebalance    AutoRebalance
}

// AutoRebalance moves running services when the nodes are loaded unevenly.
type AutoRebalance struct {
	Enabled   bool
	Threshold float64 // imbalance to exceed, in percent
	Hold      int     // full rounds in a row in which the threshold must be exceeded
	Margin    float64 // minimum relative improvement by a migration, in percent
	Method    usage.Method
}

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
