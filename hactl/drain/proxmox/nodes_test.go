package proxmox

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/historyquery"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

// The outputs in these tests are shortened from those of pve-manager 9.2.11 and qemu-server 9.2.6.

type owners map[uint32]store.Guest

func (o owners) Guests(context.Context) (store.Guests, error) { return store.Guests{ByID: o}, nil }

var guestOwners = owners{101: {Node: "node2", Type: store.GuestQemu}, 300: {Node: "node1", Type: store.GuestLXC}}

// withPrograms returns node1 of a cluster on which pvesh and systemctl are shell scripts, and a function that returns their
// calls. Its ssh passes the command to a local shell, after a login message.
func withPrograms(t *testing.T, pvesh, systemctl string) (Nodes, func() string) {
	t.Helper()
	dir := t.TempDir()
	calls := filepath.Join(dir, "calls")
	for name, script := range map[string]string{
		"pvesh":     `echo "pvesh $*" >>` + calls + "\n" + pvesh,
		"systemctl": `echo "systemctl $*" >>` + calls + "\n" + systemctl,
		"ssh":       `while [ "$1" != -- ]; do shift; done; echo "ssh $2" >>` + calls + `; shift 2; echo Welcome; exec sh -c "$*"`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	nodes := Nodes{
		Local:  "node1",
		Owners: guestOwners,
		Peers: func(context.Context) ([]historyquery.Peer, error) {
			return []historyquery.Peer{{Name: "node2", Address: "192.0.2.2"}}, nil
		},
	}
	return nodes, func() string {
		text, _ := os.ReadFile(calls)
		return string(text)
	}
}

func TestGuests(t *testing.T) {
	t.Run("asks only for lists with guests", func(t *testing.T) {
		nodes, calls := withPrograms(t, `echo "unable to get memory stat for 101" >&2
case $2 in
*qemu) echo '[{"name":"vm101","pid":561,"status":"running","vmid":101},{"lock":"suspended","status":"stopped","vmid":202}]' ;;
*) echo '[{"lock":"backup","status":"stopped","type":"lxc","vmid":"300"}]' ;;
esac`, "")
		guests := map[ha.SID]drain.Guest{}
		for _, node := range []string{"node1", "node2", "node3"} {
			listed, err := nodes.guests(t.Context(), node, store.Guests{ByID: guestOwners})
			require.NoError(t, err)
			maps.Copy(guests, listed)
		}
		require.Equal(t, map[ha.SID]drain.Guest{
			"vm:101": {Node: "node2", Name: "vm101", Running: true}, "vm:202": {Node: "node2", Lock: "suspended"}, "ct:300": {Node: "node1", Lock: "backup"},
		}, guests)
		require.ElementsMatch(t, []string{
			"ssh root@192.0.2.2", "pvesh get /nodes/node2/qemu --full 1 --output-format json", "pvesh get /nodes/node1/lxc --output-format json",
		}, strings.Split(strings.TrimSpace(calls()), "\n"))
	})
	for name, test := range map[string]struct{ script, want string }{
		"an error":  {"echo 'ipcc_send_rec[1] failed: Connection refused' >&2; exit 255", "cannot list the guests of node1: ipcc_send_rec[1] failed"},
		"no output": {"", "which is no list"},
		"null":      {"echo null", "which is no list"},
	} {
		t.Run(name+" is not an empty node", func(t *testing.T) {
			nodes, _ := withPrograms(t, test.script, "")
			err := nodes.Inspect(t.Context(), "node1")["node1"].Err
			require.ErrorContains(t, err, test.want)
		})
	}
}

func TestStorages(t *testing.T) {
	nodes, _ := withPrograms(t, `echo '[{"active":1,"enabled":1,"storage":"common"},{"active":0,"enabled":1,"storage":"broken"},`+
		`{"active":0,"enabled":0,"storage":"other"}]'`, "")
	storages, err := nodes.Storages(t.Context(), "node2")
	require.NoError(t, err)
	require.Equal(t, map[string]bool{"common": true, "broken": false}, storages)
}

func TestReboot(t *testing.T) {
	nodes, calls := withPrograms(t, "", `[ $1 = reboot ] || { echo stopping; exit 1; }`)
	boot, err := nodes.Boot(t.Context(), "node2")
	require.NoError(t, err)
	require.True(t, boot.Stopping)
	nodes.Owners = owners{}
	require.Equal(t, boot, nodes.Inspect(t.Context(), "node2")["node2"].Boot)

	require.Error(t, nodes.Reboot(t.Context(), "node2", "x; true"))
	require.NoError(t, nodes.Reboot(t.Context(), "node2", "00000000-0000-0000-0000-000000000000"))
	require.NotContains(t, calls(), "systemctl reboot", "the order was for another boot")
	require.NoError(t, nodes.Reboot(t.Context(), "node2", boot.ID))
	require.Contains(t, calls(), "systemctl reboot")
}

// The answers are those of systemd 257 and 252.
func TestNextBoot(t *testing.T) {
	const ended = "7475218a-d2e3-400d-8693-80bc86acd680"
	for name, test := range map[string]struct{ journalctl, want string }{
		"both boots are in the journal": {
			`[ "$2" = 7475218ad2e3400d869380bc86acd680+1 ] && echo dedd0777265141159b0bf8e0b27f150e`, "dedd0777-2651-4115-9b0b-f8e0b27f150e",
		},
		"one is missing":          {"echo 'No journal boot entry found for the specified boot' >&2; exit 1", ""},
		"the journal is volatile": {"echo 'Specifying boot ID or boot offset has no effect, no persistent journal was found.'", ""},
	} {
		t.Run(name, func(t *testing.T) {
			nodes, _ := withPrograms(t, "", "")
			dir := t.TempDir()
			writeFiles(t, dir, map[string]string{"journalctl": "#!/bin/sh\n" + test.journalctl + "\n"})
			t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
			next, err := nodes.NextBoot(t.Context(), "node2", ended)
			require.NoError(t, err)
			require.Equal(t, test.want, next)
		})
	}
	t.Run("a node that does not answer is asked again", func(t *testing.T) {
		nodes, _ := withPrograms(t, "", "")
		_, err := nodes.NextBoot(t.Context(), "node3", ended)
		require.ErrorContains(t, err, "cannot ask node3 for its boots")
	})
}

func TestBegin(t *testing.T) {
	for name, test := range map[string]struct {
		task         record.Task
		script, call string
		want         drain.Result
	}{
		"a live migration": {
			record.Task{Action: record.Migrate, SID: "vm:101", Node: "node2", Target: "node1", LocalDisks: true},
			"echo '2027-01-01 04:27:46 migration finished successfully (duration 00:00:12)'",
			"/nodes/node2/qemu/101/migrate --target node1 --online 1 --with-local-disks 1",
			drain.Result{Ended: true},
		},
		"a migration that fails with exit status 0": {
			record.Task{Action: record.Migrate, SID: "vm:101", Node: "node2", Target: "node1"},
			`echo '2027-01-01 04:29:53 ERROR: online migrate failure - remote command failed with exit code -1'
echo '2027-01-01 04:29:56 ERROR: migration finished with problems (duration 00:00:07)'; echo migration problems >&2`,
			"/nodes/node2/qemu/101/migrate --target node1 --online 1",
			drain.Result{Ended: true, Failed: true, Complaint: "online migrate failure - remote command failed with exit code -1"},
		},
		"a container": {
			record.Task{Action: record.Migrate, SID: "ct:300", Node: "node1", Target: "node2", LocalDisks: true},
			"exit 2", "/nodes/node1/lxc/300/migrate --target node2 --restart 1",
			drain.Result{Ended: true, Complaint: "exit status 2"},
		},
		"a shutdown that is refused": {
			record.Task{Action: record.Shutdown, SID: "vm:101", Node: "node2", Timeout: 180},
			"echo 'VM is paused - cannot shutdown' >&2; exit 29",
			"/nodes/node2/qemu/101/status/shutdown --timeout 180",
			drain.Result{Ended: true, Complaint: "VM is paused - cannot shutdown"},
		},
		"a start after the boot has done it": {
			record.Task{Action: record.Start, SID: "vm:101", Node: "node2"},
			"echo 'VM 101 already running' >&2",
			"/nodes/node2/qemu/101/status/start",
			drain.Result{Ended: true, Complaint: "VM 101 already running"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			nodes, calls := withPrograms(t, test.script, "")
			ctx, cancel := context.WithCancel(t.Context())
			job, err := nodes.Begin(ctx, test.task)
			cancel() // this must not end the task
			require.NoError(t, err)
			await.True(t, "the end of the task", func() bool { return job.Result().Ended })
			require.Equal(t, test.want, job.Result())
			require.Contains(t, calls(), "pvesh create "+test.call+"\n")
		})
	}
}
