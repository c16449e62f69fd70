package drain

import (
	"context"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// Nodes asks the nodes themselves, because the figures in the cluster file system are several seconds old, and those of a
// Perl node say little. Every call returns within about two minutes.
type Nodes interface {
	// Inspect asks some nodes for their state, all at the same time.
	Inspect(ctx context.Context, nodes ...string) map[string]Host
	// Storages reports for each enabled storage of a node whether it is active.
	Storages(ctx context.Context, node string) (map[string]bool, error)
	// PingAgents reports for some VMs, which are given with their nodes, whether their guest agents answer.
	PingAgents(ctx context.Context, vms map[ha.SID]string) map[ha.SID]bool
	// MigrationLog reads the log of a migration that has ended.
	MigrationLog(ctx context.Context, node, taskID string) (MigrationLog, error)
	Boot(ctx context.Context, node string) (Boot, error)
	// NextBoot returns the ID of the boot that has followed another on a node, or "" if its journal does not show that.
	NextBoot(ctx context.Context, node, bootID string) (string, error)
	// Reboot orders the reboot of a node, unless that has another boot ID by now. The order may have arrived even if the
	// call fails.
	Reboot(ctx context.Context, node, bootID string) error
	// Begin starts a task. It is never interrupted, not even by the end of this process.
	Begin(ctx context.Context, task record.Task) (Job, error)
}

// Host is the state of a node.
type Host struct {
	// Err is set if the node has not answered. The other fields are empty then.
	Err  error
	Boot Boot
	// Guests has those whose configuration is on the node, and Processes those that have a process there.
	Guests    map[ha.SID]Guest
	Processes []ha.SID
	// Tasks has the running tasks and the recent ones, in the order of their start. They are read after Guests.
	Tasks []NodeTask
	Parts record.Parts
	// Upgrading means that dpkg or apt is at work. Unconfigured has the packages whose installation is not complete.
	Upgrading    bool
	Unconfigured []string
	// Conntrack means that the node can migrate the state of the firewall's connections.
	Conntrack bool
}

// Guest is the state of a guest on its node.
type Guest struct {
	Node    string
	Name    string
	Running bool   // it has a process
	Paused  string // the state of a QEMU that does not execute its guest, such as "io-error"
	Lock    string // such as "backup"
}

func (g Guest) works() bool { return g.Running && g.Paused == "" }

// NodeTask is a task of Proxmox VE, whoever has started it, or similar work such as a replication. Tasks that do not end
// by themselves, such as consoles, are left out.
type NodeTask struct {
	ID   string // the UPID, or "" for work that has none
	Kind TaskKind
	What string // such as "a backup"
	// VMID is "" if the task may work on any guest of the node, and [NoGuest] if it works on none.
	VMID     string
	Running  bool
	Progress string // the last line of the log of a running task
	Error    string // of a task that has failed
}

// NoGuest is the VMID of a task that only a reboot of its node would disturb.
const NoGuest = "-"

// TaskKind is what a task does to the process of its guest.
type TaskKind int

// The kinds.
const (
	OtherTask   TaskKind = iota
	StartTask            // also on the target of a live migration
	StopTask             // a shutdown, a stop, a hibernation or a rollback
	PauseTask            // the process stays
	RebootTask           // the process ends, and a StartTask follows
	MigrateTask          // on the source
)

// MigrationLog is what the log of a migration says.
type MigrationLog struct {
	Cause string // its first error
	Live  bool
}

// Boot identifies the current boot of a node.
type Boot struct {
	ID       string
	Stopping bool // the node is shutting down
}

// Job is a task that has been started.
type Job interface {
	Result() Result
}

// Result is what a task says about itself. It can prove a failure, but not a success.
type Result struct {
	Ended bool
	// Failed means that a migration has reported an error, after which its guest may be paused on the target.
	Failed bool
	// Complaint is the error or the last warning of the task.
	Complaint string
}
