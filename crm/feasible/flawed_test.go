package feasible_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

func TestARejectedDiskIsARiskThatTheMasterIgnores(t *testing.T) {
	for _, way := range []feasible.Way{feasible.Recovery, feasible.Relocation, feasible.Migration} {
		a := lab().ask("vm:100", "scsi0: local-lvm:vm-100-disk-0,discrad=on", "node2", way)
		require.Len(t, a.Reasons, 1)
		require.True(t, a.Reasons[0].Risk)
		require.Zero(t, placement.FitOf(a))
	}
}

func TestExamineNamesFlawedLines(t *testing.T) {
	const file = "nodes/node1/qemu-server/100.conf"
	c := lab()
	c.files[file] = "cores: 2\nscsi0: ceph:a,discrad=on\nscsi1: ceph:b,turbo=1\n\n[old]\nscsi0: ceph:a,discrad=on\n"
	var found []feasible.Problem
	for _, p := range feasible.Examine(c.Read, map[ha.SID]string{"vm:100": "node1"}).Problems {
		if p.File == file {
			found = append(found, p)
		}
	}
	require.Equal(t, []feasible.Problem{
		{File: file, Line: 2, SID: "vm:100", Text: "Proxmox VE cannot use 'scsi0': 'discrad' appears to be a misspelling of 'discard'"},
		{File: file, Line: 3, SID: "vm:100", Text: "the option 'turbo' is not known", Foreign: true},
	}, found)
}
