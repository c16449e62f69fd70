// Package storagecfg reads which storages exist, and which of them a guest uses.
package storagecfg

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"pveha/cfgparse/pvecfg"
	"pveha/internal/guest"
	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// Reader reads files of the cluster.
type Reader interface {
	Read(ctx context.Context, name string) ([]byte, error)
}

// Definition is a section of storage.cfg.
type Definition struct{ pvecfg.Section }

// Definitions returns the sections of storage.cfg by ID, as Proxmox VE reads them.
func Definitions(ctx context.Context, files Reader) (map[string]Definition, error) {
	text, err := files.Read(ctx, pvecfg.StorageFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	all := map[string]Definition{}
	for id, s := range pvecfg.Parse(pvecfg.StorageFile, string(text)).Effective() {
		all[id] = Definition{s}
	}
	return all, nil
}

// IsMounted reports whether Proxmox VE mounts the storage itself.
func (d Definition) IsMounted() bool {
	return slices.Contains([]string{"cephfs", "cifs", "glusterfs", "nfs"}, d.Kind)
}

// Directory returns the directory of a storage that consists of files, and otherwise "".
func (d Definition) Directory(id string) string {
	if d.Get("path") == "" && d.IsMounted() {
		return "/mnt/pve/" + id
	}
	return d.Get("path")
}

// ImageFile returns the file of a VM's disk, or "" if the storage does not consist of files. The name of a linked clone
// begins with that of its base image (pve-storage, Plugin.pm, parse_volname and filesystem_path).
func (d Definition) ImageFile(v Volume) string {
	dir := d.Directory(v.Storage)
	if dir == "" {
		return ""
	}
	images := cmp.Or(guestconf.Options(d.Get("content-dirs"))["images"], "images")
	owner := path.Base(path.Dir(v.Name))
	return path.Join(dir, images, owner, path.Base(v.Name))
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

// Volumes returns the volumes of a guest whose configuration is on node.
func Volumes(ctx context.Context, files Reader, sid ha.SID, node string) (volumes []Volume, err error) {
	text, err := ReadConfig(ctx, files, sid, node)
	return VolumesIn(sid.Type(), text), err
}

// ReadConfig returns the configuration of a guest that is on node.
func ReadConfig(ctx context.Context, files Reader, sid ha.SID, node string) (string, error) {
	name, err := guest.ConfigName(sid, node)
	if err != nil {
		return "", err
	}
	text, err := files.Read(ctx, name)
	return string(text), err
}

// VolumesIn returns the volumes in the text of a configuration.
func VolumesIn(guestType, config string) (volumes []Volume) {
	for line := range guestconf.Lines(config) {
		if !line.Counts() || !guestconf.IsVolume(guestType, line.Key) {
			continue
		}
		if v := guestconf.ParseVolume(line.Key, line.Value); v.ID != "none" {
			volumes = append(volumes, volumeOf(line, v))
		}
	}
	return volumes
}

func volumeOf(line guestconf.Line, v guestconf.Volume) Volume {
	name := guestconf.Name(line.Key)
	direct := slices.Contains([]string{"", "none", "directsync"}, v.Cache)
	return Volume{
		Key: line.Key, Storage: v.Storage, Name: v.File, MountPoint: path.Join("/", v.MountPoint), SharedPath: v.Shared,
		Attached: line.Section == "" && !v.CD && name != "unused",
		Cached:   !direct || name == "efidisk", // qemu-server opens that in writeback mode
	}
}
