package bed

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A VM is a process that looks like QEMU. When it ends, qmeventd runs `qm cleanup`.

const qmeventdSocket = "/run/qmeventd.sock"

// Signals to a VM. In the original this is done through the monitor of QEMU.
const (
	vmQuit     = unix.SIGTERM // by `qm stop` or `qm shutdown`
	vmPowerOff = unix.SIGINT  // from inside the guest
	vmPanic    = unix.SIGUSR1 // of the guest's kernel
)

func vmFile(id, ext string) string { return "/run/qemu-server/" + id + "." + ext }

// vmArguments returns the start of a VM's command line: QemuServer.pm,
// config_to_command.
func vmArguments(id string) []string {
	return []string{"/usr/bin/" + standInVM, "-id", id, "-pidfile", vmPIDArgument(id)}
}

// vmPIDArgument returns the pid file of a VM as its command line names it.
func vmPIDArgument(id string) string { return "/var" + vmFile(id, "pid") }

func vmProcess(id string) int { return processOf(vmArguments(id)...) }

// runVM is the process of a VM. It closes descriptor 3 when it is ready. With -incoming
// it waits for the guest to come from another node.
func runVM(args []string) int {
	g := guestName{"vm", args[2]}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, vmQuit, vmPowerOff, vmPanic)
	if err := os.MkdirAll(filepath.Dir(vmFile(g.id, "pid")), 0o755); err != nil {
		return complain("%s: %v", g, err)
	}
	if err := os.WriteFile(vmFile(g.id, "pid"), fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		return complain("%s: %v", g, err)
	}
	// qmeventd notices the end of the VM by the end of this connection. Without
	// qmeventd there is no clean-up.
	events, err := net.Dial("unix", qmeventdSocket)
	if err == nil {
		defer events.Close()
	}
	report := func(text string) {
		if events != nil {
			_, _ = io.WriteString(events, text+"\n") // qmeventd may have ended
		}
	}
	report(g.id)
	q := &qemu{payload: &payload{guest: g, ledger: &Ledger{dir: sharedInside}}, state: stateWaiting}
	if args[len(args)-1] != "-incoming" {
		if err := q.boot(); err != nil {
			return complain("%s: %v", g, err)
		}
	}
	monitor, err := listenMonitor(g.id)
	if err != nil {
		return complain("%s: %v", g, err)
	}
	go q.serveMonitor(monitor)
	_ = os.NewFile(3, "ready").Close() // fails if it was started by hand
	for {
		got := <-signals
		q.mu.Lock()
		switch got {
		case vmPanic:
			q.halt(statePanicked)
		case vmPowerOff:
			report("SHUTDOWN guest")
			return q.payload.end(vmFile(g.id, "pid"))
		case vmQuit:
			report("SHUTDOWN")
			return q.payload.end(vmFile(g.id, "pid"))
		}
		q.mu.Unlock()
	}
}

// startVM starts the process of a VM and waits until it is running or has died.
func startVM(id string, more ...string) error {
	ready, readyEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ready.Close()
	log, err := openNodeLog()
	if err != nil {
		return errors.Join(err, readyEnd.Close())
	}
	defer log.Close()
	args := append(vmArguments(id), more...)
	vm := &exec.Cmd{
		Path: args[0], Args: args, Dir: "/", Stderr: log,
		ExtraFiles: []*os.File{readyEnd}, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	if err := vm.Start(); err != nil {
		return errors.Join(err, readyEnd.Close())
	}
	_ = readyEnd.Close()
	_, _ = ready.Read(make([]byte, 1)) // returns when the VM is ready or has died
	if vmProcess(id) == 0 {
		return errors.New("the VM died while it started")
	}
	// Every QEMU gets the flag for its clean-up at its start, also one for a migration or a
	// backup: QemuServer.pm, vm_start_nolock.
	if flagged() {
		if err := os.WriteFile(vmFile(id, "cleanup"), nil, 0o644); err != nil {
			return err
		}
	}
	return vm.Process.Release()
}

// runQmeventd runs the clean-up for every VM that ends, for any reason: qmeventd.c.
func runQmeventd() int {
	_ = os.Remove(qmeventdSocket) // left from an earlier run
	listener, err := net.Listen("unix", qmeventdSocket)
	if err != nil {
		return complain("%v", err)
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return complain("%v", err)
		}
		go func() {
			defer conn.Close()
			id, clean, guest := "", "0", "0"
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				word, by, _ := strings.Cut(lines.Text(), " ")
				if word != "SHUTDOWN" {
					id = word
					continue
				}
				clean = "1"
				if by == "guest" {
					guest = "1"
				}
			}
			cleanup := exec.Command("/usr/sbin/qm", "cleanup", id, clean, guest)
			cleanup.Stdout, cleanup.Stderr = os.Stderr, os.Stderr
			_ = cleanup.Run() // it prints its own errors
		}()
	}
}

// runQM is the qm command, as far as the tests need it.
func runQM(args []string) int {
	if len(args) < 2 {
		return complain("usage: qm COMMAND ID")
	}
	if args[0] != qmTunnel {
		loadPerl()
	}
	g := guestName{"vm", args[1]}
	err := fmt.Errorf("unknown command %s", args[0])
	switch args[0] {
	case "cleanup":
		err = cleanUpVM(g, args[2] == "1", args[3] == "1")
	case "reboot":
		err = rebootVM(g)
	case "start":
		err = actionCall{action: "start", guest: g}.carryOut()
	case "set":
		err = setGuest(g)
	case "unlock":
		err = unlockGuest(g)
	case qmIncoming:
		err = awaitVM(g)
	case qmTunnel:
		err = tunnel(g, args[2:])
	case qmTurnAway:
		err = errors.Join(quitVM(g), tidyVM(g, false))
	}
	if err != nil {
		return complain("qm %s: %v", strings.Join(args, " "), err)
	}
	return 0
}

// setGuest changes the configuration of a guest, without waiting for its lock.
func setGuest(g guestName) error {
	release, err := g.lockConfig(configWait)
	if err != nil {
		return err
	}
	release()
	return nil
}

// flagged reports whether this qemu-server keeps a flag file from the start of a VM
// until the end of its clean-up, like version 9.2: QemuServer/RunState.pm.
func flagged() bool { return (&Ledger{dir: sharedInside}).Setting(SettingVersion) != "8" }

// cleanUpVM is `qm cleanup`: CLI/qm.pm. If the VM is already running again, it keeps
// the configuration locked for 30 seconds and gives up.
func cleanUpVM(g guestName, clean, guest bool) error {
	if !g.here() {
		return nil
	}
	release, err := g.lockConfig(time.Minute)
	if err != nil {
		return err
	}
	defer release()
	if !awaitEnd(30*time.Second, func() bool { return vmProcess(g.id) != 0 }) {
		if err := (&Ledger{dir: sharedInside}).note(NoteAborted, g.String()); err != nil {
			return err
		}
		return errors.New("aborting cleanup, VM is still running after 30 seconds")
	}
	if flagged() || !clean || guest {
		if err := tidyVM(g, true); err != nil {
			return err
		}
	}
	if !flagged() {
		if err := g.hook(hookPostStop); err != nil {
			return err
		}
	}
	if os.Remove(vmFile(g.id, "reboot")) == nil {
		// Only the HA stack may start it: API2/Qemu.pm, vm_start.
		return exec.Command("/usr/sbin/ha-manager", "set", g.String(), "--state", "started").Run()
	}
	return nil
}

// tidyVM releases the resources of a VM: QemuServer.pm, vm_stop_cleanup. With a flag
// file this is done only once, by the first process that gets there. It also calls the
// hook script, unless the VM continues on another node.
func tidyVM(g guestName, hook bool) error {
	if flagged() {
		if _, err := os.Stat(vmFile(g.id, "cleanup")); err != nil {
			return nil //nolint:nilerr // it has already been done
		}
		if hook {
			if err := g.hook(hookPostStop); err != nil {
				return err
			}
		}
	}
	for _, ext := range []string{"pid", "qmp", "cleanup"} {
		if err := os.Remove(vmFile(g.id, ext)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// rebootVM is `qm reboot`: QemuServer.pm, vm_reboot. It stops the VM, and the clean-up
// starts it again.
func rebootVM(g guestName) error {
	release, err := g.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	if vmProcess(g.id) == 0 {
		return nil
	}
	if err := os.WriteFile(vmFile(g.id, "reboot"), nil, 0o644); err != nil {
		return err
	}
	return stopVM(g)
}

// stopVM stops a VM whose configuration is locked: QemuServer.pm, _do_vm_stop.
func stopVM(g guestName) error {
	if vmProcess(g.id) == 0 {
		return nil
	}
	if err := g.hook(hookPreStop); err != nil {
		return err
	}
	if err := quitVM(g); err != nil {
		return err
	}
	return tidyVM(g, true)
}

// quitVM ends the process of a VM, and waits for that.
func quitVM(g guestName) error {
	stopped := awaitEnd(30*time.Second, func() bool {
		pid := vmProcess(g.id)
		if pid != 0 {
			_ = unix.Kill(pid, vmQuit) // it may have just ended
		}
		return pid != 0
	})
	if !stopped {
		return errors.New("VM quit/powerdown failed - got timeout")
	}
	return nil
}
