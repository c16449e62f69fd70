package hactl_test

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
)

func TestCheckWarnsOfAFullDisk(t *testing.T) {
	s, free := soundSite(t), uint64(2<<30)
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(root+"/var/lib/pve-cluster", 0o755))
	s.machine = func(context.Context) *doctor.Machine {
		return &doctor.Machine{Root: root, Space: func(string) (uint64, uint64, error) { return free, 100 << 30, nil }}
	}
	out, exit := s.run("status --check")
	require.Zero(t, exit, out)
	free = 0
	out, exit = s.run("status --check")
	require.Equal(t, 1, exit)
	require.Contains(t, out, "disk is full or nearly full: node1")
}
