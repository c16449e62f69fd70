package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
)

// TaskType is the type of a task of Proxmox VE.
type TaskType string

// The types. A replication has no task on a real node, but a state file that says the same.
const (
	TaskStart       TaskType = "the start"
	TaskStop        TaskType = "the shutdown"
	TaskMigrate     TaskType = "a migration"
	TaskBackup      TaskType = "a backup"
	TaskClone       TaskType = "a clone"
	TaskReplication TaskType = "a replication"
)

// Task is an entry in the task list of a node.
type Task struct {
	ID    string
	Type  TaskType
	SID   ha.SID // "" for a backup job or a clone
	Live  bool   // a migration has started a QEMU on its target
	Error string // the cause of a failure, if one is known

	process          *Process
	ended, succeeded bool
}

// maxTasks is how many tasks a node remembers.
const maxTasks = 200

// BeginTask adds a task that this process executes to the list of a node.
func (p *Process) BeginTask(n *Node, kind TaskType, sid ha.SID) *Task {
	n.taskCount++
	task := &Task{ID: fmt.Sprintf("UPID:%s:%d", n.Name, n.taskCount), Type: kind, SID: sid, process: p}
	n.TaskLog = append(n.TaskLog[max(0, len(n.TaskLog)-maxTasks):], task)
	return task
}

// End ends the task.
func (t *Task) End(succeeded bool) { t.ended, t.succeeded = true, succeeded }

// Running reports whether the task has neither ended nor lost its process.
func (t *Task) Running() bool { return !t.ended && !t.process.Dead() }

// Failure returns the error of a task that has failed, and otherwise "".
func (t *Task) Failure() string {
	if t.Running() || t.succeeded {
		return ""
	}
	return cmp.Or(t.Error, "the task has failed")
}

// Replicate runs a replication of a guest on its node, unless it is being migrated.
func (c *Cluster) Replicate(sid ha.SID, lasts time.Duration) {
	for _, n := range c.Nodes {
		if n.Guests[sid] != nil && !c.Migrates(sid) {
			n.Start("pvescheduler", func(p *Process) {
				defer p.BeginTask(n, TaskReplication, sid).End(true)
				p.Pause(lasts)
			})
		}
	}
}

// Clone fills a stopped guest with the disks of another. The new guest is locked meanwhile, and the task does not have its
// ID (clone_vm in PVE/API2/Qemu.pm).
func (c *Cluster) Clone(sid ha.SID, lasts time.Duration) {
	for _, n := range c.Nodes {
		if !n.IsUp() || !n.HasConfig(sid) || n.HasProcess(sid) || n.lockOfGuest(sid) != "" || c.HeldByAdmin[sid] {
			continue
		}
		n.Start(NameAdmin, func(p *Process) {
			defer p.BeginTask(n, TaskClone, "").End(true)
			if (Agent{p}).WriteLock(sid, "clone") == nil {
				p.Pause(lasts)
				_ = Agent{p}.WriteLock(sid, "") // it fails without quorum
			}
		})
	}
}

// leastUptime is how long a guest runs before it shuts itself down. Sooner after a move, that could not be told from a crash.
const leastUptime = 90 * time.Second

// PowerOff lets a guest shut itself down, unless it is being moved, or its node has booted or been upgraded since the beginning.
func (c *Cluster) PowerOff(sid ha.SID) {
	for _, n := range c.Nodes {
		isUntouched := n.Boots == 1 && len(n.Packages.Upgrades) == 0
		if g := n.Guests[sid]; g != nil && isUntouched && c.Loop.Now()-g.Since > leastUptime && !c.Migrates(sid) {
			c.Observer.PowersOff(sid)
			n.EndGuest(sid, "shuts itself down")
		}
	}
}

// migrationLockTime is how long a migration waits for a replication (guest_migration_lock in pve-guest-common).
const migrationLockTime = 10 * time.Second

// awaitReplication reports whether a migration has got the lock that a replication of its guest holds.
func (m *Migration) awaitReplication() bool {
	isFree := func() bool {
		return !slices.ContainsFunc(m.Host.TaskLog, func(t *Task) bool { return t.Type == TaskReplication && t.SID == m.SID && t.Running() })
	}
	if !isFree() {
		m.Wait(m.Host.Cluster.Loop.Now()+migrationLockTime, isFree)
	}
	if !isFree() {
		m.task.Error = fmt.Sprintf("can't lock file '/var/lock/pve-manager/pve-migrate-%s' - got timeout", m.SID.Name())
		m.Printf("err migration of %s aborted: %s", m.SID, m.task.Error)
	}
	return isFree()
}
