//go:build e2e && real

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// idleCost is what the daemons of all nodes have used so far.
type idleCost struct {
	cpu    map[string]int // by program, with its children that have ended, in nanoseconds
	memory map[string]int // by program, resident, in KiB
	writes int
}

// clockTick is the unit of the times in /proc/PID/stat.
const clockTick = 10 * time.Millisecond

func (c *cluster) idleCost() idleCost {
	sum := func(node, command string) (total int) {
		for _, field := range strings.Fields(c.run(node, "sh", "-c", command)) {
			n, err := strconv.Atoi(field)
			require.NoError(c.t, err)
			total += n
		}
		return total
	}
	cost := idleCost{cpu: map[string]int{}, memory: map[string]int{}, writes: c.pmxcfsVersion()}
	for _, node := range names {
		for _, program := range daemons {
			dir := "/proc/" + strings.TrimSpace(c.run(node, "systemctl", "show", "--value", "-p", "MainPID", program))
			cost.cpu[program] += sum(node, "cut -d' ' -f1 "+dir+"/task/*/schedstat")
			cost.cpu[program] += sum(node, "cut -d' ' -f16,17 "+dir+"/stat") * int(clockTick)
			cost.memory[program] += sum(node, "grep VmRSS "+dir+"/status | tr -dc 0-9")
		}
	}
	return cost
}

// pmxcfsVersion returns the counter that pmxcfs raises with each change of its database. The mount does not show it,
// so it is read from a copy of that database.
func (c *cluster) pmxcfsVersion() int {
	dir := c.t.TempDir()
	for _, name := range []string{"config.db", "config.db-wal"} {
		data, err := os.ReadFile(c.Node(names[0]).Disk("var/lib/pve-cluster/" + name))
		require.NoError(c.t, err)
		require.NoError(c.t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	const query = "import sqlite3, sys; print(sqlite3.connect(sys.argv[1]).execute('select max(version) from tree').fetchone()[0])"
	out, err := exec.Command("python3", "-c", query, filepath.Join(dir, "config.db")).Output()
	require.NoError(c.t, err)
	version, err := strconv.Atoi(strings.TrimSpace(string(out)))
	require.NoError(c.t, err)
	return version
}

// addStoppedGuests adds VMs with a shared disk, a network card and a local ISO image. They are stopped, because the
// machine could not run that many.
func (c *cluster) addStoppedGuests(count int) {
	const (
		firstID  = 2000
		storages = "dir: local\n\tpath /var/lib/vz\n\tcontent iso\n\ndir: common\n\tpath " + bed.SharedInside + "\n\tshared 1\n\tcontent images\n"
		config   = "ide2: local:iso/tools.iso,media=cdrom\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nscsi0: common:%d/vm-%[1]d-disk-0.raw\n"
	)
	for _, node := range names {
		c.run(node, "install", "-D", "/dev/null", "/var/lib/vz/template/iso/tools.iso")
	}
	files := c.Node(names[0]).Files()
	require.NoError(c.t, files.Write("storage.cfg", []byte(storages)))
	resources, err := files.Read(store.ResourcesFile)
	require.NoError(c.t, err)
	for id := firstID; id < firstID+count; id++ {
		name := configOf(names[id%len(names)], fmt.Sprint("vm:", id))
		require.NoError(c.t, files.Write(name, fmt.Appendf(nil, config, id)))
		resources = fmt.Appendf(resources, "\nvm: %d\n\tstate stopped\n", id)
	}
	require.NoError(c.t, files.Write(store.ResourcesFile, resources))
	c.awaitStatus("the guests are stopped", func(s *ha.ManagerStatus) bool {
		stopped := 0
		for _, service := range s.ServiceStatus {
			if service.State == ha.Stopped {
				stopped++
			}
		}
		return stopped == count
	})
}

func TestIdleCost(t *testing.T) {
	t.Run("ThreeGuests", func(t *testing.T) { compareIdleCost(t, 0) })
	t.Run("ThousandGuests", func(t *testing.T) { compareIdleCost(t, 1000) })
}

// compareIdleCost compares two idle clusters that run at the same time. One has the programs in [fromVariable]. The
// multiplexer is left out, because in both clusters it is a part of the test binary.
func compareIdleCost(t *testing.T, stoppedGuests int) {
	t.Parallel()
	const (
		idleTime = 4 * time.Minute
		// edgeWrites are those of one round of each daemon, which may fall on either side of a sample.
		edgeWrites = 20
	)
	var clusters []*cluster
	for i, programs := range []string{os.Getenv(fromVariable), ""} {
		inner, err := lab.BootReal(filepath.Base(t.Name())+strconv.Itoa(i), bed.Real{Nodes: names, Programs: programs}, t.Logf)
		require.NoError(t, err)
		c := adopt(t, inner)
		c.populate()
		if stoppedGuests > 0 {
			c.addStoppedGuests(stoppedGuests)
		}
		c.idleCost() // a failure should not wait for the measurement
		clusters = append(clusters, c)
	}
	time.Sleep(idleTime / 2)
	var before []idleCost
	var began []time.Time
	for _, c := range clusters {
		began = append(began, time.Now())
		before = append(before, c.idleCost())
	}
	var cpu, memory, writes [2]int
	for i, c := range clusters {
		time.Sleep(time.Until(began[i].Add(idleTime)))
		after := c.idleCost()
		release := []string{"other", "this"}[i]
		for _, program := range daemons {
			used := after.cpu[program] - before[i].cpu[program]
			cpu[i] += used
			memory[i] += after.memory[program]
			c.measured("%s release, %s: %.4f %% of a core, %d KiB", release, program,
				100*float64(used/len(names))/float64(idleTime), after.memory[program]/len(names))
		}
		writes[i] = after.writes - before[i].writes
		c.measured("%s release: %d changes in pmxcfs", release, writes[i])
	}
	require.LessOrEqual(t, float64(cpu[1])/float64(cpu[0]), 1.15, "CPU")
	require.LessOrEqual(t, float64(memory[1])/float64(memory[0]), 1.25, "memory")
	require.LessOrEqual(t, writes[1], writes[0]+edgeWrites)
}
