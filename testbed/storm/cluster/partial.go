package cluster

import (
	"slices"
	"time"

	"pveha/internal/ha"
	lrmpve "pveha/lrm/pve"
)

// Partial failures leave a node in the cluster, but take away the link or the storage of its guests.

// The bridge and the storage that the guests use in such scenarios.
const (
	ServiceBridge  = "vmbr1"
	ServiceStorage = "nas"
)

// storageProbeTime is how long a storage has to hang before the LRM reports it. It depends on the node, because the
// real probes do not run in step either.
func (n *Node) storageProbeTime() time.Duration {
	return time.Duration(30+7*slices.Index(n.Cluster.Nodes, n)%20) * time.Second
}

// partialFaults has the partial failures of a node, and what its probes report.
type partialFaults struct {
	Link Outage // of the guests' bridge
	// SSH is the outage of the node's own address, which is on that bridge in a default installation. Every migration
	// from or to the node fails meanwhile, even with a separate migration network (pve-cluster, SSHInfo.pm).
	SSH     Outage
	storage Outage // requests to it hang
	// Mount means that they hang in the kernel, as with hard NFS. A kill does not withdraw them then. Otherwise they
	// hang in QEMU's own client, as with RBD.
	Mount Outage
	// probe and DiskTest are the periods in which the monitor finds a fault, whether or not there is one.
	probe, DiskTest Outage
}

// Outage is the latest period in which a link or storage of a node did not work. It outlasts a reboot.
type Outage struct {
	Began, Ends time.Duration
}

// extend starts or prolongs an outage.
func (o *Outage) extend(now, lasts time.Duration) {
	if now >= o.Ends {
		o.Began = now
	}
	o.Ends = max(o.Ends, now+lasts)
}

// Lasts reports whether the outage is in progress.
func (o *Outage) Lasts(now time.Duration) bool { return now < o.Ends }

// condition returns what a monitor reports that needs some time to detect the fault.
func (o *Outage) condition(now, detection time.Duration) ha.Condition {
	if now < o.Began+detection || now >= o.Ends {
		return ha.Condition{}
	}
	return ha.Condition{Fault: "it is down", Since: ha.Epoch(Epoch.Add(o.Began).Unix())}
}

// LoseStorage lets the requests to the guests' storage hang in QEMU for a while.
func (n *Node) LoseStorage(lasts time.Duration) {
	n.Disks.Hang(lasts)
	n.beginStorageFault(lasts, &n.Partial.storage, &n.Partial.probe, &n.Partial.DiskTest)
}

// LoseMount lets them hang in the kernel.
func (n *Node) LoseMount(lasts time.Duration) {
	n.Partial.Mount.extend(n.Cluster.Loop.Now(), lasts)
	n.LoseStorage(lasts)
}

func (n *Node) beginStorageFault(lasts time.Duration, outages ...*Outage) {
	for _, o := range outages {
		o.extend(n.Cluster.Loop.Now(), lasts)
	}
	n.wakeLRMAfter(n.storageProbeTime(), lasts)
}

// reachesBySSH reports whether the links of two nodes let one connect to the other.
func (n *Node) reachesBySSH(other *Node) bool {
	now := n.Cluster.Loop.Now()
	return !n.Partial.SSH.Lasts(now) && !other.Partial.SSH.Lasts(now)
}

func (n *Node) wakeLRMAfter(delays ...time.Duration) {
	for _, delay := range delays {
		n.Cluster.Loop.After(delay, func() {
			if n.LRM != nil {
				n.LRM.wake()
			}
		})
	}
}

// monitor simulates the monitors of an LRM.
type monitor struct{ node *Node }

func (n *Node) monitors() []lrmpve.Monitor {
	if !n.Cluster.Scenario.HasPartialFailures() && !n.Cluster.HasObstacles {
		return nil
	}
	return []lrmpve.Monitor{monitor{n}}
}

// Conditions implements [lrmpve.Monitor].
func (m monitor) Conditions() ha.Conditions {
	n, now := m.node, m.node.Cluster.Loop.Now()
	conditions := ha.Conditions{
		Files:    n.fileConditions(),
		Links:    map[string]ha.Condition{ServiceBridge: n.Partial.Link.condition(now, 0)},
		Storages: map[string]ha.Condition{ServiceStorage: n.Partial.probe.condition(now, n.storageProbeTime())},
	}
	test := n.Partial.DiskTest.condition(now, n.storageProbeTime())
	if test.Fault == "" {
		return conditions
	}
	disk := ha.Disk{Storage: ServiceStorage, Fault: test.Fault, Since: test.Since}
	if n.Partial.Mount.condition(now, n.storageProbeTime()).Fault != "" {
		disk.Obstacle = errMountHangs.Error()
	}
	conditions.Disks = map[ha.SID]ha.Disk{}
	for sid := range n.Guests {
		conditions.Disks[sid] = disk
	}
	return conditions
}

// Changed implements [lrmpve.Monitor]. It is not needed, because the daemon is woken directly.
func (monitor) Changed() <-chan struct{} { return nil }
