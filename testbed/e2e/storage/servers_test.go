//go:build e2e

package storage

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// storage is the ID of a storage.
type storage string

const (
	librbd    storage = "ceph"
	krbd      storage = "krbd"
	cephFS    storage = "cephfs"
	onCephFS  storage = "fuse" // a directory on cephFS, because that type takes no disks
	iscsi     storage = "san"
	lvm       storage = "lvm"
	drbd      storage = "drbd"
	nfs       storage = "nas"
	backupNFS storage = "backup"
	sharedDir storage = "common" // a directory that all nodes have, and that never fails
	local     storage = "local"
)

const (
	iscsiTarget = "iqn.2026-01.invalid.test:disks"
	cephFSPath  = "/mnt/pve/cephfs"
	localImages = "/var/lib/vz/images/"
	// exportName is the directory in [bed.SharedInside] that the NFS server exports.
	exportName = "nas"
	exportPath = bed.SharedInside + "/" + exportName
)

// definitions has the type and the lines of each storage for storage.cfg.
var definitions = map[storage][]string{
	librbd:    {"rbd", "pool rbd", "content images,rootdir"},
	krbd:      {"rbd", "pool rbd", "content images,rootdir", "krbd 1"},
	cephFS:    {"cephfs", "path " + cephFSPath, "content iso", "fuse 1"},
	onCephFS:  {"dir", "path " + cephFSPath, "is_mountpoint 1", "shared 1", "content images"},
	iscsi:     {"iscsidirect", "portal " + diskAddress, "target " + iscsiTarget, "content images"},
	lvm:       {"lvm", "vgname guests", "shared 1", "content images"},
	drbd:      {"drbd", "content images"},
	nfs:       {"nfs", "path /mnt/pve/nas", "server " + nasAddress, "export " + exportPath, "options vers=4.1", "content images,iso"},
	backupNFS: {"nfs", "path /mnt/pve/backup", "server " + nasAddress, "export " + exportPath, "options vers=4.1", "content backup"},
	sharedDir: {"dir", "path " + bed.SharedInside + "/common", "shared 1", "content images,rootdir"},
	local:     {"dir", "path /var/lib/vz", "content images,rootdir"},
}

// clientConfig is /etc/pve/ceph.conf, as pveceph writes it. It gets the addresses of the monitors.
const clientConfig = `[global]
	fsid = 00000000-0000-4000-8000-00000000ce99
	mon_host = %s

[client]
	keyring = /etc/pve/priv/$cluster.$name.keyring
`

// mountExport puts the directory of the NFS server on a disk, because NFS-Ganesha 6 refuses the shared tmpfs. That must happen
// before the machines boot, or they would not see it.
func (c *cluster) mountExport() error {
	return shell(`mkdir "$1" && mkfs.ext4 -q "$1.ext4" 16M && mount -o loop "$1.ext4" "$1"`, c.Shared(exportName))
}

// startStorages starts the servers of the storages, and tells Proxmox VE of them.
func (c *cluster) startStorages(storages []storage, converged bool) {
	c.t.Helper()
	needs := func(users ...storage) bool {
		return slices.ContainsFunc(users, func(s storage) bool { return slices.Contains(storages, s) })
	}
	if needs(librbd, krbd, cephFS) {
		c.startCeph(converged)
	}
	if needs(cephFS) {
		c.serve("start-cephfs")
	}
	if needs(iscsi) {
		c.serve("start-iscsi", diskAddress, iscsiTarget)
	}
	if needs(nfs, backupNFS) {
		c.serve("start-nfs", nasAddress, exportPath)
	}
	require.NoError(c.t, os.MkdirAll(c.Shared("common"), 0o755))
	var config strings.Builder
	for _, id := range storages {
		kind, lines := definitions[id][0], definitions[id][1:]
		fmt.Fprintf(&config, "%s: %s\n\t%s\n\n", kind, id, strings.Join(lines, "\n\t"))
	}
	c.write("storage.cfg", config.String())
}

func (c *cluster) startCeph(converged bool) {
	c.t.Helper()
	monitors := monitorAddress
	if converged {
		monitors = convergedMonitors
		c.startConvergedCeph()
	} else {
		c.serve("start-ceph", monitorAddress, diskAddress)
	}
	keyring := c.serve("cat", "/etc/ceph/ceph.client.admin.keyring")
	c.run(spare, "mkdir", "-p", "/etc/pve/priv/ceph")
	c.write("ceph.conf", fmt.Sprintf(clientConfig, monitors))
	c.write("priv/ceph.client.admin.keyring", keyring)
	c.write(fmt.Sprintf("priv/ceph/%s.keyring", librbd), keyring)
	c.write(fmt.Sprintf("priv/ceph/%s.keyring", krbd), keyring)
	c.write(fmt.Sprintf("priv/ceph/%s.secret", cephFS), c.serve("ceph-authtool", "--print-key", "/etc/ceph/ceph.client.admin.keyring"))
}

// serve runs a command on the server. It must succeed.
func (c *cluster) serve(args ...string) string {
	c.t.Helper()
	return c.runOn(c.server, args...)
}
