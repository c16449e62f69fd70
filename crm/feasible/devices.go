package feasible

import (
	"slices"
	"strings"
)

// pci checks a PCI device of a VM.
func (k *check) pci(key, value string) {
	p := parts(value, "host")
	if p["mapping"] == "" {
		k.raw(key, p["host"])
		return
	}
	if m := k.mapped("pci", p["mapping"]); !m.flag("live-migration-capable") {
		k.notLive(key)
	}
}

// usb checks a USB device of a VM.
func (k *check) usb(key, value string) {
	switch p := parts(value, "host"); {
	case p["mapping"] != "":
		k.mapped("usb", p["mapping"])
		k.notLive(key)
	case !strings.EqualFold(p["host"], "spice"):
		k.raw(key, p["host"])
	}
}

// directory checks a folder that is passed to a VM.
func (k *check) directory(key, value string) {
	k.mapped("directory", parts(value, "dirid")["dirid"])
	k.notLive(key)
}

// port checks a serial or parallel port of a VM.
func (k *check) port(key, value string) {
	if value != "socket" {
		k.raw(key, value)
	}
}

// deviceNode checks a device of a container.
func (k *check) deviceNode(key, value string) { k.raw(key, parts(value, "path")["path"]) }

// raw checks a device that is named by its address. On another node that may be another device.
func (k *check) raw(key, address string) {
	k.local(Device, "%s (%s) is a device of its own node, without a mapping", key, address)
	k.notLive(key)
}

func (k *check) notLive(key string) {
	if k.Way == Migration && k.moves() {
		k.say(No, Device, "it cannot migrate while it runs, because of %s", key)
	}
}

// mapped checks that the node has an entry in a mapping. Whether the device is free is known only there.
func (k *check) mapped(kind, name string) section {
	file := k.file("mapping/" + kind + ".cfg")
	m, exists := file.byID[name]
	switch {
	case file.doubt != nil:
		k.say(Unknown, Device, "%v", file.doubt)
	case !exists:
		k.say(No, Device, "the %s mapping '%s' does not exist", kind, name)
	case !slices.ContainsFunc(m.values["map"], func(entry string) bool { return parts(entry)["node"] == k.To }):
		k.say(No, Device, "the %s mapping '%s' has no entry there", kind, name)
	}
	return m
}
