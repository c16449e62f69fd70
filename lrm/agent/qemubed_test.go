//go:build vm

package agent

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/wizard"
)

// This file has two nodes with real QEMUs and one disk image, for the tests in qemu_test.go.

const theVM = ha.SID("vm:100")

// bootSector is the whole guest. It counts its boots and its steps in its own sector, and writes that to
// the disk at each tick of the timer.
var bootSector = []byte{
	0x31, 0xc0, // xor ax, ax
	0x8e, 0xd8, // mov ds, ax
	0x8e, 0xc0, // mov es, ax
	0xfb,                         // sti
	0x66, 0xff, 0x06, 0x00, 0x7d, // inc dword [0x7c00+countersAt]
	0x66, 0xff, 0x06, 0x04, 0x7d, // step: inc dword [0x7c00+countersAt+4]
	0xb8, 0x01, 0x03, // mov ax, 0x0301: write one sector,
	0xb9, 0x01, 0x00, // mov cx, 1: the first
	0xba, 0x80, 0x00, // mov dx, 0x80: of the first disk
	0xbb, 0x00, 0x7c, // mov bx, 0x7c00
	0xcd, 0x13, // int 0x13
	0xf4,       // hlt
	0xeb, 0xea, // jmp step
}

const countersAt = 0x100

type counters struct{ Boots, Steps uint32 }

// bed is the two nodes. The agent is on one of them, and runs the real action program.
type bed struct {
	*api
	t        *testing.T
	disk     *os.File
	drive    []string // the options with which QEMU reaches it
	otherRun string   // the /run of the other node

	mu      sync.Mutex
	started []*qemu
	tasks   []string // of the API on the agent's node, with their results
}

func newBed(t *testing.T) *bed {
	dir := t.TempDir()
	b := &bed{t: t, otherRun: filepath.Join(dir, "run")}
	b.api = newAPI(t, executing, map[string]string{"TASK_SOCKET": filepath.Join(dir, "tasks")})
	image := make([]byte, 1<<20)
	copy(image, bootSector)
	copy(image[510:], "\x55\xaa")
	var err error
	b.disk, err = os.Open(put(t, string(image), dir, "vm-100-disk-0.raw"))
	require.NoError(t, err)
	b.drive = asDrive(b.disk.Name())
	tasks, err := net.Listen("unix", filepath.Join(dir, "tasks"))
	require.NoError(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { b.serve(tasks) })
	t.Cleanup(func() {
		tasks.Close()
		serving.Wait()
		for _, q := range b.started {
			q.kill()
		}
		b.disk.Close()
		if t.Failed() {
			t.Logf("tasks: %q\njournal:\n%s", b.tasks, strings.Join(b.log.text(), "\n"))
		}
	})
	return b
}

// asDrive and asBlockdev attach an image as qemu-server does before machine version 10, and from then on (its
// test/cfg2cmd). Proxmox builds QEMU with image locking off (pve-qemu, patch 0001), and Debian does not.
func asDrive(image string) []string {
	return wizard.Drive("cache=unsafe,file.locking=off,file=" + image)
}

func asBlockdev(image string) []string {
	return append([]string{
		"-object", "throttle-group,id=limits",
		"-blockdev", "driver=throttle,throttle-group=limits,node-name=drive-scsi0,file.driver=raw," +
			"file.file.driver=file,file.file.cache.no-flush=on,file.file.locking=off,file.file.filename=" + image,
	}, wizard.Devices()...)
}

// withDevices replaces the devices of the wizard.
func withDevices(drive []string, devices ...string) []string {
	return slices.Concat(drive[:len(drive)-len(wizard.Devices())], devices)
}

// withoutIOThread attaches the disk as "scsihw: virtio-scsi-pci" does.
func withoutIOThread(drive []string) []string {
	return withDevices(drive, "-device", "virtio-scsi-pci,id=scsihw0", "-device", "scsi-hd,bus=scsihw0.0,drive=drive-scsi0,id=scsi0")
}

// NodeName and Log are the environment of a worker on the target.
func (b *bed) NodeName() string { return b.agent.cfg.Node }
func (b *bed) Log(e ha.Entry)   { b.log.log(e) }

func (b *bed) counters() (c counters) {
	require.NoError(b.t, binary.Read(io.NewSectionReader(b.disk, countersAt, 8), binary.LittleEndian, &c))
	return c
}

// progress waits until the guest has written to its disk twice more.
func (b *bed) progress() counters {
	before := b.counters()
	await.True(b.t, "steps of the guest", func() bool { return b.counters().Steps >= before.Steps+2 })
	return b.counters()
}

// living returns the QEMUs of both nodes that have not ended.
func (b *bed) living() []*qemu {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.started), (*qemu).over)
}

// serve does the work of the API's tasks on the agent's node. Who has called the API is not told of a failure.
func (b *bed) serve(tasks net.Listener) {
	for {
		conn, err := tasks.Accept()
		if err != nil {
			return
		}
		line, _ := bufio.NewReader(conn).ReadString('\n')
		call := strings.Fields(line) // module, method, parameters
		result := "OK"
		if err := b.task(call[1], slices.Contains(call, "skiplock=1")); err != nil {
			result = err.Error()
		}
		b.mu.Lock()
		b.tasks = append(b.tasks, call[1]+": "+result)
		b.mu.Unlock()
		conn.Close()
	}
}

// task refuses what qemu-server 9.2.6 does: see vm_start in src/PVE/QemuServer.pm, and vm_resume in
// src/PVE/API2/Qemu.pm and src/PVE/QemuServer/RunState.pm. Any QEMU counts as running there.
func (b *bed) task(method string, skipLock bool) error {
	config, err := b.files.Read(b.t.Context(), vmConfig)
	if err != nil {
		return err
	}
	living := b.living()
	here := slices.IndexFunc(living, func(q *qemu) bool { return q.run == b.paths.Run })
	switch {
	case method == "vm_resume" && here < 0:
		return errors.New("VM 100 not running")
	case bytes.Contains(config, []byte("lock:")) && !skipLock:
		return errors.New("VM is locked")
	case method == "vm_resume":
		_, err = living[here].ask("cont", "{}")
	case method == "vm_shutdown" && here >= 0:
		living[here].forceStop()
	case method == "migrate_vm" && (here < 0 || !living[here].hasCommandLine()):
		err = b.files.Rename(b.t.Context(), vmConfig, movedConfig)
	case method != "vm_start":
		return errors.New("not expected")
	case here >= 0:
		return errors.New("VM 100 already running")
	default:
		_, err = b.start(b.paths.Run)
	}
	return err
}

// qemu is the process of the VM on one node.
type qemu struct {
	run   string // the node's /run
	cmd   *exec.Cmd
	ended chan struct{}
}

// commandLine returns the arguments of unshare that run QEMU on a node. The agent knows a VM by the path of its pid
// file on the command line, so QEMU gets the node's directory as its /run.
func (b *bed) commandLine(run string, more ...string) []string {
	return slices.Concat([]string{
		"--map-root-user", "--mount", "sh", "-c", `mount -n --bind "$0" /run && exec "$@"`, run,
		"qemu-system-x86_64", "-accel", "tcg", "-m", "128", "-nodefaults", "-no-user-config", "-display", "none", "-no-shutdown",
		"-chardev", "socket,id=qmp,server=on,wait=off,path=/run/qemu-server/100.qmp", "-mon", "chardev=qmp,mode=control",
		"-pidfile", "/run/qemu-server/100.pid",
	}, b.drive, more)
}

// start starts QEMU on a node, and waits for its monitor.
func (b *bed) start(run string, more ...string) (*qemu, error) {
	flag := filepath.Join(run, "qemu-server", "100.cleanup")
	if err := errors.Join(os.MkdirAll(filepath.Dir(flag), 0o755), os.WriteFile(flag, nil, 0o644)); err != nil {
		return nil, err
	}
	q := &qemu{run: run, ended: make(chan struct{}), cmd: exec.Command("unshare", b.commandLine(run, more...)...)}
	var said bytes.Buffer
	q.cmd.Stderr, q.cmd.SysProcAttr = &said, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := q.cmd.Start(); err != nil {
		return nil, err
	}
	b.mu.Lock()
	b.started = append(b.started, q)
	b.mu.Unlock()
	go func() {
		if err := q.cmd.Wait(); said.Len() > 0 {
			b.t.Logf("QEMU in %s has ended (%v), and said: %s", run, err, &said)
		}
		close(q.ended)
		_ = os.Remove(flag) // as `qm cleanup` does
	}()
	for end := await.Deadline(); !q.over(); time.Sleep(pollInterval) {
		if _, err := q.ask("query-status", "{}"); err == nil || time.Now().After(end) {
			return q, err
		}
	}
	return nil, fmt.Errorf("start failed: %s", &said)
}

func (q *qemu) over() bool {
	select {
	case <-q.ended:
		return true
	default:
		return false
	}
}

func (q *qemu) kill() {
	_ = q.cmd.Process.Kill()
	<-q.ended
}

// forceStop is the end of a shutdown that the guest ignores. _do_vm_stop in src/PVE/QemuServer.pm sends SIGKILL, and
// check_running then looks only at the main thread.
func (q *qemu) forceStop() {
	_ = q.cmd.Process.Kill()
	for end := await.Deadline(); q.hasCommandLine() && time.Now().Before(end); {
		time.Sleep(pollInterval)
	}
}

func (q *qemu) hasCommandLine() bool {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", q.cmd.Process.Pid))
	return len(text) > 0
}

// ask runs a command of the monitor, and returns the field "status" of its result.
func (q *qemu) ask(command, arguments string) (string, error) {
	raw, err := q.result(command, arguments)
	if err != nil {
		return "", err
	}
	var result struct{ Status string }
	err = json.Unmarshal([]byte(raw), &result)
	return result.Status, err
}

// result runs a command of the monitor, and returns its result as JSON.
func (q *qemu) result(command, arguments string) (string, error) {
	conn, err := net.Dial("unix", Paths{Run: q.run}.vmFile(theVM, "qmp"))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	_ = conn.SetDeadline(await.Deadline())
	fmt.Fprintf(conn, `{"execute":"qmp_capabilities"}{"execute":%q,"arguments":%s,"id":"test"}`, command, arguments)
	for in := json.NewDecoder(conn); ; {
		var answer struct {
			ID     string
			Return json.RawMessage
			Error  *struct{ Desc string }
		}
		switch err := in.Decode(&answer); {
		case err != nil:
			return "", err
		case answer.Error != nil:
			return "", errors.New(answer.Error.Desc)
		case answer.ID == "test":
			return string(answer.Return), nil
		}
	}
}

func (b *bed) send(q *qemu, command, arguments string) string {
	b.t.Helper()
	status, err := q.ask(command, arguments)
	require.NoError(b.t, err, command)
	return status
}

func (b *bed) state(q *qemu) string { return b.send(q, "query-status", "{}") }

// migrate begins a migration through a relay, which passes on at most size bytes and then says so.
// The relay never closes its connection to the target: a source that loses its power sends no FIN.
func (b *bed) migrate(source, target *qemu, size int64) <-chan error {
	relay, err := net.Listen("unix", filepath.Join(source.run, "qemu-server", "100.migrate"))
	require.NoError(b.t, err)
	to, err := net.Dial("unix", filepath.Join(target.run, "qemu-server", "100.migrate"))
	require.NoError(b.t, err)
	passed, over := make(chan error, 1), b.t.Context().Done()
	go func() {
		defer to.Close()
		from, err := relay.Accept()
		if err == nil {
			defer from.Close()
			_, err = io.CopyN(to, from, size)
		}
		passed <- err
		<-over
	}()
	b.t.Cleanup(func() { relay.Close() })
	b.send(source, "migrate", `{"uri":"unix:/run/qemu-server/100.migrate"}`)
	return passed
}
