package hactl_test

import (
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
)

func TestContainerOfRelease93RaisesNoAlarm(t *testing.T) {
	archive, err := txtar.ParseFile("testdata/container-of-9-3.txtar")
	require.NoError(t, err)
	s := soundSite(t)
	s.service("ct:200", "node1", "")
	for _, f := range archive.Files {
		s.files[f.Name] = string(f.Data)
	}
	require.Empty(t, s.call(0, "lint"))
	s.requireHealthy()
	require.Nil(t, s.finding("start-unknown"))
}

func TestLintFailsOnlyForMoreThanANote(t *testing.T) {
	s := soundSite(t)
	s.service("vm:100", "node3", "")
	lint := func(wantExit int, call, want string) {
		t.Helper()
		out, exit := s.run(call)
		require.Equal(t, wantExit, exit, out)
		require.Contains(t, out, want)
	}
	s.files[vm100] = "scsi0: ceph:a\nnewer-setting: 1\n"
	lint(0, "lint", "100.conf:2: the setting 'newer-setting' is not known (note)")
	lint(0, "lint --json", "unknown-word")
	s.requireHealthy()

	s.files[vm100] += "Scsi1: thin:b\n"
	lint(1, "lint", "100.conf:3: Proxmox VE cannot use 'Scsi1'")

	s.files["ha/go-risks.cfg"] = "guest-files vm:100 Known.\n"
	lint(0, "lint", "(accepted)")
}

func TestLintNamesAMisspelledKey(t *testing.T) {
	const storage, replication = "storage.cfg", "replication.cfg"
	for _, test := range []struct {
		file, section, line, meant string
		severity                   doctor.Severity // "": no finding
	}{
		{storage, "lvm: san", "Shared 1", "shared", doctor.Warning},
		{storage, "lvm: san", "share 1", "shared", doctor.Warning},
		{storage, "lvm: san", "node a,b", "nodes", doctor.Warning},
		{storage, "lvm: san", "NDOES a,b", "nodes", doctor.Warning},
		{storage, "lvm: san", "disabled", "disable", doctor.Warning},
		{storage, "lvm: san", "snapshot_as_volume_chain 1", "snapshot-as-volume-chain", doctor.Warning},
		{storage, "plugin: san", "Shared 1", "shared", doctor.Warning},
		{storage, "plugin: san", "node a", "nodes", doctor.Note},
		{replication, "local: 900-0", "Target node1", "target", doctor.Warning},
		{"mapping/pci.cfg", "gpu", "maps node=node1", "map", doctor.Warning},
		{storage, "cifs: san", "share guests", "", ""},
		{storage, "glusterfs: san", "server2 192.0.2.9", "", ""},
		{storage, "zfs: san", "freenas_user root", "", ""},
		{storage, "plugin: san", "servers a,b", "", ""},
	} {
		t.Run(test.section+" "+test.line, func(t *testing.T) {
			s := soundSite(t)
			s.service("vm:100", "node3", "scsi0: ceph:a")
			s.files[test.file] = test.section + "\n\t" + test.line + "\n\n" + s.files[test.file]
			out, exit := s.run("lint")
			require.Equal(t, test.severity == doctor.Warning, exit != 0, out)
			if test.severity == "" {
				require.Empty(t, out)
				return
			}
			require.Regexp(t, "^/etc/pve/"+test.file+":2: .*did you mean '"+test.meant+"'", out)
		})
	}
}
