package feasible

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// pci checks a PCI device of a VM.
func (k *check) pci(key, value string) {
	p := guestconf.Options(value, "host")
	if p["mapping"] != "" {
		k.mapped(key, "pci", p["mapping"])
		return
	}
	k.raw(key, p["host"])
	if k.live() {
		k.refuse(pciLive, key)
	}
}

// usb checks a USB device of a VM.
func (k *check) usb(key, value string) {
	switch p := guestconf.Options(value, "host"); {
	case p["mapping"] != "":
		k.mapped(key, "usb", p["mapping"])
	case !strings.EqualFold(p["host"], "spice"):
		k.raw(key, p["host"])
	}
}

// directory checks a directory that is passed to a VM.
func (k *check) directory(key, value string) {
	k.mapped(key, "directory", guestconf.Options(value, "dirid")["dirid"])
}

// port checks a serial or parallel port of a VM.
func (k *check) port(key, value string) {
	if value != "socket" {
		k.raw(key, value)
	}
}

// deviceNode checks a device of a container.
func (k *check) deviceNode(key, value string) {
	path := guestconf.Options(value, "path")["path"]
	if isReported := k.nodeFile(key, path); !servesAnyGuest(path, isReported) {
		k.raw(key, path)
	}
}

// raw checks a device that is passed through by its host address. On another node, the same address
// may belong to a different device. qemu-server permits the migration because HA passes "force".
// This also applies to a running VM: prepare in QemuMigrate.pm tests $self->{running}, which is
// only set afterwards.
func (k *check) raw(key, address string) {
	if k.lacksFile(key, address) {
		return
	}
	k.local(Device, "%s (%s) is a device of its own node, without a mapping", key, address)
}

func mappingFile(kind string) string { return "mapping/" + kind + ".cfg" }

// entries returns the paths that a mapping has on a node, one for each device.
func (s *section) entries(node string) (paths []string) {
	for _, entry := range s.All("map") {
		if p := guestconf.Options(entry); p["node"] == node {
			paths = append(paths, p["path"])
		}
	}
	return paths
}

// mapped checks that the node has an entry in a mapping.
func (k *check) mapped(key, kind, name string) {
	f := k.file(mappingFile(kind))
	switch m := f.byID[name]; {
	case !k.known(Device, f, m, name):
	case m == nil:
		k.refuse(mappingMissing, kind, name)
	case m.entries(k.To) == nil:
		k.refuse(mappingElsewhere, kind, name)
	case k.live() && (kind != "pci" || !m.Flag("live-migration-capable")):
		k.refuse(mappedLive, key)
	}
}

// Free answers whether the target node has enough unused devices for a VM's PCI mappings. running
// yields the VMs that run on the target, each with the node that has its configuration, and is
// iterated only if the VM has mapped PCI devices. The master does not call Free, because it would
// have to read every guest's configuration.
func (c *Cluster) Free(q Question, running iter.Seq2[ha.SID, string]) Answer {
	k := c.check(q)
	wanted := map[string]int{}
	for _, p := range pciDevices(k.values) {
		if m := c.file(mappingFile("pci")).byID[p["mapping"]]; m != nil && m.Odd == 0 && !m.Flag("mdev") && p["mdev"] == "" {
			wanted[m.ID]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		paths := c.file(mappingFile("pci")).byID[name].entries(q.To)
		var holders []ha.SID
		for sid, node := range running {
			for _, p := range pciDevices(c.config(sid, node).current) {
				if sid != q.SID && p["mdev"] == "" && (p["mapping"] == name || slices.ContainsFunc(paths, sameDevice(p["host"]))) {
					holders = append(holders, sid)
				}
			}
		}
		if holders != nil && len(holders)+wanted[name] > len(paths) {
			slices.Sort(holders)
			k.refuse(pciTaken, name, ha.Some(slices.Compact(holders), 3))
		}
	}
	return k.answer()
}

func pciDevices(values map[string]string) (devices []map[string]string) {
	for key, value := range values {
		if guestconf.Name(key) == "hostpci" {
			devices = append(devices, guestconf.Options(value, "host"))
		}
	}
	return devices
}

// sameDevice returns a function that compares PCI addresses. The domain is optional, and an address
// without a function number matches all functions of the device.
func sameDevice(address string) func(path string) bool {
	short := func(text string) string { return strings.TrimPrefix(text, "0000:") + "." }
	return func(path string) bool {
		return address != "" && path != "" && (strings.HasPrefix(short(path), short(address)) || strings.HasPrefix(short(address), short(path)))
	}
}
