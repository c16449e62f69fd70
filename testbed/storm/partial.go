package storm

import (
	"slices"
	"time"

	"pveha/internal/ha"
	lrmpve "pveha/lrm/pve"
)

// Partial failures leave a node in the cluster, but take away the link or the storage of its guests.

// The bridge and the storage that the guests use in such histories.
const (
	serviceBridge  = "vmbr1"
	serviceStorage = "nas"
)

// storageProbeTime is how long a storage has to hang before the LRM reports it. It depends on the node, because the
// real probes do not run in step either.
func (n *node) storageProbeTime() time.Duration {
	return time.Duration(30+7*slices.Index(n.c.nodes, n)%20) * time.Second
}

// partialFaults has the partial failures of a node, and what its probes report.
type partialFaults struct {
	link outage // of the guests' bridge
	// ssh is the outage of the node's own address, which is on that bridge in a default installation. Every migration
	// from or to the node fails meanwhile, even with a separate migration network (pve-cluster, SSHInfo.pm).
	ssh     outage
	storage outage // requests to it hang
	// mount means that they hang in the kernel, as with hard NFS. A kill does not withdraw them then. Otherwise they
	// hang in QEMU's own client, as with RBD.
	mount outage
	// probe and diskTest are the periods in which the monitor finds a fault, whether or not there is one.
	probe, diskTest outage
}

// outage is the latest period in which a link or storage of a node did not work. It outlasts a reboot.
type outage struct {
	began, ends time.Duration
}

// extend starts or prolongs an outage.
func (o *outage) extend(now, lasts time.Duration) {
	if now >= o.ends {
		o.began = now
	}
	o.ends = max(o.ends, now+lasts)
}

func (o *outage) lasts(now time.Duration) bool { return now < o.ends }

// condition returns what a monitor reports that needs some time to detect the fault.
func (o *outage) condition(now, detection time.Duration) ha.Condition {
	if now < o.began+detection || now >= o.ends {
		return ha.Condition{}
	}
	return ha.Condition{Fault: "it is down", Since: ha.Epoch(epoch.Add(o.began).Unix())}
}

func (n *node) loseStorage(lasts time.Duration) {
	n.disks.hang(lasts)
	n.beginStorageFault(lasts, &n.partial.storage, &n.partial.probe, &n.partial.diskTest)
}

func (n *node) loseMount(lasts time.Duration) {
	n.partial.mount.extend(n.c.loop.Now(), lasts)
	n.loseStorage(lasts)
}

func (n *node) beginStorageFault(lasts time.Duration, outages ...*outage) {
	for _, o := range outages {
		o.extend(n.c.loop.Now(), lasts)
	}
	n.wakeLRMAfter(n.storageProbeTime(), lasts)
}

// reachesBySSH reports whether the links of two nodes let one connect to the other.
func (n *node) reachesBySSH(other *node) bool {
	now := n.c.loop.Now()
	return !n.partial.ssh.lasts(now) && !other.partial.ssh.lasts(now)
}

func (n *node) wakeLRMAfter(delays ...time.Duration) {
	for _, delay := range delays {
		n.c.loop.After(delay, func() {
			if n.lrm != nil {
				n.lrm.wake()
			}
		})
	}
}

// monitor simulates the monitors of an LRM.
type monitor struct{ node *node }

func (n *node) monitors() []lrmpve.Monitor {
	if !n.c.history.hasPartialFailures() {
		return nil
	}
	return []lrmpve.Monitor{monitor{n}}
}

// Conditions implements [lrmpve.Monitor].
func (m monitor) Conditions() ha.Conditions {
	n, now := m.node, m.node.c.loop.Now()
	conditions := ha.Conditions{
		Links:    map[string]ha.Condition{serviceBridge: n.partial.link.condition(now, 0)},
		Storages: map[string]ha.Condition{serviceStorage: n.partial.probe.condition(now, n.storageProbeTime())},
	}
	test := n.partial.diskTest.condition(now, n.storageProbeTime())
	if test.Fault == "" {
		return conditions
	}
	disk := ha.Disk{Storage: serviceStorage, Fault: test.Fault, Since: test.Since}
	if n.partial.mount.condition(now, n.storageProbeTime()).Fault != "" {
		disk.Obstacle = errMountHangs.Error()
	}
	conditions.Disks = map[ha.SID]ha.Disk{}
	for sid := range n.guests {
		conditions.Disks[sid] = disk
	}
	return conditions
}

// Changed implements [lrmpve.Monitor]. It is not needed, because the daemon is woken directly.
func (monitor) Changed() <-chan struct{} { return nil }
