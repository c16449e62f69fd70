package feasible

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
	"pveha/internal/inert"
)

// State is what is known of a link or a storage on one node.
type State int

// The states.
const (
	Unchecked State = iota
	Working
	// Unreported means that pvestatd no longer reports the storage. That is enough for an alarm. It is not enough
	// to move a guest, because pvestatd also omits a storage that is slow or that only fails its connection test.
	Unreported
	// Failed means that the LRM of the node has observed the fault itself.
	Failed
)

// Dependency is a network link or a storage that a service needs while it runs.
type Dependency struct {
	Subject Subject // [Network] or [Storage]
	Name    string  // of the bridge or the storage; "" for a unit or an address
	State   State
	Fault   string   // a clause that names neither the service nor the node; "" unless Unreported or Failed
	Since   ha.Epoch // when the fault began; 0 if that is not known
	// Unconfirmed means that a storage has failed, but that no request of the service itself is known to hang or fail.
	// That is enough for an alarm, and not for stopping the service.
	Unconfirmed bool
	Full        bool // the storage has practically no free space
	Local       bool // the storage is not known to be shared, so other nodes do not have its data

	Tag string // the VLAN tag of the network device
	// TagBridge is set if the fault is not that of the bridge, but of the one that Proxmox VE has created for the tag.
	TagBridge string
	// Detached means that the guest's own network device is not connected to the bridge.
	Detached bool
}

// Same reports whether two dependencies are the same link or storage, possibly on different nodes.
func (d Dependency) Same(other Dependency) bool {
	return d.Subject == other.Subject && d.Name == other.Name && d.Tag == other.Tag
}

// Restores reports whether a move would make a service work again. failed is what it lacks now, and there has its
// dependencies on the target. Each failed one must be known to work there, and no other may have a fault.
func Restores(failed, there []Dependency) bool {
	for _, d := range failed {
		i := slices.IndexFunc(there, d.Same)
		if d.Local || i < 0 || there[i].State != Working {
			return false
		}
	}
	return !slices.ContainsFunc(there, func(d Dependency) bool { return d.Fault != "" })
}

// StorageReportAge is the maximum age, in seconds, of a report of pvestatd that shows a storage to be working.
const StorageReportAge = 30

// Dependencies returns the state that a running service's links and storages have on the node q.To. CD images, unused
// disks and disconnected network devices are left out, because the service works without them.
func (c *Cluster) Dependencies(q Question) []Dependency {
	if q.SID.Guestless() {
		return c.guestlessDependencies(q)
	}
	var all []Dependency
	add := func(d Dependency) {
		repeats := func(other Dependency) bool { return other.Fault == d.Fault && (d.Fault != "" || other.Same(d)) }
		if !slices.ContainsFunc(all, repeats) {
			all = append(all, d)
		}
	}
	for _, device := range c.config(q.SID, q.From).usedDevices(q.SID.Type()) {
		if device.net.isConnected() {
			add(c.linkOfGuest(q, device.key, device.net))
		} else {
			add(c.storageOfGuest(q.SID, q.To, device.storage))
		}
	}
	return all
}

// usedDevice is a connected network device of a running guest, or else one of its disks.
type usedDevice struct {
	key     string
	net     netDevice
	storage string
}

// usedDevices returns them sorted by key. They are parsed once, because a report asks about each guest on every node.
func (g *config) usedDevices(guestType string) []usedDevice {
	if g.used != nil {
		return g.used
	}
	g.used = []usedDevice{}
	for key, value := range g.current {
		switch name := guestconf.Name(key); {
		case name == "net":
			if net := parseNetDevice(value); net.isConnected() {
				g.used = append(g.used, usedDevice{key: key, net: net})
			}
		case name != "unused" && guestconf.IsVolume(guestType, name):
			if v := volumeOf(setting{key: key, value: value}); v.isDisk() {
				g.used = append(g.used, usedDevice{key: key, storage: v.Storage})
			}
		}
	}
	slices.SortFunc(g.used, func(a, b usedDevice) int { return strings.Compare(a.key, b.key) })
	return g.used
}

func (c *Cluster) guestlessDependencies(q Question) (all []Dependency) {
	conditions := c.host(q.To).conditions
	if link, known := conditions.Links[string(q.SID)]; known {
		all = append(all, Dependency{Subject: Network}.observed(link, "its network link is down"))
	}
	if storage, known := conditions.Storages[string(q.SID)]; known {
		all = append(all, Dependency{Subject: Storage}.observed(storage, "its storage has failed"))
	}
	return all
}

// observed returns the dependency in the condition that an LRM has published. summary introduces a fault.
func (d Dependency) observed(condition ha.Condition, summary string) Dependency {
	d.State = Working
	if condition.Fault != "" {
		d.State = Failed
		d.Fault = inert.Line(fmt.Sprintf("%s (%.200s)", summary, condition.Fault))
		d.Since = condition.Since
	}
	return d
}

func (c *Cluster) linkOn(node, bridge string) Dependency {
	d := Dependency{Subject: Network, Name: bridge}
	if link, known := c.host(node).conditions.Links[bridge]; known {
		return d.observed(link, "bridge '"+bridge+"' has no link")
	}
	return d
}

// storageOfGuest is storageOn, corrected by what the node knows of the guest's own disks.
func (c *Cluster) storageOfGuest(sid ha.SID, node, id string) Dependency {
	d := c.storageOn(node, id)
	switch disk := c.host(node).conditions.Disks[sid]; {
	case d.State != Failed:
	case disk.Storage != id:
		d.Unconfirmed = true
	case disk.Fault == "": // it completes requests
		d.State, d.Fault, d.Since = Unchecked, "", 0
	default:
		d = d.observed(ha.Condition{Fault: disk.Fault, Since: disk.Since}, "storage '"+id+"' has failed")
	}
	return d
}

func (c *Cluster) storageOn(node, id string) Dependency {
	s := c.storage(id)
	d := Dependency{Subject: Storage, Name: id, Local: s == nil || s.shared() != Yes}
	h := c.host(node)
	row, sent := c.row(storageRow, node+"/"+id)
	d.Full = s != nil && c.isRecent(sent) && s.isFull(row)
	if storage, known := h.conditions.Storages[id]; known {
		return d.observed(storage, "storage '"+id+"' has failed")
	}
	switch age := c.src.Now().Sub(sent); {
	case s != nil && s.Kind == "iscsidirect": // pvestatd reports it even if the portal is unreachable
	case max(age, -age) <= StorageReportAge:
		d.State = Working
	case s != nil && s.EnabledOn(node) && h.omits(sent): // pvestatd does not look at any other storage
		d.State = Unreported
		d.Fault = "storage '" + id + "' is not active"
		d.Since = sent
	}
	return d
}

// The columns of a storage's line in the usage data, in bytes.
const (
	storageSize = 1
	storageUsed = 2
)

// preallocated are the storage types whose volumes cannot run out of space, and which are often fully allocated.
var preallocated = []string{"iscsi", "iscsidirect", "lvm"}

// isFull reports whether less than one percent and less than 10 GiB of a storage are free.
func (s *section) isFull(row []string) bool {
	size := column(row, storageSize)
	free := size - min(column(row, storageUsed), size)
	return free < min(size/100, 10<<30) && !slices.Contains(preallocated, s.Kind)
}
