package hacfg

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Corosync is the part of corosync.conf that matters for HA. The zero value has the defaults
// of corosync.
type Corosync struct {
	QDevice   bool                    // a quorum device votes as well
	Addresses map[string][]netip.Addr // ringN_addr by node; host names are left out

	totem map[string]int // the numbers of that block; times are in milliseconds
}

// ParseCorosync reads corosync.conf: blocks in braces, with lines "key: value". It skips
// what it does not need.
func ParseCorosync(raw []byte) Corosync {
	const nodeBlock = "/nodelist/node"
	c := Corosync{Addresses: map[string][]netip.Addr{}, totem: map[string]int{}}
	var path, node string
	var addresses []netip.Addr // of this node, whose name may come last
	for line := range strings.Lines(string(raw)) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		key, value, _ := strings.Cut(line, ":")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch block, opens := strings.CutSuffix(line, "{"); {
		case opens:
			path += "/" + strings.TrimSpace(block)
			c.QDevice = c.QDevice || path == "/quorum/device"
		case line == "}":
			if path == nodeBlock {
				c.Addresses[node] = addresses
				node, addresses = "", nil
			}
			path = path[:max(strings.LastIndex(path, "/"), 0)]
		case path == "/totem":
			if number, err := strconv.Atoi(value); err == nil {
				c.totem[key] = number
			}
		case path == nodeBlock && key == "name":
			node = value
		case path == nodeBlock && strings.HasPrefix(key, "ring") && strings.HasSuffix(key, "_addr"):
			if address, err := netip.ParseAddr(value); err == nil {
				addresses = append(addresses, address.Unmap())
			}
		}
	}
	return c
}

// Detection returns how long a cluster of so many nodes takes to drop one that has failed:
// the token timeout plus the consensus timeout, as corosync.conf(5) defines them. Writes
// hang on all nodes meanwhile. With three nodes and the defaults it is 8 seconds.
func (c Corosync) Detection(nodes int) time.Duration {
	setting := func(key string, def int) int {
		if value, ok := c.totem[key]; ok {
			return value
		}
		return def
	}
	token := setting("token", 3000) + max(nodes-2, 0)*setting("token_coefficient", 650)
	return time.Duration(token+setting("consensus", token*12/10)) * time.Millisecond
}
