package feasible

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// config is the configuration of a guest as its next start sees it: with the pending changes, and
// without snapshots.
type config struct {
	values map[string]string
	keys   []string // sorted
	odd    int      // the first line that is no setting; 0: none
	err    error
}

var errNoFile = errors.New("there is none")

func (c *Cluster) config(sid ha.SID, node string) *config {
	if g := c.configs[sid]; g != nil {
		return g
	}
	name, err := guest.ConfigName(sid, node)
	var raw []byte
	if err == nil {
		raw, err = c.src.Read(name)
	}
	if err == nil && raw == nil {
		err = errNoFile
	}
	g := parseConfig(string(raw))
	g.err, c.configs[sid] = err, g
	return g
}

func parseConfig(text string) *config {
	g := &config{values: map[string]string{}}
	counts := true
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		key, value, isSetting := strings.Cut(line, ":")
		switch {
		case strings.HasPrefix(line, "["):
			counts = strings.EqualFold(line, "[pending]") || strings.EqualFold(line, "[pve:pending]")
		case !counts, line == "", strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "lxc."): // also written with "="
			g.values["lxc.*"] = line
		case !isSetting || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > 'z' }):
			if g.odd == 0 {
				g.odd = i + 1
			}
		case key == "delete":
			for _, name := range cfgparse.SplitList(value) {
				delete(g.values, strings.TrimPrefix(name, "!"))
			}
		default:
			g.values[key] = strings.TrimSpace(value)
		}
	}
	g.keys = slices.Sorted(maps.Keys(g.values))
	return g
}

// need checks what one setting needs of a node.
type need func(k *check, key, value string)

// needs are by the type of the guest, and by the name of the setting without its number.
var needs = map[string]map[string]need{
	"vm": {
		"ide": (*check).drive, "sata": (*check).drive, "scsi": (*check).drive, "virtio": (*check).drive, "cdrom": (*check).drive,
		"efidisk": (*check).drive, "tpmstate": (*check).drive, "vmstate": (*check).drive, "unused": (*check).unused,
		"hookscript": (*check).snippet, "cicustom": (*check).snippet, "net": (*check).network,
		"hostpci": (*check).pci, "usb": (*check).usb, "virtiofs": (*check).directory, "serial": (*check).port, "parallel": (*check).port,
	},
	"ct": {
		"rootfs": (*check).mount, "mp": (*check).mount, "unused": (*check).unused, "hookscript": (*check).snippet,
		"net": (*check).network, "dev": (*check).deviceNode,
	},
}

// portable are the settings that need nothing of a node, or that [check.processor] looks at.
var portable = map[string][]string{
	"vm": strings.Fields(`acpi agent allow-ksm arch audio autostart balloon bios boot bootdisk cipassword citype ciupgrade ciuser
		cores cpu cpulimit cpuunits description freeze hotplug ipconfig keephugepages keyboard kvm localtime lock machine memory meta
		migrate_downtime migrate_speed name nameserver numa onboot ostype parent protection reboot rng running-nets-host-mtu runningcpu
		runningmachine scsihw searchdomain shares smbios smp snaptime sockets spice_enhancements sshkeys startdate startup tablet tags
		tdf template vcpus vga vmgenid vmstatestorage watchdog`),
	"ct": strings.Fields(`arch cmode console cores cpulimit cpuunits debug description entrypoint env features hostname lock memory
		nameserver onboot ostype parent protection searchdomain snaptime startup swap tags template timezone tty unprivileged`),
}

// settings checks every line of the guest's configuration.
func (k *check) settings() {
	if k.guest.odd != 0 {
		k.say(Unknown, Setting, "line %d of its configuration is not understood", k.guest.odd)
	}
	for _, key := range k.guest.keys {
		name := strings.TrimRight(key, "0123456789")
		if need := needs[k.SID.Type()][name]; need != nil {
			need(k, key, k.guest.values[key])
		} else if !slices.Contains(portable[k.SID.Type()], name) || strings.Contains(k.guest.values[key], "hostnodes=") {
			k.local(Setting, "its setting '%s' may need something of the node", key)
		}
	}
}
