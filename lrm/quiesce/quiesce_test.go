package quiesce

import (
	"bufio"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/process"
)

// node has real processes. Its proc directory shows only these, with the command lines, control groups and mounts that
// they would have on Proxmox VE.
type node struct {
	t    *testing.T
	proc string

	mu     sync.Mutex
	qemus  map[ha.SID]int
	quit   func(pid int) error
	held   map[ha.SID][]string
	busy   int // looks for which systemd still works on a container
	synced func()

	rechecked []ha.SID
}

const (
	action   = "/usr/libexec/pveha/guest-action"
	ownMount = "25 1 253:1 / / rw - ext4 /dev/mapper/pve-root rw\n"
)

func newNode(t *testing.T) *node {
	n := &node{t: t, proc: t.TempDir(), qemus: map[ha.SID]int{}, synced: func() {}}
	n.quit = func(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) }
	n.put(1, "mountinfo", ownMount)
	return n
}

func (n *node) put(pid int, name, text string) {
	dir := filepath.Join(n.proc, strconv.Itoa(pid))
	require.NoError(n.t, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)))
}

func (n *node) show(pid int, group string, args ...string) int {
	n.put(pid, "cgroup", "0::"+group+"\n")
	n.put(pid, "cmdline", strings.Join(args, "\x00")+"\x00")
	for _, name := range []string{"stat", "fd"} {
		require.NoError(n.t, os.Symlink("/proc/"+strconv.Itoa(pid)+"/"+name, filepath.Join(n.proc, strconv.Itoa(pid), name)))
	}
	return pid
}

// shell starts a script, and returns its process and the first line that it prints.
func (n *node) shell(script string) (pid int, said string) {
	cmd := exec.Command("sh", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	require.NoError(n.t, errors.Join(err, cmd.Start()))
	n.t.Cleanup(func() { _, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait() })
	said, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(n.t, err)
	return cmd.Process.Pid, strings.TrimSpace(said)
}

func (n *node) start(group string, args ...string) int {
	pid, _ := n.shell("echo; exec sleep 600")
	return n.show(pid, group, args...)
}

func (n *node) startVM(id string) int {
	n.qemus[ha.SID("vm:"+id)] = n.start("/qemu.slice/"+id+".scope", "/usr/bin/kvm", "-id", id, "-pidfile", "/var/run/qemu-server/"+id+".pid")
	return n.qemus[ha.SID("vm:"+id)]
}

func (n *node) Killed(ha.SID) bool                     { return false }
func (n *node) Recheck(sid ha.SID)                     { n.rechecked = append(n.rechecked, sid) }
func (n *node) Quit(sid ha.SID) error                  { return n.quit(n.qemus[sid]) }
func (n *node) HeldLocks(sid ha.SID) ([]string, error) { return n.held[sid], nil }

func (n *node) PreventReboot(context.Context, ha.SID) (bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.busy--
	return n.busy >= 0, nil
}

func (n *node) silence(ctx context.Context) ([]ha.SID, error) {
	return Quiescer{Guests: n, Action: action, Proc: n.proc, Sync: n.synced}.Quiesce(ctx, []ha.SID{"vm:100", "ct:200", "vm:101", "vm:102"})
}

// refusal returns why the stop cannot be confirmed.
func (n *node) refusal() string {
	ctx, cancel := context.WithTimeout(n.t.Context(), time.Second)
	defer cancel()
	_, err := n.silence(ctx)
	require.Error(n.t, err)
	return err.Error()
}

func lives(t *testing.T, pid int) bool {
	state, err := process.Table{}.State(pid)
	require.NoError(t, err)
	return state.Alive
}

func TestEndsAllThatBelongsToTheGuestsAndNothingElse(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	const daemon, lrm = "/system.slice/pvedaemon.service", "/system.slice/pve-ha-lrm.service"
	lock := filepath.Join(t.TempDir(), "pve-migrate-102")
	replication, child := n.shell("exec 3>" + lock + "; sleep 600 3>&- & echo $!; wait")
	cleanUp, _ := n.shell("exec 3>" + lock + "; echo; exec sleep 600")
	sender, err := strconv.Atoi(child)
	require.NoError(t, err)
	n.held, n.busy = map[ha.SID][]string{"vm:102": {lock}}, 2
	theirs := []int{
		n.startVM("100"), n.start("/qemu.slice/100.scope", "swtpm", "socket"), n.start(daemon, title("qmstart", "101")),
		n.start("/lxc/200/ns/init.scope", "/sbin/init"), n.start("/lxc.monitor/200", "/usr/bin/lxc-start", "-F", "-n", "200"),
		n.start(`/system.slice/system-pve\x2dcontainer.slice/pve-container@200.service`, "/usr/bin/perl", "/usr/share/lxc/pve-container-stop-wrapper", "200"),
		n.start(daemon, title("vzreboot", "200")), n.start(lrm, "/usr/bin/perl", action, "--serve"), n.start(lrm, action+" start vm 100"),
		n.show(replication, "/system.slice/pvescheduler.service", "pvescheduler"), n.show(sender, "/system.slice/pvescheduler.service", "zfs", "send"),
		n.start(daemon, title("vzdump", "")), n.start("/user.slice", "/usr/bin/perl", "-T", "/usr/sbin/pct", "fstrim", "200"),
		n.start("/user.slice", "qemu-storage-daemon", "--daemonize", "--pidfile", "/var/run/qemu-server/qsd-vm-101-efi-enroll.pid"),
	}
	others := []int{
		n.startVM("1000"), n.start("/qemu.slice/1000.scope", "swtpm"), n.start("/lxc/2000/ns", "/sbin/init"), n.start(daemon, title("qmstart", "1000")),
		n.start(daemon, title("cephcreatepool", "100")), n.start("/user.slice", "vi", action), n.start("/system.slice/ceph-osd@0.service", "ceph-osd"),
		n.start("/lxc/2000/ns/lxc/200", title("qmstart", "100")), n.show(cleanUp, "/system.slice/qmeventd.service", "qm", "cleanup", "102"),
	}
	n.synced = func() {
		for _, pid := range theirs {
			if lives(t, pid) {
				t.Errorf("the cache is written while process %d lives", pid)
			}
		}
	}
	ended, err := n.silence(t.Context())
	require.NoError(t, err)
	require.Equal(t, []ha.SID{"ct:200", "vm:100", "vm:101", "vm:102"}, ended)
	require.Equal(t, ended, n.rechecked)
	require.Negative(t, n.busy)
	for i, pid := range others {
		require.True(t, lives(t, pid), "other process %d", i)
	}
}

func TestQuiesce(t *testing.T) {
	t.Parallel()
	t.Run("VM that does not flush is neither killed nor quiesced", func(t *testing.T) {
		t.Parallel()
		n := newNode(t)
		vm, tpm := n.startVM("100"), n.start("/qemu.slice/100.scope", "swtpm")
		n.quit = func(int) error { return errors.New("got timeout") }
		require.Equal(t, "vm:100 has not flushed its disks and exited; its storage may hang", n.refusal())
		require.True(t, lives(t, vm) && lives(t, tpm))
	})

	t.Run("only the volumes of a container must be free", func(t *testing.T) {
		t.Parallel()
		n := newNode(t)
		first := n.start("/lxc/200/ns", "/sbin/init")
		n.put(first, "mountinfo", "1 0 252:0 / / rw - ext4 /dev/rbd0 rw\n2 1 253:1 /srv /srv rw - ext4 /dev/mapper/pve-root rw\n3 1 0:40 / /proc rw - proc proc rw\n")
		var v volumes
		table := process.Table{Root: n.proc}
		require.NoError(t, v.note(table, first, "ct:200"))
		host, err := table.Mounts(1)
		require.NoError(t, err)
		devices := v.ofContainers(host)
		require.Len(t, devices, 1)
		require.Equal(t, "a volume of ct:200, device 252:0, is still mounted", devices[0].describe("is still mounted"))
	})
}

func TestVMThatDiesInItsStopIsNotQuiesced(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.startVM("100")
	n.quit = func(pid int) error {
		_ = syscall.Kill(pid, syscall.SIGKILL)
		return errors.New("client closed connection")
	}
	_, err := n.silence(t.Context())
	require.EqualError(t, err, "vm:100 has ended before its disks were flushed - client closed connection")
}

func TestCacheThatIsNotWrittenIsNoEvidence(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.synced = func() { <-t.Context().Done() }
	require.Equal(t, "the kernel has not written its cache to the storage", n.refusal())
}

func TestContainerThatIsMountedByHandIsNotQuiesced(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.put(1, "mountinfo", ownMount+"90 25 252:0 / /var/lib/lxc/200/rootfs rw - ext4 /dev/rbd0 rw\n")
	require.Equal(t, "ct:200 is mounted on /var/lib/lxc/200/rootfs", n.refusal())
}
