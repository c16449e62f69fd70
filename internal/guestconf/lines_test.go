package guestconf_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/guestconf"
)

func TestCurrent(t *testing.T) {
	const text = "#a: b\ncores: 1\r\ncores:2 \ncores:\n name: x\nno setting\nlxc.cgroup2.devices.allow = c 1:2\n\n[PENDING]\ncores: 4\n"
	require.Equal(t, map[string]string{"cores": "2", "lxc.cgroup2.devices.allow": "c 1:2"}, maps.Collect(guestconf.Current(text)))
}

func TestSnapshots(t *testing.T) {
	snapshots := map[int]string{}
	for l := range guestconf.Lines("a: 1\n[pve:pending]\na: 2\n[special:cloudinit]\na: 3\n[old]\na: 4") {
		snapshots[l.Number] = l.Section.Snapshot()
	}
	require.Equal(t, map[int]string{1: "", 3: "", 5: "", 7: "old"}, snapshots)
}

func TestOnlyPathsAreDeclaredShared(t *testing.T) {
	for value, want := range map[string]bool{"/srv,shared=yes": true, "volume=/srv,shared=1": true, "/srv": false, "cdrom,shared=1": false, "lvm:a,shared=1": false} {
		require.Equal(t, want, guestconf.ParseVolume("mp0", value).Shared, value)
	}
}
