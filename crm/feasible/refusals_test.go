package feasible_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/testbed/kit/golden"
)

func TestRefusals(t *testing.T) {
	// Each rule has a VM that it refuses on node3, which has no replica, and the mildest way in which it does.
	t.Run("each refusal is given", func(t *testing.T) {
		const job, replicated = "local: 100-0\n\ttarget node3\n", "scsi0: zfs:vm-100-disk-0"
		examples := map[string]struct {
			config, jobs string
			way          feasible.Way
		}{
			"storage-missing":     {config: "scsi0: gone:a"},
			"storage-disabled":    {config: "scsi0: old:a"},
			"storage-elsewhere":   {config: "scsi0: tank:a"},
			"storage-inactive":    {config: "scsi0: away:a"},
			"content":             {config: "scsi0: isos:a"},
			"local-disk":          {config: replicated},
			"local-path":          {config: "scsi0: /dev/sdb", way: feasible.Relocation},
			"local-image":         {config: "cdrom: local:iso/a.iso", way: feasible.Relocation},
			"foreign-volume":      {config: "unused0: local-lvm:vm-101-disk-0", way: feasible.Relocation},
			"linked-clone":        {config: "unused0: local:900/base-900-disk-0.qcow2/100/vm-100-disk-0.qcow2", way: feasible.Relocation},
			"snapshot":            {config: "[old]\nscsi0: local-lvm:vm-100-disk-0", way: feasible.Relocation},
			"snapshot-live":       {config: "[old]\n" + replicated, way: feasible.Migration},
			"replication-removed": {config: replicated, jobs: job + "\tremove_job local\n", way: feasible.Relocation},
			"replication-fails":   {config: replicated + "\nunused0: local-lvm:vm-100-disk-1", jobs: job, way: feasible.Relocation},
			"mapping-missing":     {config: "usb0: mapping=none"},
			"mapping-elsewhere":   {config: "usb0: mapping=dongle"},
			"mapped-live":         {config: "hostpci0: mapping=nic", way: feasible.Migration},
			"pci-live":            {config: "hostpci0: 01:00", way: feasible.Migration},
			"pci-taken":           {config: "hostpci0: mapping=nic"},
			"zone":                {config: "net0: virtio,bridge=vnet7"},
			"bridge":              {config: "net0: virtio,bridge=vmbr1"},
			"cpus":                {config: "cores: 5"},
			"machine":             {config: "machine: pc-q35-10.0", way: feasible.Relocation},
			"state-live":          {config: "amd-sev: type=std", way: feasible.Migration},
			"clipboard-live":      {config: "vga: std,clipboard=vnc\nmachine: pc-q35-9.2", way: feasible.Migration},
			"replica-live":        {config: "scsi0: ceph:a", jobs: "local: 100-0\n\ttarget node2\n\tdisable\n", way: feasible.Migration},
			"ivshmem":             {config: "ivshmem: size=32", way: feasible.Relocation},
			"file-missing":        {config: "ide2: local:iso/gone.iso,media=cdrom"},
			"template":            {config: "template: 1"},
		}
		for _, refusal := range feasible.Refusals {
			example, found := examples[refusal.Name]
			require.True(t, found, refusal.Name)
			c := lab()
			c.files["storage.cfg"] += "\nzfspool: zfs\n\nnfs: away\n"
			c.rows["pve-storage-9.0/node3/zfs"] = []string{ago(12)}
			c.files["mapping/pci.cfg"], c.files["replication.cfg"] = "nic\n\tmap node=node3,path=0000:01:00.0\n", example.jobs
			c.published["node1/version-info"], c.published["node3/version-info"] = `{"release":"9.1"}`, `{"release":"8.4"}`
			c.lrms["node3"].Conditions.Files = map[string]ha.Condition{"local:iso/gone.iso": {Fault: "it does not exist"}}
			a := c.ask("vm:100", example.config, "node3", example.way)
			if refusal.Name == "pci-taken" {
				require.Equal(t, feasible.Yes, a.Verdict, "the master does not go by it")
				c.files["nodes/node3/qemu-server/101.conf"] = example.config
				a = feasible.New(c).Free(feasible.Question{SID: "vm:100", From: "node1", To: "node3"}, func(yield func(ha.SID, string) bool) { yield("vm:101", "node3") })
			}
			if refusal.Name == "replica-live" || refusal.Name == "ivshmem" {
				require.NotEqual(t, feasible.No, a.Verdict, "HA forces the move")
				a = feasible.New(c).AskUnforced(feasible.Question{SID: "vm:100", From: "node1", To: "node3", Way: example.way})
			}
			if refusal.Name == "template" {
				require.Equal(t, feasible.Yes, a.Verdict, "the master does not go by it")
				a = feasible.New(c).Startable("vm:100", "node1")
			}
			assert.True(t, slices.ContainsFunc(a.Reasons, func(r feasible.Reason) bool { return r.Rule == refusal.Name }), "%s: %v", refusal.Name, a)
			assert.NotContains(t, short(a), "%!")
			if example.way != feasible.Recovery {
				assert.NotEqual(t, feasible.No, c.ask("vm:100", example.config, "node3", example.way-1).Verdict, refusal.Name)
			}
		}
	})

	t.Run("manual has the refusals", func(t *testing.T) {
		table := "| rule | when | where Proxmox VE refuses |\n|---|---|---|\n"
		for _, r := range feasible.Refusals {
			table += fmt.Sprintf("| %#q | %s | %s |\n", r.Name, platform.Text(r.When), r.Source)
		}
		golden.Section(t, "../../docs/reference/predictions.md", "refusals", table)
	})
}
