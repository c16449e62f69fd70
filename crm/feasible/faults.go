package feasible

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/internal/ha"
)

// FaultKind classifies a [Fault]. It is also the name of the check of "ha-manager doctor", and scripts read it.
type FaultKind string

// The kinds of faults.
const (
	NoLink          FaultKind = "no-link"          // all links of the service are down
	SomeLinksDown   FaultKind = "some-links-down"  // it has another link that may work
	StandbyNoLink   FaultKind = "standby-no-link"  // one of its links is down on another node
	StorageFailed   FaultKind = "storage-failed"   // see [Failed]
	StorageInactive FaultKind = "storage-inactive" // see [Unreported]
	StorageFull     FaultKind = "storage-full"
	Replication     FaultKind = "replication" // a job fails, has never completed or is overdue

	StandbyNoStorage FaultKind = risks.StandbyNoStorage // one of its shared storages does not work on another node
	Halted           FaultKind = "guest-halted"         // QEMU has stopped the VM because of an error
	Paused           FaultKind = risks.GuestPaused      // QEMU does not run the VM, and no task explains that
)

// FaultKinds lists all kinds.
var FaultKinds = []FaultKind{
	NoLink, SomeLinksDown, StandbyNoLink, StorageFailed, StorageInactive, StorageFull, Replication, StandbyNoStorage, Halted, Paused,
}

// Critical reports whether the fault is known to keep the service from working.
func (k FaultKind) Critical() bool { return k == NoLink || k == StorageFailed || k == Halted }

// OfLink reports whether the service lacks a link on its own node.
func (k FaultKind) OfLink() bool { return k == NoLink || k == SomeLinksDown }

// OfStandby reports whether the fault is on a node to which the service could be recovered.
func (k FaultKind) OfStandby() bool { return k == StandbyNoLink || k == StandbyNoStorage }

// Fault is a problem with a link, a storage or the QEMU of a started service, or with the replication of any managed
// guest.
type Fault struct {
	SID  ha.SID
	Node string
	Kind FaultKind
	Name string // of the bridge, the storage or the job; "" for a VM's state, a unit or an address
	Text string // a clause that does not name the node
	// Detached is [Dependency.Detached].
	Detached bool
	// Everywhere means that the link is down on other nodes too, and that none is known to have it.
	Everywhere bool
}

// Risks returns the risks of which each accepts the fault. The first one accepts nothing on another node, or for
// another bridge, storage or job. Of the critical faults, only a missing link can be intended.
func (f Fault) Risks() []risks.Risk {
	check, what := string(f.Kind), cmp.Or(f.Name, string(f.SID))
	if f.Detached {
		what = string(f.SID)
	}
	exact := risks.Risk{Check: check, Subject: risks.OnNode(f.Node, what)}
	switch {
	case f.Kind == NoLink:
		return []risks.Risk{exact}
	case f.Kind.Critical():
		return nil
	}
	return []risks.Risk{exact, {Check: check, Subject: string(f.SID)}, {Check: check, Subject: f.Node}}
}

// AcceptedBy returns the risk by which a file accepts the fault.
func (f Fault) AcceptedBy(file *risks.File) (_ risks.Risk, accepted bool) {
	for _, r := range f.Risks() {
		if file.Accepts(r.Check, r.Subject) {
			return r, true
		}
	}
	return risks.Risk{}, false
}

// fault returns the fault of a dependency, without its kind.
func (d Dependency) fault(sid ha.SID, node string) Fault {
	return Fault{SID: sid, Node: node, Name: cmp.Or(d.TagBridge, d.Name), Text: d.Fault, Detached: d.Detached}
}

// hasAnyFault reports whether any link of a node, or any storage for disks, has a fault, whether or not a service uses
// it.
func (c *Cluster) hasAnyFault(node string) bool {
	if c.host(node).conditions.HasFault() {
		return true
	}
	if len(c.rows()) == 0 {
		return false
	}
	ids := slices.AppendSeq([]string{"local"}, maps.Keys(c.file(storageFile).byID))
	return slices.ContainsFunc(ids, func(id string) bool {
		d := c.storageOn(node, id)
		return (d.Full || d.Fault != "") && c.storage(id).mayHoldDisks()
	})
}

func (c *Cluster) localFaults(sid ha.SID, node string) (faults []Fault) {
	all := c.Dependencies(Question{SID: sid, From: node, To: node})
	hasOtherLink := slices.ContainsFunc(all, func(d Dependency) bool { return d.Subject == Network && d.State != Failed })
	for _, d := range all {
		f := d.fault(sid, node)
		switch {
		case d.State == Failed && d.Subject == Storage:
			f.Kind = StorageFailed
		case d.State == Failed && hasOtherLink:
			f.Kind = SomeLinksDown
		case d.State == Failed:
			f.Kind = NoLink
		case d.State == Unreported:
			f.Kind = StorageInactive
		case d.Full:
			f.Kind, f.Text = StorageFull, "storage '"+d.Name+"' is full"
		default:
			continue
		}
		faults = append(faults, f)
	}
	return faults
}

func (s *survey) examineReplication(sid ha.SID, node string) {
	for _, job := range s.activeJobs(sid, node) {
		switch r, known := s.replicaOf(job, sid, node); {
		case !known:
			s.noteGap(sid, Gap{Kind: UnknownReplication, Node: node, Why: "the state of a job is not available"})
		case r.Unchecked != "":
			s.noteGap(sid, Gap{Kind: UnknownSchedule, Node: node, Why: r.Unchecked})
		case r.Problem != "":
			text := fmt.Sprintf("the replication job %s %s: %s", r.Job, r.Problem, r.describe(sid, s.src.Now()))
			s.Faults = append(s.Faults, Fault{SID: sid, Node: node, Kind: Replication, Name: r.Job, Text: text})
		}
	}
}

// describe says how old the replica is.
func (r Replica) describe(sid ha.SID, now ha.Epoch) string {
	switch {
	case r.lost:
		return fmt.Sprintf("the age of the replica of %s on %s is not known", sid, r.Target)
	case r.LastSync == 0:
		return fmt.Sprintf("%s has no replica of %s", r.Target, sid)
	}
	return fmt.Sprintf("the replica of %s on %s is %s old", sid, r.Target, ha.Span(max(now.Sub(r.LastSync), 0)))
}
