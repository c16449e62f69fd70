package agent

import (
	"context"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

const (
	leftVolume        = "san:vm-100-disk-0"
	leftDisk          = "scsi0: " + leftVolume + "\n"
	handedConfig      = "nodes/node2/qemu-server/100.conf"
	container201Alive = "0: 00000002 00000000 00010000 0001 01 1 @/var/lib/lxc/201/command\n"
)

// leftBehind is node1 with a deactivator. Its guests are those of testdata/perl/PVE/Cluster.pm.
type leftBehind struct {
	*api
	t           *testing.T
	deactivator *Deactivator
	guests      map[uint32]store.Guest
	failed      string // a storage
	now         time.Time
}

func newLeftBehind(t *testing.T) *leftBehind {
	l := &leftBehind{t: t, now: time.Now(), guests: map[uint32]store.Guest{
		100: {Node: "node2", Type: store.GuestQemu},
		200: {Node: "node2", Type: store.GuestLXC},
		201: {Node: "node1", Type: store.GuestLXC},
	}}
	proc := t.TempDir()
	l.api = newAPI(t, executing, map[string]string{"VOLUMES": leftVolume, "SOCKETS": put(t, "", proc, "net", "unix")})
	l.agent.cfg.Paths.Proc = proc
	l.files.Text["nodes/node1/qemu-server/100.conf"] = leftDisk
	l.files.Text["nodes/node2/lxc/200.conf"] = "rootfs: san:vm-200-disk-0\n"
	l.files.Text["nodes/node1/lxc/201.conf"] = "rootfs: san:vm-201-disk-0\n"
	l.deactivator = NewDeactivator(DeactivatorConfig{
		Agent:    l.agent.cfg,
		Guests:   func(context.Context) (store.Guests, error) { return store.Guests{ByID: l.guests}, nil },
		HasFault: func(storage string) bool { return storage == l.failed },
	})
	return l
}

func afterHandOver(t *testing.T) *leftBehind {
	l := newLeftBehind(t)
	require.NoError(t, l.agent.HandOver("vm:100", "node2"))
	return l
}

// step runs the next check, and reports whether it has called the API.
func (l *leftBehind) step() bool {
	require.NoError(l.t, os.RemoveAll(l.record))
	l.now = l.now.Add(markerInterval)
	l.deactivator.step(l.t.Context(), func() time.Time { return l.now })
	_, err := os.Stat(l.record)
	return err == nil
}

func TestVolumesAreDeactivatedWhenTheStorageReturns(t *testing.T) {
	l := afterHandOver(t)
	l.failed = "san"
	require.False(t, l.step())
	require.Empty(t, l.log.text())

	l.deactivator = NewDeactivator(l.deactivator.cfg) // the LRM restarts
	l.failed = "another"
	require.True(t, l.step())
	require.Contains(t, l.recorded(t), "deactivate_volumes "+leftVolume)
	require.NoFileExists(t, l.agent.actionLock("vm:100"), "no command has to wait for it")

	l.deactivator.cfg.Guests = nil // an idle check does not use the cluster
	require.False(t, l.step())
}

func TestHandOverNeedsNoMarker(t *testing.T) {
	l := newLeftBehind(t)
	put(t, "not a directory", l.agent.markerDir())
	require.NoError(t, l.agent.HandOver("vm:100", "node2"))
	require.Contains(t, l.files.Text, handedConfig)
	require.Contains(t, l.log.text()[0], deactivationRemedy)
}

func TestFailedDeactivationIsRepeatedAndLoggedOnce(t *testing.T) {
	l := afterHandOver(t)
	t.Setenv("BUSY_VOLUME", leftVolume)
	var attempts []int
	for check := range 200 {
		if l.step() {
			attempts = append(attempts, check)
		}
	}
	require.Equal(t, []int{0, 1, 3, 7, 15, 31, 63, 123, 183}, attempts)
	require.Len(t, l.log.text(), 1)
	require.Contains(t, l.log.text()[0], "in use")
	require.Contains(t, l.log.text()[0], deactivationRemedy)

	t.Setenv("BUSY_VOLUME", "")
	l.agent.requestDeactivation("vm:100")
	require.True(t, l.step(), "a new request does not inherit the pause")
	require.NoFileExists(t, l.agent.marker("vm:100"))
}

func TestRequestDuringADeactivationIsKept(t *testing.T) {
	l := afterHandOver(t)
	require.NoError(t, os.Chtimes(l.agent.marker("vm:100"), time.Time{}, l.now.Add(-time.Hour)))
	l.deactivator.cfg.HasFault = func(string) bool {
		l.agent.requestDeactivation("vm:100")
		return false
	}
	require.True(t, l.step())
	require.FileExists(t, l.agent.marker("vm:100"))
}

func TestDeactivationWaitsForTasks(t *testing.T) {
	l := afterHandOver(t)
	for _, name := range []string{l.paths.configLock("vm:100"), l.paths.migrationLock("vm:100")} {
		flock, err := os.Open(put(t, "", name))
		require.NoError(t, err)
		require.NoError(t, syscall.Flock(int(flock.Fd()), syscall.LOCK_EX))
		require.False(t, l.step(), name)
		require.NoError(t, flock.Close())
	}
	l.files.Text[handedConfig] = "lock: migrate\n" + leftDisk
	require.False(t, l.step(), "it may be arriving")
	l.files.Text[handedConfig] = "lock: backup\n" + leftDisk
	require.True(t, l.step(), "that task is on another node")

	l.deactivator.AddContainers([]ha.SID{"ct:201"})
	rebooting := true
	l.deactivator.agent.cfg.Units = func(context.Context, ...string) (bool, error) { return rebooting, nil }
	require.False(t, l.step())
	rebooting = false
	l.files.Text["nodes/node1/lxc/201.conf"] += "lock: mounted\n"
	require.False(t, l.step())
	require.FileExists(t, l.agent.marker("ct:201"))
}

func TestRemovedGuestIsReportedOnce(t *testing.T) {
	l := afterHandOver(t)
	delete(l.guests, 100)
	require.False(t, l.step())
	require.False(t, l.step())
	require.Len(t, l.log.text(), 1)
	require.Contains(t, l.log.text()[0], deactivationRemedy)
}

func TestVolumesOfStoppedContainersAreDeactivated(t *testing.T) {
	l := newLeftBehind(t)
	put(t, container201Alive, os.Getenv("SOCKETS"))
	go l.deactivator.Run(t.Context())
	l.deactivator.AddContainers([]ha.SID{"ct:200", "ct:201", "vm:100"})
	await.True(t, "the removal of the markers", func() bool {
		markers, err := os.ReadDir(l.agent.markerDir())
		return err == nil && len(markers) == 0
	})
	require.Equal(t, "lock_config 200, kill_dhclients 200, deactivate_volumes "+leftVolume, l.callsAfterSetUp(t))
}

func (a *api) callsAfterSetUp(t *testing.T) string {
	calls := a.recorded(t)
	return strings.Join(calls[slices.Index(calls, "cfs_update")+1:], ", ")
}

func TestDeactivateAction(t *testing.T) {
	const deactivated = "lock_config 100, deactivate_volumes " + leftVolume
	for name, c := range map[string]struct {
		sid                             ha.SID
		variable, value, calls, failure string
	}{
		"running VM":          {"vm:100", "RUNNING_VM", "100", "lock_config 100", ""},
		"running container":   {"ct:201", "GUEST_LOCK", "", "lock_config 201", ""},
		"unknown guest":       {"vm:999", "GUEST_LOCK", "", "", "it is not in the list of guests"},
		"locked elsewhere":    {"vm:100", "GUEST_LOCK", "backup", deactivated, ""},
		"locked here":         {"ct:201", "GUEST_LOCK", "backup", "", "it is locked (backup)"},
		"arriving":            {"vm:100", "GUEST_LOCK", "migrate", "", "it is locked (migrate)"},
		"lost storage":        {"vm:100", "VOLUMES", "lvm:disk", "", "storage 'lvm' is not active"},
		"CD on a lost NAS":    {"vm:100", "VOLUMES", leftVolume + " nfs:iso", deactivated + " nfs:iso", ""},
		"foreign storage":     {"vm:100", "VOLUMES", leftVolume + " elsewhere:disk", deactivated, ""},
		"unknown storage":     {"vm:100", "VOLUMES", "typo:disk", "", "storage 'typo' does not exist"},
		"volume stays active": {"vm:100", "DEVICE", os.DevNull, deactivated, "'/dev/null' is still active"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAPI(t, executing, map[string]string{"VOLUMES": leftVolume, "SOCKETS": put(t, container201Alive, t.TempDir(), "unix")})
			t.Setenv(c.variable, c.value)
			err := a.agent.act(c.sid, "deactivate")
			if c.failure == "" {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, c.failure)
			}
			require.Equal(t, c.calls, a.callsAfterSetUp(t))
		})
	}
}
