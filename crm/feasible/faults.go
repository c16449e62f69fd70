package feasible

import (
	"fmt"
	"maps"
	"slices"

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
)

// Critical reports whether the fault is known to keep the service from working.
func (k FaultKind) Critical() bool { return k == NoLink || k == StorageFailed }

// Fault is a problem with a link or a storage of a started service, or with the replication of any managed guest.
type Fault struct {
	SID  ha.SID
	Node string
	Kind FaultKind
	Name string // of the bridge, the storage or the job; "" for a unit or an address
	Text string // a clause that does not name the node
}

// Faults returns the faults on the online nodes, sorted by service. Every report of such faults is based on it.
// It reads the configurations of guests only if a node has a fault.
func (c *Cluster) Faults(status *ha.ManagerStatus, online func(node string) bool) (all []Fault) {
	var suspect []string
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		if online(node) && c.hasAnyFault(node) {
			suspect = append(suspect, node)
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		if !online(s.Node) {
			continue
		}
		all = append(all, c.replicationFaults(sid, s.Node)...)
		if s.State != ha.Started && s.State != ha.Migrate && s.State != ha.Relocate {
			continue
		}
		for _, node := range suspect {
			if node == s.Node {
				all = append(all, c.localFaults(sid, node)...)
			} else if status.NodeStatus[node] == ha.NodeOnline && c.host(node).conditions.HasFault() {
				all = append(all, c.standbyFaults(Question{SID: sid, From: s.Node, To: node})...)
			}
		}
	}
	return all
}

// hasAnyFault reports whether any link or storage of a node has a fault, whether or not a service uses it.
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
		return d.Full || d.Fault != ""
	})
}

func (c *Cluster) localFaults(sid ha.SID, node string) (faults []Fault) {
	all := c.Dependencies(Question{SID: sid, From: node, To: node})
	hasOtherLink := slices.ContainsFunc(all, func(d Dependency) bool { return d.Subject == Network && d.State != Failed })
	for _, d := range all {
		f := Fault{SID: sid, Node: node, Name: d.Name, Text: d.Fault}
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

func (c *Cluster) standbyFaults(q Question) (faults []Fault) {
	for _, d := range c.Dependencies(q) {
		if d.Subject == Network && d.State == Failed {
			faults = append(faults, Fault{SID: q.SID, Node: q.To, Kind: StandbyNoLink, Name: d.Name, Text: d.Fault})
		}
	}
	return faults
}

func (c *Cluster) replicationFaults(sid ha.SID, node string) (faults []Fault) {
	for _, r := range c.Replicas(sid, node) {
		if r.Problem == "" {
			continue
		}
		replica := fmt.Sprintf("%s has no replica of %s", r.Target, sid)
		if r.lost {
			replica = fmt.Sprintf("the age of the replica of %s on %s is not known", sid, r.Target)
		} else if r.LastSync > 0 {
			replica = fmt.Sprintf("the replica of %s on %s is %s old", sid, r.Target, ha.Span(max(c.src.Now()-r.LastSync, 0)))
		}
		text := fmt.Sprintf("the replication job %s %s: %s", r.Job, r.Problem, replica)
		faults = append(faults, Fault{SID: sid, Node: node, Kind: Replication, Name: r.Job, Text: text})
	}
	return faults
}
