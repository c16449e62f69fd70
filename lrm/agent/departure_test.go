package agent

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/process"
)

func TestCheckSSH(t *testing.T) {
	const direct, migration = "/usr/bin/ssh -o ConnectTimeout=10 root@main-node2 /bin/true", "/usr/bin/ssh -o ConnectTimeout=10 root@migration-node2 /bin/true"
	const lookup = "/usr/bin/ssh root@main-node2 pvecm mtunnel"
	for name, c := range map[string]struct {
		network, unreachable string
		calls                []string
	}{
		"reachable":                             {calls: []string{direct}},
		"unreachable":                           {unreachable: "main-node2", calls: []string{direct}},
		"with a migration network":              {network: "192.0.2.0/24", calls: []string{direct, lookup, migration}},
		"only the migration network works":      {network: "192.0.2.0/24", unreachable: "main-node2", calls: []string{direct}},
		"only the migration network has failed": {network: "192.0.2.0/24", unreachable: "migration-node2", calls: []string{direct, lookup, migration}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAPI(t, executing, map[string]string{"MIGRATION_NETWORK": c.network, "UNREACHABLE": c.unreachable})
			err := a.agent.CheckSSH("ct:200", "node2")
			if c.unreachable == "" {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, "node 'node2' cannot be reached by ssh (ssh: connect to host "+c.unreachable+" port 22: No route to host)")
			}
			require.Equal(t, c.calls, slices.DeleteFunc(a.recorded(t), func(call string) bool { return !strings.HasPrefix(call, "/usr/bin/ssh") }))
		})
	}
	t.Run("an unknown result prevents no move", func(t *testing.T) {
		m := newMachine(t, func(c *Config) { c.Action = []string{"false"} })
		require.NoError(t, m.agent.CheckSSH("ct:200", "node2"))
		require.Contains(t, m.log.text()[0], "is not checked")
	})
}

func TestCheckHandOver(t *testing.T) {
	const storages = "rbd: ceph\n\nrbd: mapped\n\tkrbd 1\n\nnfs: nas\n\tnodes node1\n\nlvmthin: thin\n"
	for name, c := range map[string]struct {
		sid          ha.SID
		config, want string
		lost         []string
	}{
		"librbd":                   {sid: "vm:100", config: "scsi0: ceph:a\nefidisk0: ceph:b\nide2: none,media=cdrom\n", lost: []string{"ceph"}},
		"krbd that works":          {sid: "vm:100", config: "scsi0: mapped:a\n"},
		"a shared bind mount":      {sid: "ct:100", config: "rootfs: ceph:a\nmp0: /srv,mp=/srv,shared=1\n"},
		"krbd":                     {sid: "vm:100", config: "scsi0: mapped:a\n", lost: []string{"mapped"}, want: "scsi0 is mapped with krbd"},
		"a TPM on RBD":             {sid: "vm:100", config: "scsi0: ceph:a\ntpmstate0: ceph:b\n", lost: []string{"ceph"}, want: "tpmstate0 is mapped with krbd"},
		"a container on RBD":       {sid: "ct:100", config: "rootfs: ceph:a\n", lost: []string{"ceph"}, want: "rootfs is mapped with krbd"},
		"an unused local disk":     {sid: "vm:100", config: "scsi0: ceph:a\nunused0: thin:b\n", want: "unused0 is not on shared storage"},
		"a storage of other nodes": {sid: "vm:100", config: "scsi0: nas:a\n", want: "'nas' is not enabled on node 'node2'"},
		"a backup":                 {sid: "vm:100", config: "lock: backup\nscsi0: ceph:a\n", want: "it is locked (backup)"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, func(c *Config) { c.Paths.Proc = "/proc" })
			m.files.Set("storage.cfg", storages)
			m.files.Set(map[string]string{"vm": "nodes/node1/qemu-server/100.conf", "ct": "nodes/node1/lxc/100.conf"}[c.sid.Type()], c.config)
			err := m.agent.CheckHandOver(c.sid, "node2", c.lost)
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}

func TestCgroupRoot(t *testing.T) {
	require.Equal(t, "/sys/fs/cgroup", cgroupRoot(process.Mounts{{Point: "/sys/fs/cgroup", Type: "cgroup2"}}))
	hybrid := process.Mounts{{Point: "/sys/fs/cgroup", Type: "tmpfs"}, {Point: "/sys/fs/cgroup/unified", Type: "cgroup2"}}
	require.Equal(t, "/sys/fs/cgroup/unified", cgroupRoot(hybrid))
}
