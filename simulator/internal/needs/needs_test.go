package needs_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pveha/simulator/internal/needs"
)

// Each guest is on node1. The refusals are those of a start on node2 after a recovery, of a relocation to
// there, and of a live migration.
func TestRefusals(t *testing.T) {
	site := needs.Site{
		Storages: "# all\nrbd: ceph\n\nnfs: own\n\tnodes node1\n\nnfs: old\n\tdisable\n\nlvm: san\n\tshared 1\n\nlvmthin: thin\n\nzfspool: tank\n",
		Jobs:     "local: 100-0\n\ttarget node2\n",
	}
	const none, missing, elsewhere, cpus = "<nil>", "does not exist", "is not available on node 'node2'", "MAX 4 vcpus"
	for line, want := range map[string][3]string{
		"scsi0=ceph:a":                     {none, none, none},
		"scsi0=san:a":                      {none, none, none},
		"scsi0=tank:a":                     {none, none, none},
		"usb0=host=10c4:ea60":              {none, none, none},
		"scsi0=/dev/sdb,shared=1":          {none, none, none},
		"scsi0=own:a":                      {elsewhere, elsewhere, elsewhere},
		"scsi0=old:a":                      {"disabled", "disabled", "disabled"},
		"scsi0=gone:a":                     {missing, missing, missing},
		"scsi0=thin:a":                     {missing, none, none},
		"scsi0=tank:a,replicate=0":         {missing, none, none},
		"scsi0=/dev/sdb":                   {none, "local file", "local file"},
		"ide2=local:iso/a.iso,media=cdrom": {none, "local cdrom", "local cdrom"},
		"hostpci0=01:00":                   {none, none, "VFIO"},
		"cores=8":                          {cpus, none, cpus},
	} {
		key, value, _ := strings.Cut(line, "=")
		g, to := needs.Guest{ID: "100", VM: true, Lines: map[string]string{key: value}, Disks: "node1"}, needs.Node{Name: "node2", CPUs: 4}
		for i, err := range []error{site.Start(g, to), site.Move(g, "node1", to, false), site.Move(g, "node1", to, true)} {
			assert.Contains(t, fmt.Sprint(err), want[i], line)
		}
	}
}
