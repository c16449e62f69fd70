package quiesce

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/remains"
)

const apiDaemon = "/system.slice/pvedaemon.service"

func title(kind, id string) string {
	return "task UPID:node1:0000A1B2:0001C3D4:6950AA00:" + kind + ":" + id + ":root@pam:"
}

func TestTasks(t *testing.T) {
	t.Parallel()
	t.Run("task ends unless it is known to leave managed guests alone", func(t *testing.T) {
		t.Parallel()
		managed := []ha.SID{"vm:100", "ct:200"}
		for _, c := range []struct {
			title string
			end   bool
			guest ha.SID
		}{
			{title("vzdump", ""), true, ""},
			{title("vzdump", "100"), true, "vm:100"},
			{title("vzdump", "200") + "    ", true, "ct:200"},
			{title("vzdump", "900"), false, ""},
			{title("qmstart", "1000"), false, ""},
			{title("qmstart", "another-form"), true, ""},
			{title("qmmove", "900-scsi1>100-unused0"), true, "vm:100"},
			{title("move_volume", "200-mp0>900-mp1"), true, "ct:200"},
			{title("qmmove", "900-scsi1>901-scsi1"), false, ""},
			{title("qmclone", "100"), true, "vm:100"},
			{title("vzclone", "900"), true, ""},
			{title("imgcopy", ""), true, ""},
			{title("imgdel", "100@ceph"), true, "vm:100"},
			{title("imgdel", "900@ceph"), false, ""},
			{title("imgdel", "local"), false, ""},
			{title("vncshell", ""), false, ""},
			{title("vncproxy", "100"), false, ""},
			{title("aptupdate", ""), false, ""},
			{title("stopall", ""), false, ""},
			{title("srvreload", "networking"), false, ""},
			{title("cephcreatepool", "100"), false, ""},
			{title("hamaintenance", "node1"), false, ""},
			{title("clustercreate", "100"), false, ""},
			{title("clusterjoin", ""), false, ""},
			{title("auth-realm-sync", "ldap"), false, ""},
			{title("auth-realm-sync-test", "ldap"), false, ""},
			{title("invented", "100"), true, ""},
			{title("invented", "900"), true, ""},
			{"task UPID:node1:0000A1B2:0001C3D4:6950AA00:vzdump:10", true, ""},
			{"task pve-vm900-virtiofs0", false, ""},
			{"grep " + title("vzdump", ""), false, ""},
			{"", false, ""},
		} {
			require.Equal(t, c.end, MustEndTask(c.title, managed), c.title)
			guest, _ := judgeTask(c.title, managed)
			require.Equal(t, c.guest, guest, c.title)
		}
	})

	t.Run("command ends if it names a managed guest", func(t *testing.T) {
		t.Parallel()
		for line, want := range map[string]bool{
			"/usr/bin/perl -T /usr/sbin/pct fstrim 200":                      true,
			"/usr/bin/perl -T /usr/sbin/pct fstrim --ignore-mountpoints 200": true,
			"/usr/bin/perl -T /usr/sbin/pct fsck --force 1 200":              true,
			"/usr/bin/perl /usr/sbin/qm disk import 100 image.raw ceph":      true,
			"/usr/bin/perl /usr/sbin/qm shutdown 900 --timeout 100":          false,
			"/usr/bin/perl /usr/sbin/qm mtunnel":                             false,
			"/usr/bin/perl /usr/sbin/qm status 100":                          false,
			"watch qm status 100":                                            false,
			"/usr/bin/perl -T":                                               false,
			"":                                                               false,
		} {
			require.Equal(t, want, commandConcerns(strings.Fields(line), []ha.SID{"vm:100", "ct:200"}), line)
		}
	})

	t.Run("orphan ends with its task", func(t *testing.T) {
		t.Parallel()
		n := newNode(t)
		orphanOf := func(title string) int {
			task, orphan := n.shell("echo $(sleep 600 >/dev/null & echo $!); exec sleep 600")
			n.show(task, apiDaemon, title)
			return n.show(number(t, orphan), apiDaemon, "/bin/sh", "/var/lib/vz/snippets/hook")
		}
		ended, spared := orphanOf(title("vzdump", "")), orphanOf(title("vzdump", "900"))
		_, err := n.silence(t.Context())
		require.NoError(t, err)
		require.False(t, lives(t, ended))
		require.True(t, lives(t, spared))
	})

	// A worker of pvedaemon is the parent of the tasks that it has started, and makes synchronous calls itself.
	t.Run("shell outlives the worker that has started it", func(t *testing.T) {
		t.Parallel()
		n := newNode(t)
		lock := filepath.Join(t.TempDir(), "lock-100.conf")
		n.held = map[ha.SID][]string{"vm:100": {lock}}
		worker, said := n.shell("exec 3>" + lock + "; setsid sh -c 'tail --pid " + strconv.Itoa(os.Getpid()) + " -f /dev/null & echo $$ $!; wait' 3>&- & wait")
		n.show(worker, apiDaemon, "pvedaemon worker")
		shell := n.show(number(t, strings.Fields(said)[0]), apiDaemon, title("vncshell", ""))
		upgrade := n.show(number(t, strings.Fields(said)[1]), apiDaemon, "apt", "dist-upgrade")
		holder, _ := n.shell("exec 3>" + lock + "; echo; exec sleep 600")
		n.show(holder, apiDaemon, title("qmcreate", "900")) // it imports a disk of VM 100

		_, err := n.silence(t.Context())
		require.NoError(t, err)
		require.False(t, lives(t, worker))
		require.False(t, lives(t, holder))
		require.True(t, lives(t, shell))
		require.True(t, lives(t, upgrade))
	})

	t.Run("guest that a backup has locked counts as stopped", func(t *testing.T) {
		t.Parallel()
		n := newNode(t)
		job, _ := n.shell("cd " + t.TempDir() + "; mkdir vzdump; exec 3>vzdump/lxc-200.log; echo; exec sleep 600")
		n.show(job, apiDaemon, title("vzdump", ""))
		stopped, err := n.silence(t.Context())
		require.NoError(t, err)
		require.Equal(t, []ha.SID{"ct:200"}, stopped, "its lock has to be removed later")
	})

	t.Run("volumes that a task has mounted must be free", func(t *testing.T) {
		t.Parallel()
		for _, c := range []struct {
			process, point string
			checked        bool
		}{
			{title("vzdump", ""), "/mnt/vzsnap0", true},
			{title("vzdump", "200"), "/mnt/vzsnap0/srv", true},
			{title("vzclone", "200"), "/var/lib/lxc/900/.copy-volume-2", true},
			{"tar", "/mnt/vzsnap0", true}, // of a job that was killed earlier
			{title("vzdump", "900"), "/mnt/vzsnap0", false},
			{title("vzdump", ""), "/mnt/backups", false},
		} {
			n := newNode(t)
			n.put(n.start(apiDaemon, c.process), "mountinfo", ownMount+"90 25 252:0 / "+c.point+" rw - ext4 /dev/rbd0 rw\n")
			r := &run{Quiescer: Quiescer{Guests: n, Proc: n.proc}, guests: []ha.SID{"ct:200"}, members: map[remains.Process]*member{}}
			require.NoError(t, r.scan())
			host, err := r.proc().Mounts(1)
			require.NoError(t, err)
			devices := r.volumes.ofContainers(host)
			if c.checked {
				require.Len(t, devices, 1, c)
				require.Equal(t, "252:0", devices[0].number, c)
			} else {
				require.Empty(t, devices, c)
			}
		}
	})
}

func number(t *testing.T, text string) int {
	n, err := strconv.Atoi(text)
	require.NoError(t, err)
	return n
}
