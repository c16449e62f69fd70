//go:build e2e

package storage

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// A node that cannot reach Ceph's monitors suspects the storage, although the disks of its guests work. A test read then
// crashes some VMs with an I/O thread, if they run QEMU 10.0.2 on a busy machine. The test is not parallel, because its
// load would disturb the others.
func TestHundredVMsSurviveASuspectStorage(t *testing.T) {
	var vms []*guest
	for id := 100; id < 200; id++ {
		vms = append(vms, &guest{id: id, storage: librbd})
	}
	testable := &guest{id: 200, storage: librbd, noIOThread: true} // it shows that the disks are being probed
	c := newCluster(t, setup{storages: []storage{librbd}, guests: append([]*guest{testable}, vms...)})
	t.Log(c.run(victim, "/usr/bin/kvm", "--version"))
	c.run(victim, "systemd-run", "sh", "-c", "for i in $(seq $(nproc)); do while :; do :; done & done; wait")
	processes := c.qemuProcesses()
	require.Len(t, processes, len(c.guests))
	readsAtBoot := c.reads(testable)
	checkUnharmed := func(phase string) {
		now := c.qemuProcesses()
		died := 0
		for _, vm := range vms {
			if now[vm.id] != processes[vm.id] {
				died++
			}
		}
		t.Logf("MEASURED %s: %d of %d VMs have died", phase, died, len(vms))
		require.Zero(t, died, phase)
		for _, vm := range vms {
			require.Equal(t, readsAtBoot, c.reads(vm), "%s got a test read %s", vm.sid(), phase)
		}
	}

	c.silence(victim, monitorAddress)
	require.Contains(t, c.run(victim, bed.ActionProgram, "storage-status", string(librbd)), "done failed\n")
	time.Sleep(watchTime)
	checkUnharmed("without move-after")
	assert.Equal(t, readsAtBoot, c.reads(testable), "no VM gets a test read without move-after")
	c.awaitFailed(victim, librbd)

	c.addPolicy()
	c.eventually("the VM without an I/O thread gets test reads", func() (bool, error) { return c.reads(testable) > readsAtBoot, nil })
	time.Sleep(watchTime)
	checkUnharmed("with move-after")
	c.awaitLife(c.guests...)
	c.requireNoAction(c.guests...)
}

// qemuProcesses returns the process ID of each VM that runs on the victim.
func (c *cluster) qemuProcesses() map[int]string {
	c.t.Helper()
	processes := map[int]string{}
	for line := range strings.Lines(c.run(victim, "ps", "-eww", "-o", "pid,args")) {
		for _, g := range c.guests {
			if strings.Contains(line, fmt.Sprintf("/qemu-server/%d.pid", g.id)) {
				processes[g.id] = strings.Fields(line)[0]
			}
		}
	}
	return processes
}

// askBlockStats is a Perl program that gets the ID of a VM.
const askBlockStats = `my $qmp = IO::Socket::UNIX->new("/run/qemu-server/$ARGV[0].qmp") or die "$!\n";
print $qmp '{"execute":"qmp_capabilities"}{"execute":"query-blockstats"}';
while (<$qmp>) { print and last if /rd_operations/ }`

// reads returns how many reads the disk of a VM on the victim has completed.
func (c *cluster) reads(vm *guest) int {
	c.t.Helper()
	var answer struct {
		Return []struct {
			Stats struct {
				Reads int `json:"rd_operations"`
			}
		}
	}
	out := c.run(victim, "perl", "-MIO::Socket::UNIX", "-e", askBlockStats, fmt.Sprint(vm.id))
	require.NoError(c.t, json.Unmarshal([]byte(out), &answer), out)
	require.Len(c.t, answer.Return, 1)
	return answer.Return[0].Stats.Reads
}
