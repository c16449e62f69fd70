package feasible

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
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

// network checks the bridge or vnet of a network device. A vnet is a bridge too, where it is set up.
func (k *check) network(_, value string) {
	name := parts(value)["bridge"]
	if name == "" {
		return
	}
	k.link(k.linkOn(k.To, connectedBridge(value)))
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
		k.local(Network, "the LRM there does not tell whether it has bridge '%s'", name)
	}
}

// link notes a link that is down. That does not prevent a start, but the service would be unreachable.
func (k *check) link(d Dependency) {
	if d.State == Failed {
		k.noLink = true
		k.risk(Network, "%s", d.Fault)
	}
}
