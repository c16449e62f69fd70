package bed

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A container is a systemd service. Its monitor, lxc-start, runs the processes of the
// container in a separate control group, and runs the hooks of LXC.

// The unit of a container, with the same directives as the Perl stack.
const containerUnit = `[Unit]
Description=Container %i
DefaultDependencies=No
[Service]
Type=simple
Delegate=yes
KillMode=mixed
TimeoutStopSec=120s
ExecStart=/usr/bin/lxc-start -F -n %i
ExecStop=/usr/share/lxc/pve-container-stop-wrapper %i
`

// containerReboots is the exit status of the first process of a container that reboots.
const containerReboots = 77

func commandSocket(id string) string { return "@/var/lib/lxc/" + id + "/command" }
func rebootFile(id string) string    { return "/var/lib/lxc/" + id + "/reboot" }

// containerRuns checks for a command socket: LXC.pm, check_running.
func containerRuns(id string) bool {
	sockets, err := os.ReadFile("/proc/net/unix")
	return err == nil && strings.Contains(string(sockets), " "+commandSocket(id)+"\n")
}

// runLXCStart is the monitor: lxc-start -F -n ID.
func runLXCStart(args []string) int {
	g := guestName{"ct", args[len(args)-1]}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM)
	listener, err := (&net.ListenConfig{}).Listen(context.Background(), "unix", commandSocket(g.id))
	if err != nil {
		return complain("%s: %v", g, err)
	}
	if err := errors.Join(os.MkdirAll("/var/lib/lxc/"+g.id, 0o755), removeIfThere(rebootFile(g.id))); err != nil {
		return complain("%s: %v", g, err) // lxc-pve-prestart-hook
	}
	first := exec.Command("/usr/bin/"+standInCT, "-id", g.id)
	first.Stderr = os.Stderr
	first.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := first.Start(); err != nil {
		return complain("%s: %v", g, err)
	}
	go func() {
		for range signals {
			_ = first.Process.Signal(unix.SIGTERM) // it may have just ended
		}
	}()
	_ = first.Wait() // the exit code is read below
	if first.ProcessState.ExitCode() == containerReboots {
		// lxc-pve-poststop-hook leaves a file for the unit, and ends the monitor.
		loadPerl()
		if err := os.WriteFile(rebootFile(g.id), nil, 0o644); err != nil {
			return complain("%s: %v", g, err)
		}
		return 0
	}
	// The command socket is closed before that hook: lxc/start.c, lxc_end. So for a
	// while the container no longer runs, but its unit does.
	_ = listener.Close()
	loadPerl()
	if err := g.hook(hookPostStop); err != nil {
		return complain("%s: %v", g, err)
	}
	return 0
}

func removeIfThere(name string) error {
	if err := os.Remove(name); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// runCT is the first and only process of a container.
func runCT(args []string) int {
	g := guestName{"ct", args[2]}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, unix.SIGTERM, unix.SIGINT, unix.SIGHUP)
	for _, group := range []string{"lxc/" + g.id, "lxc.monitor/" + g.id} {
		if err := os.MkdirAll("/sys/fs/cgroup/"+group, 0o755); err != nil {
			return complain("%s: %v", g, err)
		}
	}
	if err := os.WriteFile("/sys/fs/cgroup/lxc/"+g.id+"/cgroup.procs", []byte("0"), 0); err != nil {
		return complain("%s: %v", g, err)
	}
	p := &payload{guest: g, ledger: &Ledger{dir: sharedInside}}
	if err := p.run(noteStarted); err != nil {
		return complain("%s: %v", g, err)
	}
	reboots := <-signals == unix.SIGINT // as init interprets it
	if reboots && (actionCall{guest: g}).behaviour() == "linger" {
		// A stop that comes while it goes down does not undo the reboot; seen with LXC 5.0.2.
		<-signals
	}
	if code := p.end(""); code != 0 || !reboots {
		return code
	}
	return containerReboots
}

// runStopWrapper runs after the monitor of a container has ended:
// pve-container-stop-wrapper.
func runStopWrapper(id string) int {
	if !(guestName{"ct", id}).here() {
		return 0
	}
	var command []string
	switch {
	case os.Remove(rebootFile(id)) == nil:
		command = []string{"systemctl", "--no-block", "restart", "pve-container@" + id + ".service"}
	case os.Getenv("EXIT_CODE") != "exited":
		command = []string{"/usr/bin/pkill", "-TERM", "-f", "^/usr/bin/" + standInCT + " -id " + id + "$"}
	default:
		return 0
	}
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		return complain("%v: %s", err, out)
	}
	return 0
}

// startCT starts a container whose configuration is locked: LXC.pm, vm_start. If the
// unit is still active because it is stopping, systemd does nothing.
func startCT(g guestName) error {
	if err := g.hook(hookPreStart); err != nil {
		return err
	}
	if out, err := exec.Command("systemctl", "start", "pve-container@"+g.id).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	started := awaitEnd(10*time.Second, func() bool { return processOf("/usr/bin/"+standInCT, "-id", g.id) == 0 })
	if !started {
		return fmt.Errorf("startup for container '%s' failed", g.id)
	}
	// The original waits for the state RUNNING. On a busy machine the process takes a while to enter the ledger.
	awaitEnd(10*time.Second, func() bool {
		place, _ := (&Ledger{dir: sharedInside}).Place(g.String()) // after an error it waits longer
		return place == "" && processOf("/usr/bin/"+standInCT, "-id", g.id) != 0
	})
	return g.hook(hookPostStart)
}

// stopCT stops a container whose configuration is locked, and waits for its monitor:
// LXC.pm, vm_stop.
func stopCT(g guestName) error {
	if !containerRuns(g.id) {
		return nil
	}
	if err := g.hook(hookPreStop); err != nil {
		return err
	}
	// The original waits on a connection to the monitor, so not for that of a next life.
	monitor := func() int { return processOf("/usr/bin/lxc-start", "-F", "-n", g.id) }
	first := monitor()
	stopped := awaitEnd(30*time.Second, func() bool {
		pid := processOf("/usr/bin/"+standInCT, "-id", g.id)
		if first == 0 || monitor() != first {
			return false
		}
		if pid != 0 {
			_ = unix.Kill(pid, unix.SIGTERM) // it may have just ended
		}
		return true
	})
	if !stopped {
		return errors.New("container did not stop")
	}
	return nil
}

// runPCT is the pct command, as far as the tests need it.
func runPCT(args []string) int {
	if len(args) != 2 {
		return complain("usage: pct COMMAND ID")
	}
	loadPerl()
	g := guestName{"ct", args[1]}
	err := fmt.Errorf("unknown command %s", args[0])
	switch args[0] {
	case "reboot":
		err = rebootCT(g)
	case "start":
		err = actionCall{action: "start", guest: g}.carryOut()
	case "set":
		err = setGuest(g)
	case "unlock":
		err = unlockGuest(g)
	}
	if err != nil {
		return complain("pct %s: %v", strings.Join(args, " "), err)
	}
	return 0
}

// rebootCT is `pct reboot`: LXC.pm, vm_reboot. The configuration stays locked until the
// container has started again.
func rebootCT(g guestName) error {
	release, err := g.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	if !containerRuns(g.id) {
		return nil
	}
	if err := stopCT(g); err != nil {
		return err
	}
	// At this point the original writes LXC's configuration and activates the volumes.
	// Meanwhile systemd notices the end of the container.
	awaitEnd(10*time.Second, func() bool {
		return exec.Command("systemctl", "is-active", "--quiet", "pve-container@"+g.id).Run() == nil
	})
	return startCT(g)
}
