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
	o, err := parseActionCall(args)
	if err != nil {
		return complain("%v", err)
	}
	status := "OK"
	if err := o.listed(o.carryOut); err != nil {
		status = strings.ReplaceAll(err.Error(), "\n", " ")
		complain("task %s of %s: %s", o.action, o.guest, status)
	}
	file := taskFile(os.Getpid())
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(status), 0o644)); err != nil {
		return complain("%v", err)
	}
	return 0
}

func (o actionCall) carryOut() error {
	if seconds, slow := strings.CutPrefix(o.behaviour(), "slow "); slow {
		n, err := strconv.Atoi(seconds)
		if err != nil {
			return err
		}
		time.Sleep(time.Duration(n) * time.Second)
	}
	if o.action == "migrate" {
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
	case o.action == "resume": // QemuServer/RunState.pm, vm_resume
		_, err := askMonitor(o.guest.id, monitorCommand{Execute: "cont"})
		return err
	case o.guest.kind == "ct":
		return stopCT(o.guest)
	default:
		return stopVM(o.guest)
	}
}

// startVM is vm_start of QemuServer.pm.
func (o actionCall) startVM() error {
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
