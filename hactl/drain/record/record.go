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
	// latestVersion adds the options Restart and Step. A driver that ignored them could crash VMs, or reboot the next node.
	latestVersion = 2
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

// The phases, in their order. A drain has no phase [Rebooting].
const (
	Checking  Phase = "check"  // the first check, before anything is changed
	Draining  Phase = "drain"  // the guests leave the node
	Verifying Phase = "verify" // the second check
	Rebooting Phase = "reboot" // the reboot may have been ordered
	Returning Phase = "return" // the node gets its guests back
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
	if o.Step || len(o.Restart) > 0 {
		return latestVersion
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
	Flagged []int   `json:"flagged,omitempty"`
	Guests  []Guest `json:"guests,omitempty"`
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

// Guest is a guest that was running on the node.
type Guest struct {
	SID ha.SID `json:"sid"`
	// Mark tells the guest from a later one with the same ID.
	Mark    string `json:"mark,omitempty"`
	Managed bool   `json:"ha,omitempty"`
	// Target is the node to which it is moved. For a guest in HA it is "" until the master has moved it.
	Target string `json:"target,omitempty"`
	// Stopped means that it is shut down until the return of the node.
	Stopped bool `json:"stopped,omitempty"`
	// DefaultState means that the HA entry had no state before the guest was stopped, so the return removes it again.
	DefaultState bool `json:"default_state,omitempty"`
	// Ignored means that the run has given its HA entry the state "ignored", in order to act on the guest itself.
	Ignored bool `json:"ignored,omitempty"`
	// Commanded means that it has left by a command, so that the end of the maintenance does not bring it back.
	Commanded bool `json:"commanded,omitempty"`
	// InTransit means that a move by the run has not been seen to end with a running guest. If the guest is down, the run
	// starts it.
	InTransit bool `json:"in_transit,omitempty"`
	// Excused means that it need not run any more, because somebody else has stopped it or has accepted that it is down.
	Excused bool `json:"excused,omitempty"`

	// Agent means that its guest agent answered before the drain, and Healthy that it passed the check of a health policy.
	Agent   bool `json:"agent,omitempty"`
	Healthy bool `json:"healthy,omitempty"`
	// Unready means that it has been moved or started, and has not been found ready since. Booted tells the two apart.
	Unready bool `json:"unready,omitempty"`
	Booted  bool `json:"booted,omitempty"`
}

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

// Guest returns the entry of a guest, or nil. It is valid until the next call of [Turn.Note].
func (t *Turn) Guest(sid ha.SID) *Guest {
	if i := slices.IndexFunc(t.Guests, func(g Guest) bool { return g.SID == sid }); i >= 0 {
		return &t.Guests[i]
	}
	return nil
}

// Note adds or replaces the entry of a guest.
func (t *Turn) Note(g Guest) {
	if known := t.Guest(g.SID); known != nil {
		*known = g
		return
	}
	t.Guests = append(t.Guests, g)
}

// IgnoredGuests returns the guests whose HA entry the run has set to "ignored".
func (t *Turn) IgnoredGuests() (sids []ha.SID) {
	for _, g := range t.Guests {
		if g.Ignored {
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
	return rebootIsAhead || r.State == Drained || r.Turn.Phase == Rebooting
}
