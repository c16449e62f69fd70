package pve

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// This file lists the network bridges of this node, which pmxcfs does not know.

// SysDir has an entry for each network interface.
const SysDir = "/sys/class/net"

// Max is the most bridges that a node lists, so that its status stays small.
const Max = 512

// ofGuests are the interfaces that Proxmox VE makes for a guest, and removes with it.
var ofGuests = regexp.MustCompile(`^(tap|veth|fwbr|fwln|fwpr)[0-9]+[iop][0-9]+p?$`)

// List returns the interfaces to which a guest may be connected, sorted. Proxmox VE takes any that
// is no Linux bridge for one of Open vSwitch, so only those that are known to be something else are
// left out. It returns nil if dir cannot be read, or there are more than [Max].
func List(dir string) []string {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	names := []string{}
	for _, e := range entries {
		if name := e.Name(); name != "lo" && !e.Type().IsRegular() && !ofGuests.MatchString(name) && mayBeBridge(filepath.Join(dir, name)) {
			names = append(names, name)
		}
		if len(names) > Max {
			return nil
		}
	}
	return names
}

func mayBeBridge(dir string) bool {
	if _, err := os.Lstat(filepath.Join(dir, "device")); err == nil {
		return false // hardware
	}
	event, _ := os.ReadFile(filepath.Join(dir, "uevent"))
	for line := range strings.Lines(string(event)) {
		if kind, named := strings.CutPrefix(strings.TrimSpace(line), "DEVTYPE="); named {
			return kind == "bridge" || kind == "openvswitch"
		}
	}
	return true
}
