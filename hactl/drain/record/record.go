// Package record defines the file in which a drain or a reboot of the cluster keeps its state. The package does no I/O.
//
// The driver writes each intention to the record before it acts. So a later driver, on any node, can continue or undo
// whatever an earlier one has begun.
package record

import (
	"cmp"
	"slices"

	"pveha/hactl/ceph"
	"pveha/internal/ha"
)

// The versions of the stored form. A record has the lowest one whose readers do not misread it.
const (
	firstVersion = 1
	// stepVersion adds the options Restart and Step. A driver that ignored them could crash VMs, or reboot the next node.
	stepVersion = 2
	// latestVersion adds the option Upgrade and its phase.
	latestVersion = ha.LatestDrainFormat
)

// Kind is the command that has begun a run.
type Kind string

// The kinds.
const (
	Drain  Kind = "drain"  // "node drain"
	Reboot Kind = "reboot" // "cluster reboot"
)

// State is the state of a whole run.
type State string

// The states.
const (
	Requested State = "requested" // a command has asked the driver's node to start it
	Running   State = "running"
	Drained   State = "drained" // the node may be switched off, and waits for "node return"
	Halted    State = "halted"
	Done      State = "done"
	Canceled  State = "canceled"
	Forgotten State = "forgotten" // the administrator has ended it without the return of its node
)

// Phase is how far the turn of one node is.
type Phase string

// The phases, in their order. A drain ends before [Upgrading], and an upgrade is followed by [Verifying] again.
const (
	Checking  Phase = "check"   // the first check, before anything is changed
	Draining  Phase = "drain"   // the guests leave the node
	Verifying Phase = "verify"  // the second check
	Upgrading Phase = "upgrade" // apt may be running
	Rebooting Phase = "reboot"  // the reboot may have been ordered
	Returning Phase = "return"  // the node gets its guests back
)

// Record is the state of a run.
type Record struct {
	Version int      `json:"version"`
	ID      string   `json:"id"`
	Kind    Kind     `json:"kind"`
	State   State    `json:"state"`
	By      string   `json:"by"` // the user who has begun it
	Began   ha.Epoch `json:"began"`
	Options Options  `json:"options"`
	Driver  Driver   `json:"driver"`
	// Canceling means that the run ends after the return of the current node.
	Canceling bool `json:"canceling,omitempty"`
	// Online has the nodes that were online when the run was begun or resumed. None but the current one may be missing.
	Online []string `json:"online"`

	Done []string `json:"done,omitempty"` // the nodes whose turn is over
	Turn Turn     `json:"turn"`
	Left []string `json:"left,omitempty"` // the nodes after the current one

	// Baseline is nil until the driver has looked at the cluster, and in a record of release 0.20.
	Baseline *Baseline `json:"baseline,omitempty"`

	// Updated has the nodes that the run has changed, in that order.
	Updated []UpdatedNode `json:"updated,omitempty"`
	Trial   Trial         `json:"trial,omitzero"`
	// Steering is read by the master.
	Steering *ha.Steering `json:"steering,omitempty"`

	Halt Halt `json:"halt,omitzero"`
	// Waiting is what the driver waits for. If the run is halted, it has the reasons.
	Waiting []string `json:"waiting,omitempty"`
	Steps   []Step   `json:"steps,omitempty"` // the latest ones
}

// Halt has the details of a run that is halted.
type Halt struct {
	// Paused means that the administrator has asked for it, and that nothing has failed.
	Paused bool `json:"paused,omitempty"`
	// Acceptable has the names of the reasons that can be overruled.
	Acceptable []string `json:"acceptable,omitempty"`
	// Down has the guests that ran before the run, and did not when it halted.
	Down []ha.SID `json:"down,omitempty"`
}

// Options are those of the command.
type Options struct {
	Stop      []ha.SID `json:"stop,omitempty"`
	CopyDisks bool     `json:"with_local_disks,omitempty"`
	// Timeout is how many seconds the driver waits for something that makes no progress.
	Timeout ha.Seconds `json:"timeout"`
	// Restart has the VMs that are moved with a shutdown.
	Restart []ha.SID `json:"restart,omitempty"`
	// Step halts the run after each node.
	Step bool `json:"step,omitempty"`
	// Upgrade installs the updates of each node before its reboot.
	Upgrade bool `json:"upgrade,omitempty"`
	// Settle is for how long the first node has to run guests before the second goes down.
	Settle ha.Seconds `json:"settle,omitempty"`
	// Accept has the names of the objections that the administrator has overruled.
	Accept []string `json:"accept,omitempty"`
}

// Accepts reports whether an objection is overruled.
func (o Options) Accepts(name string) bool { return name != "" && slices.Contains(o.Accept, name) }

// Version returns the version of a record with these options.
func (o Options) Version() int {
	switch {
	case o.Upgrade:
		return latestVersion
	case o.Step || len(o.Restart) > 0:
		return stepVersion
	}
	return firstVersion
}

// Driver identifies the process that may write the record.
type Driver struct {
	Node string `json:"node"`
	Boot string `json:"boot"` // the ID of that node's boot
	// Term counts the commands that have handed the run to a driver.
	Term int `json:"term"`
	// Seen is when the record was last written, by the clock of that node.
	Seen ha.Epoch `json:"seen"`
}

// Turn is what has been done, or is about to be done, to one node.
type Turn struct {
	Node  string `json:"node"`
	Phase Phase  `json:"phase"`
	// Boot is the ID of the boot that is to end. The node has rebooted as soon as it has another.
	Boot string `json:"boot,omitempty"`
	// Maintenance means that the return ends the node's maintenance.
	Maintenance bool `json:"maintenance,omitempty"`
	// Storages and Ceph were working before the drain, so the return waits for them.
	Storages []string     `json:"storages,omitempty"`
	Ceph     ceph.Daemons `json:"ceph,omitzero"`
	// Flagged has the OSDs on which this run sets the flag noout.
	Flagged []int `json:"flagged,omitempty"`
	// Packages have yet to be installed, by the upgrade with the ID Upgrade. That is "" once it has ended.
	Packages []Package `json:"packages,omitempty"`
	Upgrade  string    `json:"upgrade,omitempty"`

	Guests []Guest `json:"guests,omitempty"`
	// Tasks are those that may be running. They outlive a driver that dies.
	Tasks []Task `json:"tasks,omitempty"`
}

// Action is what a [Task] does.
type Action string

// The actions.
const (
	Migrate  Action = "migrate"
	Shutdown Action = "shutdown"
	Start    Action = "start"
)

// Task is a task of Proxmox VE for a guest that HA does not manage at that time.
type Task struct {
	Action Action `json:"action"`
	SID    ha.SID `json:"sid"`
	Node   string `json:"node"` // where the guest is

	Target     string     `json:"target,omitempty"`      // of a migration
	LocalDisks bool       `json:"local_disks,omitempty"` // the migration may take local disks along
	Timeout    ha.Seconds `json:"timeout,omitempty"`     // of a shutdown, also that of a container for its migration
	// Conntrack means that a live migration takes the state of the firewall's connections along.
	Conntrack bool `json:"conntrack,omitempty"`
	// Runs means that the guest is to run afterwards.
	Runs bool `json:"runs,omitempty"`
}

// Destination returns the node on which the guest is after the task.
func (t Task) Destination() string { return cmp.Or(t.Target, t.Node) }

// Step is a line of the progress.
type Step struct {
	Number int      `json:"number"`
	Time   ha.Epoch `json:"time"`
	Text   string   `json:"text"`
}

// maxSteps is how many steps a record keeps. The history has all.
const maxSteps = 100

// AddStep appends a line to the progress.
func (r *Record) AddStep(now ha.Epoch, text string) {
	r.Steps = append(r.Steps, Step{Number: r.LastStep() + 1, Time: now, Text: text})
	r.Steps = r.Steps[max(0, len(r.Steps)-maxSteps):]
}

// LastStep returns the number of the latest step, or 0.
func (r *Record) LastStep() int {
	if len(r.Steps) == 0 {
		return 0
	}
	return r.Steps[len(r.Steps)-1].Number
}

// Guest returns the entry of a guest, or nil.
func (t *Turn) Guest(sid ha.SID) *Guest {
	if i := slices.IndexFunc(t.Guests, func(g Guest) bool { return g.SID == sid }); i >= 0 {
		return &t.Guests[i]
	}
	return nil
}

// IgnoredGuests returns the guests whose HA entry the run has set to "ignored".
func (t *Turn) IgnoredGuests() (sids []ha.SID) {
	for _, g := range t.Guests {
		if g.State == Ignored {
			sids = append(sids, g.SID)
		}
	}
	return sids
}

// HasDriver reports whether a driver should be working on the run.
func (r *Record) HasDriver() bool { return r.State == Requested || r.State == Running }

// RebootsDriver reports whether the driver has ordered the reboot of its own node, and continues after the boot.
func (r *Record) RebootsDriver() bool {
	return r.State == Running && r.Turn.Phase == Rebooting && r.Turn.Node == r.Driver.Node
}

// IsOver reports whether the run has ended.
func (r *Record) IsOver() bool { return r.State == Done || r.State == Canceled || r.State == Forgotten }

// MayTakeNodeDown reports whether the current node may go down without a further command.
func (r *Record) MayTakeNodeDown() bool {
	rebootIsAhead := r.Kind == Reboot && r.HasDriver() && !r.Canceling && r.Turn.Phase != Returning
	return rebootIsAhead || r.State == Drained || r.Turn.Phase == Rebooting || r.Turn.Phase == Upgrading
}

// Task returns the task of a guest, or nil.
func (t *Turn) Task(sid ha.SID) *Task {
	if i := slices.IndexFunc(t.Tasks, func(task Task) bool { return task.SID == sid }); i >= 0 {
		return &t.Tasks[i]
	}
	return nil
}
