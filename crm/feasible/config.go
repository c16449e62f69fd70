package feasible

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// config is the configuration of a guest.
type config struct {
	file    string
	current map[string]string // what it runs with
	next    map[string]string // with the pending changes, which a start applies
	lines   []setting         // of all sections that describe the guest
	odd     []int             // the numbers of unparsable lines outside snapshots
	err     error
	used    []usedDevice // see [config.usedDevices]
}

// setting is one line of a guest's configuration.
type setting struct {
	key, value string
	line       int
	snapshot   string // "" in the main section and among the pending changes
}

// name returns the key without its number.
func (s setting) name() string { return nameOf(s.key) }

func nameOf(key string) string { return strings.TrimRight(key, "0123456789") }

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
	g := parseConfig(string(raw))
	g.file, g.err, c.configs[sid] = name, err, g
	return g
}

func parseConfig(text string) *config {
	g := &config{current: map[string]string{}}
	g.next = g.current
	snapshot, pending := "", false
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		key, value, isSetting := strings.Cut(line, ":")
		if strings.HasPrefix(line, "lxc.") { // also written with "="
			key, value, isSetting = "lxc.*", line, true
		}
		value = strings.TrimSpace(value)
		switch {
		case strings.EqualFold(line, "[pending]"), strings.EqualFold(line, "[pve:pending]"):
			snapshot = ""
			if !pending {
				g.next, pending = maps.Clone(g.current), true
			}
		case strings.HasPrefix(line, "["):
			snapshot = cmp.Or(strings.Trim(line, "[]"), line)
		case line == "", strings.HasPrefix(line, "#"), strings.HasPrefix(strings.ToLower(snapshot), "special:"):
		case !isSetting || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > 'z' }):
			if snapshot == "" {
				g.odd = append(g.odd, i+1)
			}
		case key == "delete" && snapshot == "":
			for _, name := range cfgparse.SplitList(value) {
				delete(g.next, strings.TrimPrefix(name, "!"))
			}
		default:
			g.lines = append(g.lines, setting{key, value, i + 1, snapshot})
			if snapshot == "" {
				g.next[key] = value
			}
		}
	}
	return g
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

// volumeKeys are the settings that name a volume.
var volumeKeys = map[string][]string{
	"vm": strings.Fields("cdrom efidisk ide sata scsi tpmstate unused virtio vmstate"),
	"ct": strings.Fields("mp rootfs unused"),
}

// opaque lists the settings for which the cluster files do not show whether a node supports them.
var opaque = strings.Fields("affinity amd-sev args hugepages intel-tdx ivshmem lxc.*")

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
	if odd := k.guest.odd; odd != nil {
		k.addUnknown(Setting, "line %d of its configuration is not understood", odd[0])
	}
	kind := k.SID.Type()
	for _, key := range slices.Sorted(maps.Keys(k.values)) {
		switch name, value := nameOf(key), k.values[key]; {
		case slices.Contains(volumeKeys[kind], name):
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
	return needs[kind][name] != nil || slices.Contains(volumeKeys[kind], name) || slices.Contains(portable[kind], name) || slices.Contains(opaque, name)
}
