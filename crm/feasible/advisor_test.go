package feasible_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// hanging is a pmxcfs whose calls each end with the timeout of pmxcfsio, after some that work.
type hanging struct {
	*cluster
	working, timeouts int
}

func (h *hanging) Now() ha.Epoch { return now + ha.Epoch(5*h.timeouts) }

func hang[T any](h *hanging, call func() (T, error)) (none T, _ error) {
	h.working--
	if h.working >= 0 {
		return call()
	}
	h.timeouts++
	return none, errors.New("timeout")
}

func (h *hanging) Read(name string) ([]byte, error) {
	return hang(h, func() ([]byte, error) { return h.cluster.Read(name) })
}

func (h *hanging) Published(node, key string) ([]byte, error) {
	return hang(h, func() ([]byte, error) { return h.cluster.Published(node, key) })
}

func (h *hanging) UsageRows() (map[string][]string, error) { return hang(h, h.cluster.UsageRows) }

func (h *hanging) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	return hang(h, func() (*ha.LRMStatus, error) { return h.cluster.ReadLRMStatus(node) })
}

func TestMasterChecks(t *testing.T) {
	t.Run("hang costs one timeout and refuses nothing", func(t *testing.T) {
		for working := range 20 {
			src := &hanging{cluster: lab(), working: working}
			c := feasible.NewTimeLimited(src)
			for id := 100; id < 150; id++ {
				src.files[fmt.Sprintf("nodes/node1/qemu-server/%d.conf", id)] = "scsi0: ceph:disk\nnet0: virtio,bridge=vmbr1\ncores: 8\n"
				answer := c.Ask(feasible.Question{SID: ha.SID(fmt.Sprint("vm:", id)), From: "node1", To: "node2"})
				require.NotEqual(t, feasible.No, answer.Verdict, answer)
			}
			require.Equal(t, 1, src.timeouts)
			require.True(t, c.Spent())
		}
	})

	t.Run("replicated guest lacks a replica where no job runs", func(t *testing.T) {
		const toNode2, toNode3 = "local: 100-0\n\ttarget node2\n\n", "local: 100-1\n\ttarget node3\n"
		for jobs, want := range map[string]bool{
			"":      false,
			toNode2: false, toNode3: true, toNode2 + toNode3: false,
			toNode3 + "\tdisable\n":                                 false,
			"local: 100-0\n\ttarget node2\n\tdisable\n\n" + toNode3: true,
			"local: 100-0\n\ttarget node1\n\tsource node2\n":        false, // just after a move
			unreadable: false,
		} {
			c := lab()
			c.files["replication.cfg"] = jobs
			require.Equal(t, want, c.ask("vm:100", "scsi0: tank:disk\n", "node2", feasible.Migration).NoReplica, jobs)
			require.False(t, c.ask("vm:100", "scsi0: tank:disk\n", "node1", feasible.Migration).NoReplica, "at home")
			require.False(t, c.ask("vm:100", "scsi0: ceph:disk\n", "node2", feasible.Migration).NoReplica, "shared")
		}
	})

	t.Run("only a new report shows a guest at rest", func(t *testing.T) {
		const silent, native, old = "pvestatd has not reported that its guest is stopped", "pve-vm-9.0/100", "pve2.3-vm/100"
		row := func(status string, age int) []string { return []string{"0", "db", status, "0", ago(age), "2"} }
		for name, c := range map[string]struct {
			rows         map[string][]string
			config, want string
			since        ha.Epoch
		}{
			"stopped":             {rows: map[string][]string{native: row("stopped", 5)}},
			"on Proxmox VE 8":     {rows: map[string][]string{old: row("stopped", 5), native: row("running", 200)}},
			"no report":           {want: silent},
			"a short line":        {rows: map[string][]string{native: {"0", "db", "stopped"}}, want: silent},
			"an old report":       {rows: map[string][]string{native: row("stopped", 61)}, want: silent},
			"from before":         {rows: map[string][]string{native: row("stopped", 5)}, since: now - 5, want: silent},
			"started by hand":     {rows: map[string][]string{native: row("running", 5), old: row("stopped", 15)}, want: `pvestatd reports its guest as "running"`},
			"in a backup":         {rows: map[string][]string{native: row("prelaunch", 5)}, want: `pvestatd reports its guest as "prelaunch"`},
			"locked":              {rows: map[string][]string{native: row("stopped", 5)}, config: "lock: rollback\n", want: "its guest is locked (rollback)"},
			"without its setting": {rows: map[string][]string{native: row("stopped", 5)}, config: unreadable, want: "the configuration of its guest cannot be read: timeout"},
		} {
			src := lab()
			src.rows, src.files["nodes/node1/qemu-server/100.conf"] = c.rows, c.config
			require.Equal(t, c.want, feasible.New(src).WhyMayRun("vm:100", "node1", c.since), name)
		}
	})
}
