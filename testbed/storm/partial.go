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

// condition returns what a monitor reports that needs some time to detect the fault.
func (o *outage) condition(now, detection time.Duration) ha.Condition {
	if now < o.began+detection || now >= o.ends {
		return ha.Condition{}
	}
	return ha.Condition{Fault: "it is down", Since: ha.Epoch(epoch.Add(o.began).Unix())}
}

func (n *node) loseLink(lasts time.Duration) {
	n.linkOutage.extend(n.c.loop.Now(), lasts)
	n.wakeLRMAfter(0, lasts)
}

func (n *node) loseStorage(lasts time.Duration) {
	n.storageOutage.extend(n.c.loop.Now(), lasts)
	n.disks.hang(lasts)
	n.wakeLRMAfter(n.storageProbeTime(), lasts)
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

// hasPartialFailures reports whether links or storages fail in a history. Only then do the LRMs publish conditions.
func (h *History) hasPartialFailures() bool {
	return slices.ContainsFunc(h.Events, func(e Event) bool { return e.Verb == "link-down" || e.Verb == "storage-lost" })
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
	return ha.Conditions{
		Links:    map[string]ha.Condition{serviceBridge: n.linkOutage.condition(now, 0)},
		Storages: map[string]ha.Condition{serviceStorage: n.storageOutage.condition(now, n.storageProbeTime())},
	}
}

// Changed implements [lrmpve.Monitor]. It is not needed, because the daemon is woken directly.
func (monitor) Changed() <-chan struct{} { return nil }
