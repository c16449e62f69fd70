package cli

import (
	"context"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/rationale"
	"pveha/hactl/doctor"
	"pveha/hactl/drain"
	"pveha/hactl/fencedrill"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/report"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/counters"
	"pveha/node/resetlog"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// Env is the machine and the cluster, as the commands see them.
type Env struct {
	ReadEnv
	Editor Editor
	// Units is nil where services cannot be units.
	Units Units
	// Drain is nil where nodes cannot be drained.
	Drain *drain.Machine
	// Drill is nil there too.
	Drill *fencedrill.Machine
	// Record adds a queued command or a configuration change to the history, with the user who has made
	// it. It may be nil.
	Record func(event history.Event, user string)
}

// ReadEnv is the part of [Env] that cannot change a file.
type ReadEnv struct {
	Clock   Clock
	Host    Host
	Cluster Cluster
	Watcher Watcher
	Agents  Agents
	Devices Devices
	// Properties has the names of the guests. It may be nil.
	Properties snapshot.PropertySource
	// Ceph is asked only if the cluster has a ceph.conf.
	Ceph Ceph
	// Watchdog is that of this node. If it is nil, the commands "watchdog" do not work.
	Watchdog Watchdog
	// NewPredictor turns a snapshot into the model for "explain" and "simulate". If it is
	// nil, these commands do not work.
	NewPredictor func(ctx context.Context, s *snapshot.Snapshot) (Predictor, error)
	// Machine gives "doctor" the units, corosync and packages of this node. It may be nil.
	Machine func(ctx context.Context) *doctor.Machine
	// History is the record of this node. If it is nil, the command "history" does not work.
	History *historyquery.Machine
	// Report serves the command "report", which does not work if it is nil.
	Report *report.Machine
	// Exporter serves the command "metrics", which does not work if it is nil.
	Exporter Exporter
	// Incidents is [resetlog.Read] for this node. It may be nil.
	Incidents func() (resetlog.NodeIncidents, error)
	// AvoidHangs is called before a command that only reads. It finds the parts of the store that hang, and makes the
	// command do without them. It may be nil.
	AvoidHangs func(ctx context.Context)
}

// Predictor runs the master's decision code on a copy of the cluster. *whatif.Model implements it.
type Predictor interface {
	drain.Predictor
	Explain(sid ha.SID) (*rationale.Explanation, error)
	Fail(nodes ...string) (*whatif.Report, error)
	Each() ([]*whatif.Report, error)
	Maintain(node string) (*whatif.Report, error)
	Reboot(node string, policy ha.ShutdownPolicy) (*whatif.Report, error)
	Change(c whatif.Config) (*whatif.Report, error)
	Command(command ha.Command) (*whatif.Report, error)
	OutsideHA(node string) whatif.Unmanaged
	Imbalance() (imbalance float64, known bool)
}

// Clock is the clock of this node. Its Sleep returns the error of a context that ends first.
type Clock = historyquery.Clock

// Host is this node and the user who runs the command.
type Host interface {
	Node() string // name of this node
	IsRoot() bool
	// WatchdogSettings returns the settings that the multiplexer reads at its next start.
	WatchdogSettings() (wdconfig.Settings, error)
}

// Agents are the fence agents on this node: a *fenceagent.Runner. It has no method that
// switches anything.
type Agents interface {
	doctor.Agents
	Installed() []string
	Status(ctx context.Context, command hacfg.FenceCommand, timeout ha.Seconds) fence.Answer
}

// Cluster reads the cluster file system. File names are relative to its root:
// "ha/resources.cfg".
type Cluster interface {
	snapshot.Source
	snapshot.ConfigLockSource
	// Access checks that the file system can be read. The error wraps
	// [ErrUnreachable] if pmxcfs does not answer, and [ErrNotMounted] if it
	// answers but is not mounted.
	Access(ctx context.Context) error
}

// Editor changes files of the cluster file system.
type Editor interface {
	// MakeDir creates a directory, unless it exists.
	MakeDir(ctx context.Context, name string) error
	// Write replaces a file atomically: it has the old or the new content, even if
	// this process dies.
	Write(ctx context.Context, name string, data []byte) error
	// Locked runs body while it holds the cluster-wide lock for the files of the
	// HA stack. While another process holds the lock, waiting gets a line of text
	// about once a second. The context of body ends when the lock expires. The
	// error of body is returned as it is.
	Locked(ctx context.Context, waiting func(text string), body func(context.Context) error) error
	// LockedFile is Locked for the lock under which Proxmox VE changes one of its own files.
	LockedFile(ctx context.Context, name string, waiting func(text string), body func(context.Context) error) error
	// Remove deletes a file.
	Remove(ctx context.Context, name string) error
}

// Watcher reports changes.
type Watcher interface {
	// Changes returns a channel that receives a value when a file of the HA stack has
	// changed, and also every few seconds, because a status can become too old without
	// a change. The channel is closed when ctx ends.
	Changes(ctx context.Context) (<-chan struct{}, error)
}

// Exporter is what the command "metrics" needs of the machine.
type Exporter interface {
	// ClusterName returns the name of the cluster, also while pmxcfs is down, or else that of the node.
	ClusterName(ctx context.Context) string
	// Counts is [counters.Read] for a daemon of this node.
	Counts(daemon history.Program) (*counters.Counts, error)
	Encode(ctx context.Context, families []metrics.Family, format metrics.Format) ([]byte, error)
}

// Units gives systemd units their owners. A guest of Proxmox VE has one before it comes under HA.
type Units interface {
	// Adopt makes the node on which a unit runs its owner, or some node if it runs nowhere. It returns an
	// error if HA could not keep it from running twice. warn receives warnings for the administrator.
	Adopt(ctx context.Context, unit string, warn func(text string)) error
	// Colocate gives the newly adopted units that do not run to the node on which most of their group runs.
	Colocate(ctx context.Context, group, adopted []string) error
	// Drop removes the owner.
	Drop(ctx context.Context, unit string) error
}

// Watchdog is the watchdog of this node. Ready, Run and NoteRepair are those of [drill.Machine].
type Watchdog interface {
	doctor.Watchdog
	Ready() (drill.Armed, error)
	Run() (drill.Result, error)
	NoteRepair(driver string) error
	// StartUnit and StopUnit are for the multiplexer and its clients. They wait until systemd is done.
	StartUnit(ctx context.Context, unit string) error
	StopUnit(ctx context.Context, unit string) error
}
