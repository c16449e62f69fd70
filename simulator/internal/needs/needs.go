// Package needs stands in for Proxmox VE where that refuses to start or move a guest. It relies on the lines that a
// scenario gives, and shares nothing with crm/feasible, so that a wrong answer of that shows in a simulation.
//
// The refusals and their texts are those of pve-storage 9.1.7 (Storage.pm storage_check_enabled, Storage/Plugin.pm
// activate_volume) and qemu-server 9.2.6 (QemuMigrate.pm prepare and scan_local_volumes, QemuServer.pm
// config_to_command). A scenario has no snapshots, resource mappings, bridges or content types.
package needs

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Site is what the nodes of a scenario have.
type Site struct {
	Storages, Jobs string // storage.cfg and replication.cfg
}

// Guest is one of a scenario.
type Guest struct {
	ID    string
	VM    bool
	Lines map[string]string // of its configuration
	Disks string            // the node that has its local disks
}

// Node is one of a scenario. Zero CPUs are enough for any guest.
type Node struct {
	Name string
	CPUs int
}

// sections returns the lines of each section of a file, by its name. The key "" has its type.
func sections(text string) map[string]map[string]string {
	all := map[string]map[string]string{}
	for block := range strings.SplitSeq(text, "\n\n") {
		lines := map[string]string{}
		for line := range strings.Lines(block) {
			switch words := append(strings.Fields(line), "1"); {
			case len(words) == 1, strings.HasPrefix(words[0], "#"):
			case strings.HasSuffix(words[0], ":"):
				lines[""], all[words[1]] = strings.TrimSuffix(words[0], ":"), lines
			default:
				lines[words[0]] = words[1]
			}
		}
	}
	return all
}

// StorageNames returns those of all storages.
func (s Site) StorageNames() []string { return slices.Sorted(maps.Keys(s.storages())) }

func (s Site) storages() map[string]map[string]string {
	all := sections(s.Storages)
	all["local"] = map[string]string{"": "dir"}
	return all
}

// drive is a line that names a volume.
type drive struct {
	volume, storage string // no storage for a path
	options         []string
	local           bool
	kind            string // of the storage
}

func (d drive) isImage() bool { return slices.Contains(d.options, "media=cdrom") }

var driveKey = regexp.MustCompile(`^(rootfs|(mp|scsi|sata|ide|virtio|efidisk|tpmstate)\d+)$`)

// drives returns those of a guest, if the node has all their storages.
func (s Site) drives(g Guest, node string) (drives []drive, _ error) {
	storages := s.storages()
	for _, key := range slices.Sorted(maps.Keys(g.Lines)) {
		words := strings.Split(g.Lines[key], ",")
		d := drive{volume: words[0], options: words[1:]}
		if !driveKey.MatchString(key) || d.volume == "none" || strings.Contains(d.volume, "cloudinit") {
			continue
		}
		if id, _, named := strings.Cut(d.volume, ":"); named && !strings.HasPrefix(id, "/") {
			lines := storages[id]
			switch {
			case lines == nil:
				return nil, fmt.Errorf("storage '%s' does not exist", id)
			case lines["disable"] == "1":
				return nil, fmt.Errorf("storage '%s' is disabled", id)
			case !slices.Contains(strings.Split(cmp.Or(lines["nodes"], node), ","), node):
				return nil, fmt.Errorf("storage '%s' is not available on node '%s'", id, node)
			}
			d.storage, d.kind = id, lines[""]
			d.local = lines["shared"] != "1" && slices.Contains([]string{"dir", "lvm", "lvmthin", "zfspool", "btrfs"}, d.kind)
		}
		drives = append(drives, d)
	}
	return drives, nil
}

// hasReplica reports whether a job has copied a disk to a node. A job turns round when its guest moves.
func (s Site) hasReplica(g Guest, d drive, node string) bool {
	for id, job := range sections(s.Jobs) {
		if strings.HasPrefix(id, g.ID+"-") && (job["target"] == node || job["source"] == node) {
			return d.kind == "zfspool" && !slices.Contains(d.options, "replicate=0")
		}
	}
	return false
}

// volumes checks that a node has all disks of a guest.
func (s Site) volumes(g Guest, node string) ([]drive, error) {
	drives, err := s.drives(g, node)
	for _, d := range drives {
		if d.local && !d.isImage() && g.Disks != node && !s.hasReplica(g, d, node) {
			return nil, fmt.Errorf("volume '%s' does not exist", d.volume)
		}
	}
	return drives, err
}

// Start returns why a node does not start a guest, or nil.
func (s Site) Start(g Guest, on Node) error {
	if _, err := s.volumes(g, on.Name); err != nil {
		return err
	}
	count := func(key string) int {
		n, _ := strconv.Atoi(g.Lines[key])
		return max(n, 1)
	}
	if g.VM && on.CPUs > 0 && count("sockets")*count("cores") > on.CPUs {
		return fmt.Errorf("MAX %d vcpus allowed per VM on this node", on.CPUs)
	}
	return nil
}

// Move returns why a guest does not get from one node to another, or nil. A VM that moves live is started on
// the target first. HA moves with "force", so that only QEMU refuses a device, and only one on PCI.
func (s Site) Move(g Guest, from string, to Node, live bool) error {
	drives, err := s.volumes(g, from)
	if err != nil {
		return err
	}
	for _, d := range drives {
		switch {
		case d.storage == "" && !slices.Contains(d.options, "shared=1"):
			return fmt.Errorf("can't migrate local disk '%s': local file/device", d.volume)
		case d.local && d.isImage():
			return fmt.Errorf("can't migrate local disk '%s': local cdrom image", d.volume)
		}
	}
	if _, err := s.drives(g, to.Name); err != nil || !live {
		return err
	}
	for key := range g.Lines {
		if strings.HasPrefix(key, "hostpci") {
			return errors.New("VFIO migration is not supported")
		}
	}
	g.Disks = to.Name
	return s.Start(g, to)
}
