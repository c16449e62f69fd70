package bed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/process"
)

// The guest-action program of a node. It prints the same lines as the real one (see
// lrm/agent/action/README.md), and includes the API of Proxmox VE. If the API
// refuses a call, it returns an error without a task. Everything else happens in a
// task, which is a process that continues whatever happens to the caller.

// actionCall is one call of guest-action.
type actionCall struct {
	action string
	guest  guestName
	params map[string]string
	// interrupted reports whether the task was told to end. It is nil in a task of guest-action.
	interrupted func() bool
}

func parseActionCall(args []string) (actionCall, error) {
	if len(args) < 3 {
		return actionCall{}, errors.New("usage: guest-action ACTION TYPE ID KEY=VALUE ...")
	}
	o := actionCall{action: args[0], guest: guestName{args[1], args[2]}, params: map[string]string{}}
	for _, arg := range args[3:] {
		key, value, _ := strings.Cut(arg, "=")
		o.params[key] = value
	}
	return o, nil
}

func runActionProgram(args []string) int {
	switch {
	case len(args) >= 2 && args[0] == serveVerb:
		return serveActions(args[1])
	case len(args) == 1 && args[0] == attendVerb:
		return attend()
	case len(args) > 1 && args[0] == taskVerb:
		return runTask(args[1:])
	case os.Getenv(served) != "":
		return runServed(args)
	default:
		go endWithCaller(unix.Stdin)
		if err := loadAPI(); err != nil {
			fmt.Println("error " + err.Error())
			return noAPI
		}
		return runAction(args)
	}
}

// endWithCaller ends the program when its caller has closed the connection. The caller
// sends nothing more before that.
func endWithCaller(fd int) {
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
		if n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
			os.Exit(1)
		}
	}
}

func runAction(args []string) int {
	o, err := parseActionCall(args)
	if err != nil {
		return complain("%v", err)
	}
	switch o.action {
	case "deactivate": // these containers have no volumes
		return answerWithoutTask(nil)
	case checkVerb:
		return answerWithoutTask(o.checkTarget())
	case "check-ssh":
		return answerWithoutTask(remote(o.params["target"], "/bin/true"))
	case "start", "shutdown", "stop", "resume", "migrate":
	default:
		fmt.Printf("error unknown action '%s'\n", o.action)
		return wrongUsage
	}
	lock, err := o.lock()
	if err == nil {
		defer lock.Close()
		err = o.call()
	}
	task := ""
	if err == nil {
		task, err = o.fork(args, lock)
	}
	if err == nil && o.behaviour() == "late" {
		// If the task is already running, the call fails because another one renames
		// the list of tasks at the same time: RESTEnvironment.pm, active_workers.
		err = errors.New("rename '/var/log/pve/tasks/active' failed: No such file or directory")
	}
	if err != nil {
		fmt.Println("error " + strings.ReplaceAll(err.Error(), "\n", `\n`))
		return 1
	}
	fmt.Println("task " + task)
	return follow(task)
}

// answerWithoutTask prints the result of an action that has no task, and returns the exit code.
func answerWithoutTask(err error) int {
	if err != nil {
		fmt.Println("error " + strings.ReplaceAll(err.Error(), "\n", `\n`))
		return 1
	}
	fmt.Println("done OK")
	return 0
}

// lock prevents a second action on the guest until the task has ended.
func (o actionCall) lock() (*os.File, error) {
	name := o.params["lock"]
	if name == "" {
		name = os.DevNull
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	return f, unix.Flock(int(f.Fd()), unix.LOCK_EX)
}

// behaviour returns the behaviour that the ledger orders for this guest.
func (o actionCall) behaviour() string {
	text, _ := os.ReadFile((&Ledger{dir: sharedInside}).behaviourFile(o.guest.String())) // it may not exist
	return strings.TrimSpace(string(text))
}

// call is the part of the API before the task.
func (o actionCall) call() error {
	switch o.behaviour() {
	case "fail", "fail " + o.action:
		return errors.New("it was told to fail")
	case "hang":
		select {}
	}
	runs := containerRuns(o.guest.id)
	switch {
	case o.guest.kind == "ct" && o.action == "start" && runs: // API2/LXC/Status.pm; for a VM the task detects this
		return fmt.Errorf("CT %s already running", o.guest.id)
	case o.guest.kind == "ct" && (o.action == "stop" || o.action == "shutdown") && !runs:
		return fmt.Errorf("CT %s not running", o.guest.id)
	case o.guest.kind == "ct" && o.action == "migrate" && runs: // API2/LXC.pm
		return errors.New("can't migrate running container without --online or --restart")
	case o.action == "resume" && o.guest.kind != "vm":
		return errors.New("only a VM can be resumed")
	case o.action == "resume" && (!o.guest.here() || vmProcess(o.guest.id) == 0): // API2/Qemu.pm, vm_resume
		return fmt.Errorf("VM %s not running", o.guest.id)
	case o.action == "start" || o.action == "migrate":
		if !quorate() {
			return errors.New("cluster not ready - no quorum?")
		}
	}
	if o.action == "migrate" {
		return errors.Join(o.callMigrate(), o.guest.checkLock()) // API2/Qemu.pm
	}
	return nil
}

// quorate reports whether pmxcfs is writable: Cluster.pm, check_cfs_quorum.
func quorate() bool {
	members, err := os.ReadFile("/etc/pve/.members")
	return err == nil && strings.Contains(strings.ReplaceAll(string(members), " ", ""), `"quorate":1`)
}

// fork starts the task of an action. The task inherits the lock.
func (o actionCall) fork(args []string, lock *os.File) (upid string, err error) {
	log, err := openNodeLog()
	if err != nil {
		return "", err
	}
	defer log.Close()
	task := exec.Command("/proc/self/exe")
	task.Args = append([]string{standInAction + "-task", taskVerb}, args...)
	task.Dir, task.Stderr, task.ExtraFiles = "/", log, []*os.File{lock}
	task.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := task.Start(); err != nil {
		return "", err
	}
	state, err := process.Table{}.State(task.Process.Pid)
	if err != nil {
		return "", err
	}
	host, err := os.Hostname()
	if err != nil {
		return "", err
	}
	go func() { _ = task.Wait() }() // otherwise it would stay a zombie
	return fmt.Sprintf("UPID:%s:%08X:%08X:%08X:%s:%s:root@pam:",
		host, task.Process.Pid, state.Start, time.Now().Unix(), o.action, o.guest.id), nil
}

// follow waits for the end of a task.
func follow(upid string) int {
	pid, err := strconv.ParseInt(strings.Split(upid, ":")[2], 16, 32)
	if err != nil {
		return complain("%v", err)
	}
	for i := 0; ; i++ {
		state, err := process.Table{}.State(int(pid))
		if err != nil {
			return complain("%v", err)
		}
		if !state.Alive {
			break
		}
		if i%100 == 99 {
			fmt.Println("alive")
		}
		time.Sleep(10 * time.Millisecond)
	}
	status, err := os.ReadFile(taskFile(int(pid)))
	if err != nil {
		status = []byte("unexpected status")
	}
	fmt.Println("done " + string(status))
	return 0
}

func taskFile(pid int) string { return "/run/standin-tasks/" + strconv.Itoa(pid) }
