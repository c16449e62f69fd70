//go:build e2e && real

package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// TestBesidePerl measures pve-ha-go and the real Perl daemons at the same time, on two clusters that are otherwise
// equal. It gives figures of docs/figures.md, and make reboot-test runs it only if it is named.
func TestBesidePerl(t *testing.T) {
	var perl, native stackFigures
	measured := t.Run("stack", func(t *testing.T) {
		t.Run("Perl", func(t *testing.T) {
			t.Parallel()
			perl = measureStack(t, newRealCluster(t, installPerlDaemons))
		})
		t.Run("pve-ha-go", func(t *testing.T) {
			t.Parallel()
			native = measureStack(t, newRealCluster(t))
		})
	})
	require.True(t, measured)
	require.Less(t, native.idle.daemonsCPU, perl.idle.daemonsCPU)
	require.Less(t, native.idle.residentKiB, perl.idle.residentKiB)
	require.Less(t, native.masterFailover, perl.masterFailover)
}

// installPerlDaemons gives a node the CRM and the LRM of the Proxmox VE, with their units. It keeps the multiplexer of
// the test bed.
func installPerlDaemons(n *bed.Node) error {
	const script = `cd "$1"
units=usr/lib/systemd/system
cp -a --parents --remove-destination usr/sbin/pve-ha-crm usr/sbin/pve-ha-lrm $units/pve-ha-crm.service $units/pve-ha-lrm.service "$2"
rm -r "$2/$units/pve-ha-lrm.service.d"`
	return shell(script, os.Getenv(pveVariable), n.Disk(""))
}

type stackFigures struct {
	idle           usage
	masterFailover time.Duration
}

func measureStack(t *testing.T, c *cluster) (figures stackFigures) {
	const (
		guestsPerNode = 2
		// otherFiles spread the status files over several pages of the database, as in a cluster that is in use.
		otherFiles = 80
	)
	for i := range otherFiles {
		c.write(fmt.Sprint("priv/file", i), strings.Repeat("x", 600))
	}
	for i, node := range slices.Repeat(names, guestsPerNode) {
		g := &guest{id: 101 + i, storage: sharedDir}
		c.createVM(g, node)
		c.start(g, node)
	}
	c.manage(c.guests...)
	figures.idle = c.measureIdle(t)

	master := c.statusOn(spare).MasterNode
	other := anotherNode(master)
	t.Logf("MEASURED failover of a node: %.0f s", c.failOver(t, other).Seconds())
	require.NoError(t, c.Boot(other))
	c.eventually(other+" is online", func() (bool, error) {
		return c.statusOn(master).NodeStatus[other] == ha.NodeOnline, nil
	})
	time.Sleep(time.Minute) // for its daemons to start
	figures.masterFailover = c.failOver(t, master)
	t.Logf("MEASURED failover of the master: %.0f s", figures.masterFailover.Seconds())
	return figures
}

func anotherNode(node string) string {
	return names[(slices.Index(names, node)+1)%len(names)]
}

// statusOn reads the manager status on a node. It tries again after a failure, because a reader can miss the file
// while the master replaces it.
func (c *cluster) statusOn(node string) (status *ha.ManagerStatus) {
	c.eventually(node+" has a manager status", func() (bool, error) {
		text, err := c.Node(node).Run("cat", "/etc/pve/ha/manager_status")
		if err != nil {
			return false, err
		}
		status, err = ha.ParseManagerStatus("ha/manager_status", []byte(text))
		return true, err
	})
	return status
}

// failOver cuts the power of a node, and returns the time until the first of its VMs sends a heartbeat from another one.
func (c *cluster) failOver(t *testing.T, node string) time.Duration {
	hasLeft := func(g *guest) bool {
		runs, _ := g.history()
		return runs[len(runs)-1].Node != node
	}
	guests := slices.DeleteFunc(slices.Clone(c.guests), hasLeft)
	require.NotEmpty(t, guests)
	cut := time.Now()
	c.Node(node).PowerCut()
	c.eventually("a guest of "+node+" runs elsewhere", func() (bool, error) {
		return slices.ContainsFunc(guests, hasLeft), nil
	})
	return time.Since(cut)
}

// usage is a sum over all nodes.
type usage struct {
	daemonsCPU, pmxcfsCPU time.Duration // with child processes
	residentKiB           int           // of the CRM and the LRM
	logBytes              int           // written to the write-ahead log of pmxcfs
}

// measureIdle logs and returns what the cluster uses while nothing happens.
func (c *cluster) measureIdle(t *testing.T) usage {
	const idleMinutes = 5
	c.usageSoFar(t) // so that a failure does not wait for the measurement
	time.Sleep(2 * time.Minute)
	c.onAllNodes("touch", "/run/idle-began")
	before := c.usageSoFar(t)
	time.Sleep(idleMinutes * time.Minute)
	used := c.usageSoFar(t)
	used.daemonsCPU -= before.daemonsCPU
	used.pmxcfsCPU -= before.pmxcfsCPU
	used.logBytes -= before.logBytes

	nodeMinutes := float64(len(names) * idleMinutes)
	t.Logf("MEASURED CPU of CRM and LRM: %.0f ms per minute", float64(used.daemonsCPU.Milliseconds())/nodeMinutes)
	t.Logf("MEASURED CPU of pmxcfs: %.0f ms per minute", float64(used.pmxcfsCPU.Milliseconds())/nodeMinutes)
	t.Logf("MEASURED resident memory of CRM and LRM: %d MiB", used.residentKiB/len(names)/1024)
	t.Logf("MEASURED written by pmxcfs: %.0f MB per hour", float64(used.logBytes)/1e6/nodeMinutes*60)
	for _, node := range names {
		t.Logf("MEASURED files written on %s: %q", node, c.run(node, "find", "/var/lib", "-xdev", "-type", "f", "-newer", "/run/idle-began"))
		t.Logf("MEASURED KiB of the LRM's processes on %s: %q", node,
			c.run(node, "sh", "-c", "ps -o rss=,comm= $(cat /sys/fs/cgroup/system.slice/pve-ha-lrm.service/cgroup.procs)"))
	}
	return used
}

func (c *cluster) usageSoFar(t *testing.T) (sum usage) {
	number := func(node, script, unit string) int {
		n, err := strconv.Atoi(strings.TrimSpace(c.run(node, "sh", "-c", script, unit)))
		require.NoError(t, err)
		return n
	}
	cpu := func(node, unit string) time.Duration {
		const script = `sed -n 's/^usage_usec //p' /sys/fs/cgroup/system.slice/$0.service/cpu.stat`
		return time.Duration(number(node, script, unit)) * time.Microsecond
	}
	for _, node := range names {
		for _, daemon := range []string{"pve-ha-crm", "pve-ha-lrm"} {
			sum.daemonsCPU += cpu(node, daemon)
			sum.residentKiB += number(node, `ps -o rss= $(systemctl show --value -p MainPID $0)`, daemon)
		}
		sum.pmxcfsCPU += cpu(node, "pve-cluster")
		sum.logBytes += writtenToLog(t, c.Node(node).Disk("var/lib/pve-cluster/config.db"))
	}
	return sum
}

// writtenToLog returns how many bytes SQLite has written to the write-ahead log of a database. The disks of the nodes
// are in memory, so the kernel does not count them. The log restarts after about 1,000 frames; its header counts these
// restarts, and its index has the number of frames since the last one.
func writtenToLog(t *testing.T, database string) int {
	const framesPerRestart, frameHeader = 1000, 24
	log, logErr := os.ReadFile(database + "-wal")
	index, indexErr := os.ReadFile(database + "-shm")
	require.NoError(t, errors.Join(logErr, indexErr))
	pageSize := int(binary.BigEndian.Uint32(log[8:]))
	restarts := int(binary.BigEndian.Uint32(log[12:]))
	frames := int(binary.NativeEndian.Uint32(index[16:]))
	return (restarts*framesPerRestart + frames) * (frameHeader + pageSize)
}
