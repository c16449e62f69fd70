package bed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// taskVerb is the argument with which guest-action starts the task of an action.
const taskVerb = "task"

// runTask runs a task of the API and records its status. The caller may be gone.
func runTask(args []string) int {
	unix.CloseOnExec(3) // guests must not inherit the lock of the action
	o, err := parseOrder(args)
	if err != nil {
		return complain("%v", err)
	}
	status := "OK"
	if err := o.carryOut(); err != nil {
		status = strings.ReplaceAll(err.Error(), "\n", " ")
		complain("task %s of %s: %s", o.action, o.guest, status)
	}
	file := taskFile(os.Getpid())
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(status), 0o644)); err != nil {
		return complain("%v", err)
	}
	return 0
}

func (o order) carryOut() error {
	if seconds, slow := strings.CutPrefix(o.told(), "slow "); slow {
		n, err := strconv.Atoi(seconds)
		if err != nil {
			return err
		}
		time.Sleep(time.Duration(n) * time.Second)
	}
	if o.action == "migrate" {
		if o.params["online"] == "1" && vmProcess(o.guest.id) != 0 {
			return o.migrateLive()
		}
		return o.migrate()
	}
	release, err := o.guest.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	if o.params["skiplock"] == "" {
		if err := o.guest.checkLock(); err != nil {
			return err
		}
	}
	switch {
	case o.action == "start" && o.guest.kind == "ct":
		return startCT(o.guest) // without another check, see "CT already running"
	case o.action == "start":
		return o.startVM()
	case o.guest.kind == "ct":
		return stopCT(o.guest)
	default:
		return stopVM(o.guest)
	}
}

// startVM is vm_start of QemuServer.pm.
func (o order) startVM() error {
	if vmProcess(o.guest.id) != 0 {
		return fmt.Errorf("VM %s already running", o.guest.id)
	}
	if err := o.checkStorage(); err != nil {
		return err
	}
	if err := errors.Join(removeIfThere(vmFile(o.guest.id, "reboot")), o.guest.hook(hookPreStart)); err != nil {
		return err
	}
	if err := startVM(o.guest.id); err != nil {
		return err
	}
	return o.guest.hook(hookPostStart)
}

// migrate moves the configuration of a stopped guest. The LRM of the target starts it.
func (o order) migrate() error {
	release, err := o.guest.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	return os.Rename(o.guest.config(o.params["node"]), o.guest.config(o.params["target"]))
}

// migrateLive is a live migration as in QemuMigrate.pm. For a while both nodes have a
// QEMU process, but only one of them runs the guest. After the switchover the task
// continues: it ends the VM here, releases its resources, and unlocks it on the target.
// This may take long.
func (o order) migrateLive() error {
	id, target := o.guest.id, o.params["target"]
	if err := o.guest.setLock(o.params["node"], "migrate"); err != nil {
		return err
	}
	if err := remote(target, "/usr/sbin/qm", "incoming", id); err != nil {
		return errors.Join(err, o.guest.setLock(o.params["node"], ""))
	}
	here := vmProcess(id)
	if err := unix.Kill(here, vmPause); err != nil {
		return err
	}
	ledger := &Ledger{dir: sharedInside}
	paused := awaitEnd(10*time.Second, func() bool { runs, err := ledger.Running(o.guest.String()); return runs || err != nil })
	if !paused {
		return errors.New("the VM does not pause")
	}
	if err := os.Rename(o.guest.config(o.params["node"]), o.guest.config(target)); err != nil {
		return err
	}
	// The configuration has moved, so the VM here ends whatever the target returns:
	// QemuMigrate.pm, phase3_cleanup.
	silent := remote(target, "/usr/sbin/qm", "resume", id)
	if seconds, err := strconv.Atoi(strings.TrimPrefix(o.told(), "tail ")); err == nil {
		time.Sleep(time.Duration(seconds) * time.Second)
	}
	if err := unix.Kill(here, vmQuit); err != nil {
		return err
	}
	awaitEnd(10*time.Second, func() bool { return vmProcess(id) != 0 })
	if err := errors.Join(silent, tidyVM(o.guest, false)); err != nil {
		return err
	}
	return remote(target, "/usr/sbin/qm", "unlock", id)
}

// remote runs a command on another node. The API does this with SSH.
func remote(node string, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(node, remotePort))
	if err != nil {
		return err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return err
		}
	}
	if err := json.NewEncoder(conn).Encode(request{args}); err != nil {
		return err
	}
	var a answer
	if err := json.NewDecoder(conn).Decode(&a); err != nil {
		return err
	}
	if a.Error != "" {
		return fmt.Errorf("%s: %s: %s: %s", node, strings.Join(args, " "), a.Error, a.Output)
	}
	return nil
}
