package proxmox

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"slices"

	"pveha/hactl/drain/record"
)

// netInterface is an element of the output of "ip -json -details address show".
type netInterface struct {
	Name   string   `json:"ifname"`
	Flags  []string `json:"flags"`
	Master string   `json:"master"`
	Parent string   `json:"link"`
	Info   struct {
		Kind string `json:"info_kind"`
	} `json:"linkinfo"`
	Addresses []netAddress `json:"addr_info"`
}

type netAddress struct {
	Local   netip.Addr `json:"local"`
	Bits    int        `json:"prefixlen"`
	Scope   string     `json:"scope"`
	Dynamic bool       `json:"dynamic"`
}

var (
	// guestPort matches the ports of guests and their firewall bridges.
	guestPort = regexp.MustCompile(`^(tap\d+i\d+|veth.*|fw(br|pr|ln)\d+[ipo]\d+)$`)
	// tagSuffix ends the name of the bridge that Proxmox VE creates for a VLAN tag, and also that of a virtual function.
	tagSuffix = regexp.MustCompile(`^(.+)v\d+$`)
)

// ovsDatapath is the master of all ports of Open vSwitch. It is never up itself.
const ovsDatapath = "ovs-system"

type netInterfaces []netInterface

// networkParts returns the bridges, the uplinks and the subnets of a node, or no kind of part if the list cannot be read.
// They do not depend on the names of the cards, so a repair after a renaming restores them.
func networkParts(list string) record.Parts {
	var all netInterfaces
	if json.Unmarshal([]byte(list), &all) != nil {
		return record.Parts{}
	}
	all = slices.DeleteFunc(slices.Clone(all), all.comesWithGuests)
	parts := record.Parts{record.Bridge: {}, record.Link: {}, record.Network: {}}
	for _, i := range all {
		if i.Info.Kind == "bridge" && i.isUp() {
			parts[record.Bridge][i.Name] = 1
		}
		uplinks := all.uplinks(i)
		if uplinks == 0 {
			continue
		}
		if i.hasPorts() {
			parts[record.Link][i.Name] = uplinks
		}
		for _, subnet := range i.subnets() {
			parts[record.Network][subnet.String()] = 1
		}
	}
	return parts
}

// comesWithGuests reports whether an interface is absent after a boot until a guest needs it. The bridge of a VLAN tag
// belongs to the node if it has an address.
func (all netInterfaces) comesWithGuests(i netInterface) bool {
	match := tagSuffix.FindStringSubmatch(i.Name)
	if match == nil || i.Info.Kind != "bridge" {
		return guestPort.MatchString(i.Name)
	}
	hasUntaggedBridge := slices.ContainsFunc(all, func(other netInterface) bool { return other.Name == match[1] })
	return hasUntaggedBridge && len(i.subnets()) == 0
}

// subnets returns those in which the interface should have an address after every boot.
func (i netInterface) subnets() (subnets []netip.Prefix) {
	for _, a := range i.Addresses {
		subnet, err := a.Local.Prefix(a.Bits)
		mayChange := subnet.IsSingleIP() || a.Dynamic && a.Local.Is6() // a floating address, or a delegated prefix
		if err == nil && a.Scope == "global" && !mayChange {
			subnets = append(subnets, subnet)
		}
	}
	return subnets
}

func (i netInterface) isUp() bool { return slices.Contains(i.Flags, "UP") || i.Name == ovsDatapath }

func (i netInterface) hasPorts() bool {
	return i.Info.Kind == "bridge" || i.Info.Kind == "bond" || i.Name == ovsDatapath
}

// uplinks counts the devices with a carrier through which an interface leaves the node. The kernel allows no cycle.
func (all netInterfaces) uplinks(i netInterface) (count int) {
	isVLAN := i.Info.Kind == "vlan" && i.Parent != ""
	switch {
	case !i.isUp():
		return 0
	case !i.hasPorts() && !isVLAN && slices.Contains(i.Flags, "LOWER_UP"):
		return 1
	}
	for _, lower := range all {
		if i.hasPorts() && lower.Master == i.Name || isVLAN && lower.Name == i.Parent {
			count += all.uplinks(lower)
		}
	}
	return count
}
