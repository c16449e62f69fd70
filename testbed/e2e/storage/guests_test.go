//go:build e2e

package storage

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// guest is a VM or a container. It starts on the victim.
type guest struct {
	id        int
	storage   storage
	container bool
	busy      bool // it writes once a second; an idle guest makes no request after its boot
	tpm       bool // swtpm keeps its state on the same storage
	// noIOThread departs from the VM that the wizard of Proxmox VE creates, and so allows test reads through QEMU.
	noIOThread bool
	// shutdownTime is how long a VM takes to shut down, up to two minutes.
	shutdownTime time.Duration

	heartbeats
}

func (g *guest) sid() string {
	if g.container {
		return fmt.Sprint("ct:", g.id)
	}
	return fmt.Sprint("vm:", g.id)
}

// volume returns the name of the guest's disk in its storage.
func (g *guest) volume() string {
	switch {
	case g.storage == iscsi:
		return fmt.Sprint("lun", g.lun())
	case g.onRBD(), g.storage == lvm, g.storage == drbd:
		return fmt.Sprintf("vm-%d-disk-0", g.id)
	case g.container:
		return fmt.Sprintf("%d/subvol-%[1]d-disk-0.subvol", g.id)
	}
	return fmt.Sprintf("%d/vm-%[1]d-disk-0.raw", g.id)
}

func (g *guest) lun() int    { return g.id%100 + 1 }
func (g *guest) onRBD() bool { return g.storage == librbd || g.storage == krbd }

func (g *guest) tpmVolume() string { return fmt.Sprintf("vm-%d-disk-1", g.id) }

// config returns the name and the content of the guest's configuration.
func (g *guest) config() (name, text string) {
	card := fmt.Sprintf("BC:24:11:00:00:%02X,bridge=vmbr0", g.id)
	if g.container {
		text = fmt.Sprintf("hostname: ct%d\nmemory: 32\nnet0: name=eth0,hwaddr=%s\nrootfs: %s:%s\n", g.id, card, g.storage, g.volume())
		return fmt.Sprintf("nodes/%s/lxc/%d.conf", victim, g.id), text
	}
	options := "iothread=1,size=1M"
	if g.noIOThread {
		options = "size=1M"
	}
	text = fmt.Sprintf("kvm: 0\nmemory: 32\nname: vm%d\nnet0: virtio=%s\nscsi0: %s:%s,%s\n", g.id, card, g.storage, g.volume(), options)
	text += "scsihw: virtio-scsi-single\ntablet: 0\nvga: none\n"
	if g.tpm {
		text += fmt.Sprintf("tpmstate0: %s:%s,size=4M,version=v2.0\n", g.storage, g.tpmVolume())
	}
	return fmt.Sprintf("nodes/%s/qemu-server/%d.conf", victim, g.id), text
}

// imageName returns the name, in [bed.SharedInside], of the file that a server exports as the guest's disk. For
// Ceph and a local disk, it is a copy.
func (g *guest) imageName() string {
	if g.storage == nfs || g.storage == sharedDir {
		return filepath.Join(string(g.storage), "images", g.volume())
	}
	return fmt.Sprint("disk-", g.id)
}

// The layout of a VM's disk, see testdata/guest.s.
const (
	diskSize   = 1 << 20
	sectorSize = 512
	busyOffset = 4
	slowOffset = 5
)

// createDisk gives a guest its volumes.
func (c *cluster) createDisk(g *guest) {
	c.t.Helper()
	outside, inside := c.Shared(g.imageName()), filepath.Join(bed.SharedInside, g.imageName())
	require.NoError(c.t, os.MkdirAll(filepath.Dir(outside), 0o755))
	if g.container {
		require.NoError(c.t, os.Mkdir(outside, 0o755))
		if g.busy {
			require.NoError(c.t, os.WriteFile(filepath.Join(outside, busyFile), nil, 0o644))
		}
	} else {
		image := make([]byte, diskSize)
		image[slowOffset] = byte(g.shutdownTime / heartbeatInterval)
		if g.busy {
			image[busyOffset] = 1
		}
		require.NoError(c.t, os.WriteFile(outside, image, 0o644))
	}
	switch {
	case g.onRBD() && g.container:
		c.serve("mkfs.ext4", "-q", "-d", inside, inside+".ext4", "16M")
		c.serve("rbd", "import", "--no-progress", inside+".ext4", g.volume())
	case g.onRBD():
		c.serve("rbd", "import", "--no-progress", inside, g.volume())
	case g.storage == iscsi:
		c.serve("tgtadm", "--lld", "iscsi", "--tid", "1", "--op", "new", "--mode", "logicalunit", "--lun", strconv.Itoa(g.lun()), "-b", inside)
	case g.storage == onCephFS:
		c.eventually("pvestatd has mounted CephFS", func() (bool, error) {
			_, err := c.Node(victim).Run("mountpoint", cephFSPath)
			return true, err
		})
		c.run(victim, "install", "-D", inside, cephFSPath+"/images/"+g.volume())
	case g.storage == local:
		c.run(victim, "install", "-D", inside, localImages+g.volume())
	}
	if g.tpm {
		c.serve("rbd", "create", "--size", "4M", g.tpmVolume())
	}
}

// record is the sector of one boot of a VM.
type record struct {
	Counter uint32
	Found   uint32 // the counter of the boot before, when this one began
	Clean   uint32 // 1 after a shutdown
}

// records returns what each boot of a VM has written to its disk.
func (c *cluster) records(g *guest) []record {
	c.t.Helper()
	exported := filepath.Join(bed.SharedInside, g.imageName())
	switch {
	case g.onRBD():
		c.serve("sh", "-c", `rbd export --no-progress "$0" - >"$1"`, g.volume(), exported)
	case g.storage == local:
		c.run(victim, "cp", localImages+g.volume(), exported)
	}
	image, err := os.ReadFile(c.Shared(g.imageName()))
	require.NoError(c.t, err)
	records := make([]record, image[0])
	for i := range records {
		_, err := binary.Decode(image[(i+1)*sectorSize:], binary.LittleEndian, &records[i])
		require.NoError(c.t, err)
	}
	return records
}

// requireNoLateWrite checks that no boot of a VM has written after the next one had read its disk.
func (c *cluster) requireNoLateWrite(g *guest) {
	c.t.Helper()
	records := c.records(g)
	runs, _ := g.history()
	require.Len(c.t, records, runs[len(runs)-1].Boot, "the boots on the disk of %s", g.sid())
	for i := 1; i < len(records); i++ {
		require.NotZero(c.t, records[i].Found, "boot %d of %s has not found the disk of the one before", i+1, g.sid())
		require.Equal(c.t, records[i].Found, records[i-1].Counter, "boot %d of %s wrote after the next had begun", i, g.sid())
	}
}

// awaitLife waits until each guest sends further heartbeats, and until the busy ones complete requests.
func (c *cluster) awaitLife(guests ...*guest) {
	c.t.Helper()
	const enough = 3 // more than can have been under way
	beats, requests := map[*guest]int{}, map[*guest]int{}
	for _, g := range guests {
		beats[g], requests[g] = g.totals()
	}
	for _, g := range guests {
		c.eventually(g.sid()+" works", func() (bool, error) {
			nowBeats, nowRequests := g.totals()
			return nowBeats >= beats[g]+enough && (!g.busy || nowRequests >= requests[g]+enough), nil
		})
	}
}

// requireUntouched checks that the guests have run only on the victim, without a restart.
func (c *cluster) requireUntouched(guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		runs, _ := g.history()
		require.Equal(c.t, []run{{1, victim}}, runs, "the runs of %s", g.sid())
	}
}

// awaitRestartElsewhere waits until a guest has left the victim, and returns when it began to run again.
func (c *cluster) awaitRestartElsewhere(g *guest) time.Time {
	c.t.Helper()
	c.eventually(g.sid()+" runs again", func() (bool, error) {
		runs, _ := g.history()
		return len(runs) > 1, nil
	})
	c.requireOneRestartElsewhere(g)
	_, began := g.history()
	return began
}

func (c *cluster) requireOneRestartElsewhere(g *guest) {
	c.t.Helper()
	runs, _ := g.history()
	require.Len(c.t, runs, 2, "the runs of %s", g.sid())
	require.Equal(c.t, 2, runs[1].Boot, "the runs of %s: %v", g.sid(), runs)
	require.NotEqual(c.t, victim, runs[1].Node, "%s was restarted on its node", g.sid())
}
