package feasible

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/guest"
	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// config is the configuration of a guest.
type config struct {
	guestType string
	file      string
	current   map[string]string // what it runs with
	next      map[string]string // with the pending changes, which a start applies
	lines     []setting         // of all sections that describe the guest
	flawed    []flawedLine      // outside snapshots; the other fields lack those that Proxmox VE rejects
	err       error
	used      []usedDevice // see [config.usedDevices]
}

// setting is one line of a guest's configuration.
type setting struct {
	key, value string
	line       int
	snapshot   string // "" in the main section and among the pending changes
}

// name returns the key without its number.
func (s setting) name() string { return guestconf.Name(s.key) }

var errNoFile = errors.New("there is none")

func (c *Cluster) config(sid ha.SID, node string) *config {
	if g := c.configs[sid]; g != nil {
		return g
	}
	name, err := guest.ConfigName(sid, node)
	var raw []byte
	if err == nil {
		raw, err = c.read(name)
	}
	if err == nil && raw == nil {
		err = errNoFile
	}
	g := parseConfig(sid.Type(), string(raw))
	g.file, g.err, c.configs[sid] = name, err, g
	return g
}

func parseConfig(guestType, text string) *config {
	g := &config{guestType: guestType, current: map[string]string{}}
	g.next = g.current
	hasPending := false
	for l := range guestconf.Lines(text) {
		if l.Section.IsPending() && !hasPending {
			g.next, hasPending = maps.Clone(g.current), true
		}
		if !l.Section.IsSpecial() {
			g.add(l)
		}
	}
	return g
}

func (g *config) add(l guestconf.Line) {
	s := setting{l.Key, l.Value, l.Number, l.Section.Snapshot()}
	flaw := l.Review(g.guestType)
	if flaw.Cause != "" && s.snapshot == "" {
		g.flawed = append(g.flawed, flawedLine{l, flaw})
	}
	switch {
	case flaw.Rejected():
		// Unlike qemu-server, pve-container lets a line with an invalid value replace an earlier one.
		if g.guestType == "ct" && l.Section == "" && l.Counts() {
			delete(g.next, s.key)
		}
	case s.snapshot != "", guestconf.IsLXC(s.key):
		g.lines = append(g.lines, s)
	case s.key == "delete":
		for _, name := range cfgparse.SplitList(s.value) {
			delete(g.next, strings.TrimPrefix(name, "!"))
		}
	default:
		g.lines = append(g.lines, s)
		g.next[s.key] = s.value
	}
}

// need checks what one setting needs of a node.
type need func(k *check, key, value string)

// needs maps a guest type and a setting name (without its number) to the check for that setting.
var needs = map[string]map[string]need{
	"vm": {
		"hookscript": (*check).hookScript, "cicustom": (*check).snippets, "net": (*check).network,
		"hostpci": (*check).pci, "usb": (*check).usb, "virtiofs": (*check).directory, "serial": (*check).port, "parallel": (*check).port,
	},
	"ct": {"hookscript": (*check).hookScript, "net": (*check).network, "dev": (*check).deviceNode},
}

// opaque lists the settings for which the cluster files do not show whether a node supports them.
var opaque = strings.Fields("affinity amd-sev args hugepages intel-tdx ivshmem")

// portable are the settings that need nothing of a node, or that [check.processor] looks at.
var portable = map[string][]string{
	"vm": strings.Fields(`acpi agent allow-ksm arch audio autostart balloon bios boot bootdisk cipassword citype ciupgrade ciuser
		cores cpu cpulimit cpuunits description freeze hotplug ipconfig keephugepages keyboard kvm localtime lock machine memory meta
		migrate_downtime migrate_speed name nameserver numa onboot ostype parent protection reboot rng running-nets-host-mtu runningcpu
		runningmachine scsihw searchdomain shares smbios smp snaptime sockets spice_enhancements sshkeys startdate startup tablet tags
		tdf template vcpus vga vmgenid vmstatestorage watchdog`),
	"ct": strings.Fields(`arch cmode console cores cpulimit cpuunits debug description entrypoint env features hostname lock memory meta
		nameserver onboot ostype parent protection searchdomain snaptime startup swap tags template timezone tty unprivileged`),
}

// settings checks every setting with which the guest would run.
func (k *check) settings() {
	for _, l := range k.guest.flawed {
		k.flawedLine(l)
	}
	for _, s := range k.guest.lines {
		if s.snapshot == "" && guestconf.IsLXC(s.key) {
			k.lxcSetting(s.key, s.value)
		}
	}
	kind := k.SID.Type()
	for _, key := range slices.Sorted(maps.Keys(k.values)) {
		switch name, value := guestconf.Name(key), k.values[key]; {
		case guestconf.IsVolume(kind, name):
			k.attached(volumeOf(setting{key: key, value: value}))
		case needs[kind][name] != nil:
			needs[kind][name](k, key, value)
		case !slices.Contains(portable[kind], name), strings.Contains(value, "hostnodes="):
			k.local(Setting, "its setting '%s' may need something of the node", key)
		}
	}
}

// isKnown reports whether the name of a setting is one of Proxmox VE 9.3.
func isKnown(kind, name string) bool {
	return hasNeeds(kind, name) || slices.Contains(portable[kind], name) || slices.Contains(opaque, name) || guestconf.IsLXC(name)
}

// hasNeeds reports whether the name of a setting is that of a disk, a device or a file.
func hasNeeds(kind, name string) bool {
	return needs[kind][name] != nil || guestconf.IsVolume(kind, name)
}
