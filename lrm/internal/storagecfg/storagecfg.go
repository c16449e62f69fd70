// Package storagecfg reads which storages exist, and which of them a guest uses.
package storagecfg

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// Reader reads files of the cluster.
type Reader interface {
	Read(ctx context.Context, name string) ([]byte, error)
}

// Definition is a section of storage.cfg.
type Definition struct {
	Kind     string
	Settings map[string]string
}

// Definitions returns the sections of storage.cfg by ID. As in Proxmox VE, only an empty line ends a section.
func Definitions(ctx context.Context, files Reader) (map[string]Definition, error) {
	text, err := files.Read(ctx, "storage.cfg")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	all := map[string]Definition{}
	var settings map[string]string
	for line := range strings.SplitSeq(string(text), "\n") {
		kind, id, isHeader := cfgparse.SplitHeader(line)
		key, value, given, isProperty := cfgparse.SplitProperty(line)
		switch {
		case line == "":
			settings = nil
		case strings.HasPrefix(strings.TrimSpace(line), "#"):
		case settings == nil && isHeader:
			settings = map[string]string{}
			all[id] = Definition{Kind: strings.ToLower(kind), Settings: settings}
		case settings == nil, !isProperty, settings[key] != "":
		case given:
			settings[key] = value
		default:
			settings[key] = "1"
		}
	}
	return all, nil
}

// Shared reports whether all nodes are known to see the same volumes on the storage.
func (d Definition) Shared() bool {
	switch d.Kind {
	case "cephfs", "cifs", "drbd", "glusterfs", "iscsi", "iscsidirect", "nfs", "nvmeof", "rbd", "zfs":
		return true
	case "lvmthin", "zfspool":
		return false
	}
	return d.Settings["shared"] == "1"
}

// EnabledOn reports whether a node may use the storage.
func (d Definition) EnabledOn(node string) bool {
	nodes := cfgparse.SplitList(d.Settings["nodes"])
	return d.Kind != "" && d.Settings["disable"] != "1" && (len(nodes) == 0 || slices.Contains(nodes, node))
}

// IsMounted reports whether Proxmox VE mounts the storage itself.
func (d Definition) IsMounted() bool {
	return slices.Contains([]string{"cephfs", "cifs", "glusterfs", "nfs"}, d.Kind)
}

// Directory returns the directory of a storage that consists of files, and otherwise "".
func (d Definition) Directory(id string) string {
	if d.Settings["path"] == "" && d.IsMounted() {
		return "/mnt/pve/" + id
	}
	return d.Settings["path"]
}

// ImageFile returns the file of a VM's disk, or "" if the storage does not consist of files. The name of a linked clone
// begins with that of its base image (pve-storage, Plugin.pm, parse_volname and filesystem_path).
func (d Definition) ImageFile(v Volume) string {
	dir := d.Directory(v.Storage)
	if dir == "" {
		return ""
	}
	images := cmp.Or(parseOptions(d.Settings["content-dirs"])["images"], "images")
	owner := path.Base(path.Dir(v.Name))
	return path.Join(dir, images, owner, path.Base(v.Name))
}

// UsesKernelRBD reports whether a volume of a guest on this storage is mapped by the kernel's Ceph client. A raw TPM
// state is, even without the option krbd (qemu-server, start_swtpm).
func (d Definition) UsesKernelRBD(sid ha.SID, v Volume) bool {
	return d.Kind == "rbd" && (d.Settings["krbd"] == "1" || sid.Type() == "ct" || strings.HasPrefix(v.Key, "tpmstate"))
}

// Volume is a disk, an image or a path in the configuration of a guest.
type Volume struct {
	Key        string // such as "scsi0"
	Storage    string // "" for a path
	Name       string // within its storage
	MountPoint string // in a container
	SharedPath bool   // a path that is declared to exist on all nodes
	Attached   bool   // a disk of the running guest, as opposed to a CD, an unused disk or a part of a snapshot
	Cached     bool   // a cache on the node may answer its requests
}

var volumeLine = regexp.MustCompile(`^((?:cdrom|efidisk|ide|mp|rootfs|sata|scsi|tpmstate|unused|virtio|vmstate)\d*):\s*(.*?)\s*$`)

// Volumes returns the volumes of a guest whose configuration is on node.
func Volumes(ctx context.Context, files Reader, sid ha.SID, node string) (volumes []Volume, err error) {
	name, err := guest.ConfigName(sid, node)
	if err != nil {
		return nil, err
	}
	text, err := files.Read(ctx, name)
	current := true
	for line := range strings.Lines(string(text)) {
		current = current && !strings.HasPrefix(line, "[")
		match := volumeLine.FindStringSubmatch(line)
		if len(match) < 3 {
			continue
		}
		key, options := match[1], parseOptions(match[2])
		id := cmp.Or(options["file"], options["volume"])
		if id == "none" {
			continue
		}
		v := Volume{Key: key, MountPoint: path.Join("/", options["mp"])}
		v.Attached = current && options["media"] != "cdrom" && key != "cdrom" && !strings.HasPrefix(key, "unused")
		direct := slices.Contains([]string{"", "none", "directsync"}, options["cache"])
		v.Cached = !direct || strings.HasPrefix(key, "efidisk") // qemu-server opens that in writeback mode
		if path.IsAbs(id) {
			v.SharedPath = options["shared"] == "1"
		} else {
			v.Storage, v.Name, _ = strings.Cut(id, ":")
		}
		volumes = append(volumes, v)
	}
	return volumes, err
}

func parseOptions(text string) map[string]string {
	options := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		if key, value, named := strings.Cut(part, "="); named {
			options[key] = value
		} else {
			options["file"] = part
		}
	}
	return options
}
