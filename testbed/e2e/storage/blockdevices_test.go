//go:build e2e

package storage

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// createLogicalVolume gets the file of a disk and the name of its volume. It makes a multipath device with one path, whose
// first MiB has the metadata of LVM, and whose second is that file. The node has no udev.
const createLogicalVolume = `modprobe -a loop dm-multipath dm-round-robin
echo 'devices { global_filter = ["a|^/dev/mapper/multipath$|", "r|.*|"] }' >/etc/lvm/lvmlocal.conf
echo 'activation { udev_rules = 0 udev_sync = 0 }' >>/etc/lvm/lvmlocal.conf
truncate -s 1M /run/lvm-metadata "$1"
dmsetup create path <<END
0 2048 linear $(losetup --find --show /run/lvm-metadata) 0
2048 2048 linear $(losetup --find --show "$1") 0
END
dmsetup mknodes
dmsetup create multipath --table '0 4096 multipath 2 queue_mode bio 0 1 1 round-robin 0 1 0 /dev/mapper/path'
dmsetup mknodes
vgcreate --physicalextentsize 1M guests /dev/mapper/multipath
lvcreate --activate n --zero n --extents 1 --name "$2" guests`

// createDRBDDevice gets the file of a disk and a minor number. The device has no peer.
const createDRBDDevice = `modprobe loop
modprobe drbd usermode_helper=/bin/true
truncate -s 1M /run/drbd-metadata "$1"
metadata=$(losetup --find --show /run/drbd-metadata)
drbdmeta --force "$2" v08 "$metadata" flex-external create-md
drbdsetup new-resource disk
drbdsetup new-minor disk "$2" 0
drbdsetup attach "$2" "$(losetup --find --show "$1")" "$metadata" flexible
drbdsetup primary "$2" --force
drbdsetup secondary "$2"`

func TestBlockDevices(t *testing.T) {
	onLVM := &guest{id: 100, storage: lvm, busy: true}
	onDRBD := &guest{id: 101, storage: drbd, busy: true}
	c := newCluster(t, setup{kernel: true, storages: []storage{lvm, drbd}})
	c.run(victim, "sh", "-ec", createLogicalVolume, "sh", filepath.Join(bed.SharedInside, onLVM.imageName()), onLVM.volume())
	c.run(victim, "sh", "-ec", createDRBDDevice, "sh", filepath.Join(bed.SharedInside, onDRBD.imageName()), strconv.Itoa(onDRBD.id))
	c.guests = []*guest{onLVM, onDRBD}
	c.startGuests(setup{kernel: true})

	t.Run("a VM leaves a DRBD device that refuses to open", func(t *testing.T) { c.inSubtest(t).relocateFromDRBD(onDRBD) })
	t.Run("a logical volume is deactivated when its path returns", func(t *testing.T) { c.inSubtest(t).outlastFailedPath(onLVM) })
}

// inSubtest returns the same cluster for a subtest.
func (c *cluster) inSubtest(t *testing.T) *cluster {
	same := *c
	same.t = t
	return &same
}

func (c *cluster) relocateFromDRBD(g *guest) {
	c.run(spare, "ha-manager", "relocate", g.sid(), spare)
	c.awaitRestartElsewhere(g)
	require.Contains(c.t, c.run(victim, "sh", "-c", `! head -c 1 "/dev/drbd$0" 2>&1`, strconv.Itoa(g.id)), "Wrong medium type")
	c.awaitLife(g)
	c.requireNoLateWrite(g)
}

func (c *cluster) outlastFailedPath(g *guest) {
	isMapped := func() bool { return strings.Contains(c.run(victim, "dmsetup", "ls"), "guests-vm") }
	c.addPolicy()
	failed := time.Now()
	c.run(victim, "dmsetup", "message", "multipath", "0", "fail_path", "/dev/mapper/path")
	c.measure(failed, c.awaitRestartElsewhere(g), "from the failure of the path until %s runs elsewhere", g.sid())
	c.settle(g)
	c.run(victim, "systemctl", "restart", "pve-ha-lrm")
	require.True(c.t, isMapped(), "LVM cannot deactivate a volume without its metadata")

	restored := time.Now()
	c.run(victim, "dmsetup", "message", "multipath", "0", "reinstate_path", "/dev/mapper/path")
	c.eventually("the logical volume is deactivated", func() (bool, error) {
		time.Sleep(time.Second) // each poll starts a program on the slow node
		return !isMapped(), nil
	})
	c.measure(restored, time.Now(), "from the return of the path until the volume is deactivated")
	c.requireOneRestartElsewhere(g)

	c.run(spare, "ha-manager", "relocate", g.sid(), victim)
	c.eventually(g.sid()+" is back", func() (bool, error) {
		runs, _ := g.history()
		return runs[len(runs)-1].Node == victim, nil
	})
	c.awaitLife(g)
	c.requireNoLateWrite(g)
}
