package hacfg

import (
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// Datacenter is the part of datacenter.cfg that HA uses.
type Datacenter struct {
	HA         HASettings
	CRS        *CRSSettings // nil if the file has no such line
	Fencing    FencingMode  // "" if not set: watchdog
	MaxWorkers int          // simultaneous guest tasks on a node; 0 if not set: DefaultMaxWorkers
	Migration  *Migration   // nil if not set
	// RegisteredTags are those that only an administrator may give to a guest.
	RegisteredTags []string
}

// DefaultMaxWorkers is the default of max_workers.
const DefaultMaxWorkers = 4

// DefaultShutdownPolicy applies if none is set. A program for another system changes it before anything else.
var DefaultShutdownPolicy = ha.PolicyConditional

// HASettings is the line "ha".
type HASettings struct {
	ShutdownPolicy ha.ShutdownPolicy // "" if not set: [DefaultShutdownPolicy]
}

// FencingMode says how nodes are fenced (fencing).
type FencingMode string

// The fencing modes.
const (
	FencingWatchdog FencingMode = "watchdog"
	FencingHardware FencingMode = "hardware"
	FencingBoth     FencingMode = "both"
)

// UsesDevices reports whether the master uses the devices of fence.cfg in this mode.
func (m FencingMode) UsesDevices() bool { return m == FencingHardware || m == FencingBoth }

// SchedulerMode says how the load of a node is measured (crs: ha).
type SchedulerMode string

// The scheduler modes.
const (
	SchedulerBasic   SchedulerMode = "basic"   // number of services
	SchedulerStatic  SchedulerMode = "static"  // configured CPUs and memory
	SchedulerDynamic SchedulerMode = "dynamic" // actual CPU and memory usage
)

// BalanceMethod says how the scores of migrations for balancing are computed (crs:
// ha-auto-rebalance-method).
type BalanceMethod string

// The balance methods.
const (
	BalanceBruteforce BalanceMethod = "bruteforce"
	BalanceTopsis     BalanceMethod = "topsis"
)

// CRSSettings is the line "crs", the settings of the cluster resource scheduler. Fields
// are nil or "" if not set.
type CRSSettings struct {
	Mode             SchedulerMode
	RebalanceOnStart *bool
	AutoRebalance    *bool
	Threshold        *float64 // imbalance that starts balancing
	Method           BalanceMethod
	HoldDuration     *float64 // number of rounds that the imbalance must last
	Margin           *float64 // minimum relative improvement by a migration
}

// Migration is the line "migration": how guests are migrated between nodes.
type Migration struct {
	Type    string // secure or insecure
	Network string // CIDR, "" if not set
}

// ParseDatacenter reads datacenter.cfg. It checks every property of the file and
// returns a problem for each invalid one, but keeps only the properties that HA uses.
// file is the file name used in the problems.
func ParseDatacenter(file string, raw []byte) (*Datacenter, []Problem) {
	values, problems := cfgparse.ReadKeyValues(datacenterProperties, file, raw)
	dc := &Datacenter{Fencing: FencingMode(values["fencing"])}
	// If the value is too large, Atoi returns the largest int, which works as well.
	dc.MaxWorkers, _ = strconv.Atoi(values["max_workers"])
	if tags := values["registered-tags"]; tags != "" {
		dc.RegisteredTags = strings.Split(tags, ";")
	}
	if text, ok := values["crs"]; ok {
		if text == "" {
			problems = append(problems, otherProblem(file, "crs",
				"ignoring empty 'crs:' line in datacenter.cfg\n"))
		} else {
			dc.CRS = newCRSSettings(text)
		}
	}
	if settings, err := haFormat.Parse("ha", values["ha"]); err == nil {
		dc.HA.ShutdownPolicy = ha.ShutdownPolicy(settings["shutdown_policy"])
	}
	problems = append(problems, dc.readMigration(file, values)...)
	return dc, problems
}

func otherProblem(file, key, warning string) Problem {
	list := cfgparse.NewProblemList(file, 1)
	list.Add(cfgparse.Other, 0, "", key, warning)
	return list.Problems[0]
}

func newCRSSettings(text string) *CRSSettings {
	values, _ := crsFormat.Parse("crs", text)
	return &CRSSettings{
		Mode:             SchedulerMode(values["ha"]),
		RebalanceOnStart: booleanOf(values, "ha-rebalance-on-start"),
		AutoRebalance:    booleanOf(values, "ha-auto-rebalance"),
		Threshold:        numberOf(values, "ha-auto-rebalance-threshold"),
		Method:           BalanceMethod(values["ha-auto-rebalance-method"]),
		HoldDuration:     numberOf(values, "ha-auto-rebalance-hold-duration"),
		Margin:           numberOf(values, "ha-auto-rebalance-margin"),
	}
}

func booleanOf(values map[string]string, key string) *bool {
	text, ok := values[key]
	if !ok {
		return nil
	}
	on := text == "1"
	return &on
}

func numberOf(values map[string]string, key string) *float64 {
	text, ok := values[key]
	if !ok {
		return nil
	}
	number, _ := strconv.ParseFloat(text, 64) // checked before
	return &number
}

// readMigration reads the line "migration" and the older flag "migration_unsecure",
// which is used only if the line sets no type.
func (dc *Datacenter) readMigration(file string, values map[string]string) []Problem {
	if text := values["migration"]; text != "" {
		parts, _ := migrationFormat.Parse("migration", text)
		dc.Migration = &Migration{Type: parts["type"], Network: parts["network"]}
	}
	unsecure, ok := values["migration_unsecure"]
	switch {
	case !ok:
	case dc.Migration != nil:
		return []Problem{otherProblem(file, "migration_unsecure",
			"deprecated setting 'migration_unsecure' and new 'migration: type' set at same time! Ignore 'migration_unsecure'\n")}
	case unsecure == "1":
		dc.Migration = &Migration{Type: "insecure"}
	default:
		dc.Migration = &Migration{Type: "secure"}
	}
	return nil
}
