package pve

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// This file lists the network bridges of this node, which pmxcfs does not know.

// SysClassNet has an entry for each network interface.
const SysClassNet = "/sys/class/net"

// MaxBridges limits the number of bridges that a node lists, so that its status stays small.
const MaxBridges = 512

// guestInterfaces are the interfaces that Proxmox VE makes for a guest, and removes with it.
var guestInterfaces = regexp.MustCompile(`^(tap|veth|fwbr|fwln|fwpr)[0-9]+[iop][0-9]+p?$`)

// Bridges implements [lrm.HealthProber].
func (l *LRM) Bridges() []string {
	if l.bridges == nil {
		return nil
	}
	return l.bridges()
}

// ListBridges returns the sorted interfaces to which a guest may be connected. Proxmox VE treats every interface
// that is not a Linux bridge as an Open vSwitch bridge, so only interfaces that are known to be something else are
// left out. It returns nil if dir cannot be read or has more than [MaxBridges].
func ListBridges(dir string) []string {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	names := []string{}
	for _, e := range entries {
		if name := e.Name(); name != "lo" && !e.Type().IsRegular() && !guestInterfaces.MatchString(name) && mayBeBridge(filepath.Join(dir, name)) {
			names = append(names, name)
		}
		if len(names) > MaxBridges {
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
