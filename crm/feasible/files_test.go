package feasible_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

func TestFilesOfANode(t *testing.T) {
	for _, want := range []struct {
		sid        ha.SID
		config, id string
		present    feasible.Verdict
	}{
		{"vm:100", "ide2: local:iso/setup.iso,media=cdrom", "local:iso/setup.iso", feasible.Yes},
		{"vm:100", "hookscript: local:snippets/hook.pl", "local:snippets/hook.pl", feasible.Yes},
		{"vm:100", "serial0: /dev/ttyS0", "/dev/ttyS0", feasible.Unknown}, // it may be another device
		{"ct:100", "dev0: /dev/ttyUSB0,gid=20", "/dev/ttyUSB0", feasible.Unknown},
		{"ct:100", "dev0: /dev/dri/renderD128,gid=104", "/dev/dri/renderD128", feasible.Yes},
		{"ct:100", "dev0: /dev/nvidia0", "/dev/nvidia0", feasible.Yes},
		{"ct:100", "dev0: /dev/net/tun", "/dev/net/tun", feasible.Yes},
		{"ct:100", "mp0: /srv/media,mp=/media", "/srv/media", feasible.Unknown},
		{"ct:100", "mp0: /srv/media,mp=/media,shared=1", "/srv/media", feasible.Yes},
	} {
		c := lab()
		c.lrms["node2"].Conditions.Files = map[string]ha.Condition{want.id: {}}
		c.lrms["node3"].Conditions.Files = map[string]ha.Condition{want.id: {Fault: "it does not exist"}}
		c.files["storage.cfg"] = "dir: local\n\tpath /var/lib/vz\n"
		require.Equal(t, want.present, c.ask(want.sid, want.config, "node2", feasible.Recovery).Verdict, want.config)
		require.Equal(t, feasible.No, c.ask(want.sid, want.config, "node3", feasible.Recovery).Verdict, want.config)

		c.lrms["node3"].Timestamp -= 3600
		require.NotEqual(t, feasible.No, c.ask(want.sid, want.config, "node3", feasible.Recovery).Verdict, "an old report: %s", want.config)
	}
}

func TestSourcesOfMountEntries(t *testing.T) {
	for source, present := range map[string]feasible.Verdict{
		"/dev/dri":     feasible.Yes,
		"/lib/modules": feasible.Yes,
		"/dev/ttyUSB0": feasible.Unknown, // it may be another device
		"/srv/media":   feasible.Unknown, // it may be an empty mount point
	} {
		config := "lxc.mount.entry: " + source + " mnt none bind"
		c := lab()
		require.Equal(t, feasible.Unknown, c.ask("ct:100", config, "node2", feasible.Recovery).Verdict, "without a report: %s", source)

		c.lrms["node2"].Conditions.Files = map[string]ha.Condition{source: {}}
		c.lrms["node3"].Conditions.Files = map[string]ha.Condition{source: {Fault: "it does not exist"}}
		require.Equal(t, present, c.ask("ct:100", config, "node2", feasible.Recovery).Verdict, source)
		require.True(t, c.ask("ct:100", config, "node3", feasible.Recovery).Reasons[0].Risk, source)
	}
}

func TestDisksStayOnTheOrigin(t *testing.T) {
	c := lab()
	c.files["nodes/node1/qemu-server/100.conf"] = "scsi0: local-lvm:vm-100-disk-0"
	for node, lacksDisks := range map[string]bool{"node1": true, "node2": false, "node3": true} {
		a := feasible.New(c).Ask(feasible.Question{SID: "vm:100", From: "node1", To: node, Way: feasible.Relocation, Origin: "node2"})
		require.Equal(t, lacksDisks, a.LacksDisks(), node)
		require.Equal(t, lacksDisks, a.Verdict == feasible.No, node)
		require.False(t, a.IsOwnDefect())
	}
}

func TestWhatAMoveOfTheConfigurationLeavesBehind(t *testing.T) {
	for config, leavesData := range map[string]bool{
		"scsi0: ceph:vm-100-disk-0\nide2: local:iso/a.iso,media=cdrom": false,
		"scsi0: /dev/disk/by-id/wwn-0x5000,shared=1":                   false,
		"scsi0: tank:vm-100-disk-0":                                    true, // it has a replica
		"scsi0: plugin:vm-100-disk-0":                                  true,
		"scsi0: /dev/sdb":                                              true,
		unreadable:                                                     true,
	} {
		require.Equal(t, leavesData, lab().ask("vm:100", config, "node2", feasible.Recovery).LeavesData, config)
	}
}
