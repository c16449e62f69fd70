package feasible

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
	"pveha/internal/inert"
)

// sdnFile holds the applied SDN configuration. The other SDN files may contain pending changes.
const sdnFile = "sdn/.running-config"

type runningSDN struct {
	Vnets struct {
		IDs map[string]struct{ Zone string }
	}
	Zones struct {
		IDs map[string]struct {
			Nodes map[string]json.RawMessage // nil: all
		}
	}
}

func (c *Cluster) readSDN() (sdn runningSDN, err error) {
	raw, err := c.read(sdnFile)
	if err == nil && len(bytes.TrimSpace(raw)) > 0 {
		err = json.Unmarshal(raw, &sdn)
	}
	if err != nil {
		return runningSDN{}, fmt.Errorf("%s is not understood: %w", sdnFile, err)
	}
	return sdn, nil
}

// netDevice is the setting of a guest's network device.
type netDevice struct {
	bridge, tag  string
	disconnected bool // by the administrator
}

func parseNetDevice(value string) netDevice {
	p := guestconf.Options(value)
	return netDevice{bridge: p["bridge"], tag: p["tag"], disconnected: guestconf.IsTrue(p["link_down"])}
}

func (d netDevice) isConnected() bool { return d.bridge != "" && !d.disconnected }

// network checks the bridge or vnet of a network device. A vnet is a bridge too, where it is set up.
func (k *check) network(_, value string) {
	device := parseNetDevice(value)
	name := device.bridge
	if name == "" {
		return
	}
	k.link(k.linkOfDevice(k.To, device), k.linkOfDevice(k.From, device))
	sdn, err := k.sdn()
	vnet, isVnet := sdn.Vnets.IDs[name]
	nodes, h := sdn.Zones.IDs[vnet.Zone].Nodes, k.host(k.To)
	switch {
	case isVnet && nodes != nil && nodes[k.To] == nil:
		k.refuse(zoneElsewhere, vnet.Zone, name)
	case h.bridges != nil && !slices.Contains(h.bridges, name):
		k.refuse(bridgeMissing, name)
	case err != nil:
		k.local(Network, "%v", err)
	case h.bridges != nil, isVnet && h.zones[vnet.Zone].Status == "available":
	default:
		if !k.atHome() {
			k.unreported(Network, "the LRM there does not tell whether it has bridge '%s'", name)
		}
	}
}

// link notes a link that is down there. That does not prevent a start, but the service would be unreachable. here is
// the same link on its present node.
func (k *check) link(there, here Dependency) {
	if there.State == Failed {
		k.noLink = true
		k.add(Reason{Verdict: Unknown, Subject: Network, Text: there.Fault, Risk: true, NoWorse: here.State == Failed})
	}
}

// linkOfDevice returns the link that a network device would have on a node.
func (c *Cluster) linkOfDevice(node string, device netDevice) Dependency {
	bridge := ""
	if device.isConnected() {
		bridge = device.bridge
	}
	d := c.linkOn(node, bridge)
	d.Tag = device.tag
	name := d.Name + "v" + d.Tag // pve-common, Network.pm activate_bridge_vlan
	if tagged := c.host(node).conditions.Links[name]; d.State != Failed && d.Name != "" && d.Tag != "" && tagged.Fault != "" {
		d.TagBridge = name
		return d.observed(tagged, "bridge '"+name+"' has no link")
	}
	return d
}

// linkOfGuest is linkOfDevice for a running guest, whose device may have been detached on its own node.
func (c *Cluster) linkOfGuest(q Question, key string, device netDevice) Dependency {
	d := c.linkOfDevice(q.To, device)
	if own := c.host(q.To).conditions.Links[ha.GuestLinkKey(q.SID.Name(), key)]; q.atHome() && own.Fault != "" {
		d.State = Failed
		d.Fault = inert.Line(fmt.Sprintf("the network device %s is detached from bridge '%s'", key, d.Name))
		d.Since = own.Since
		d.Detached = true
	}
	return d
}
