package bed

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The calls of pvesh that change a guest: API2/Qemu.pm of qemu-server 9.2.6, and API2/LXC.pm and
// API2/LXC/Status.pm of pve-container. Only a refusal before the task gives an exit status
// other than 0.

var guestRoute = regexp.MustCompile(`^(qemu|lxc)/(\d+)/(?:(migrate)|status/(start|shutdown))$`)

// guestParams are the parameters that each call takes here, by the kind of guest and the action.
var guestParams = map[string][]string{
	"vm migrate": {"target", "online", "with-local-disks"},
	"ct migrate": {"target", "restart", "timeout"},

	"vm shutdown": {"timeout"},
	"ct shutdown": {"timeout"},
}

func (c apiCall) changeGuest() error {
	route := guestRoute.FindStringSubmatch(strings.Join(c.route, "/"))
	if c.verb != "create" || route == nil {
		return fmt.Errorf("No '%s' handler defined for '%s'", c.verb, c.path())
	}
	kind := map[string]string{"qemu": "vm", "lxc": "ct"}[route[1]]
	o := actionCall{action: route[3] + route[4], guest: guestName{kind, route[2]}, params: c.params}
	if err := c.allow(guestParams[kind+" "+o.action]...); err != nil {
		return err
	}
	o.params["node"] = c.node
	if err := o.refusal(); err != nil {
		return err
	}
	upid, err := o.runInForeground()
	if err != nil {
		return err
	}
	return printResult(c, upid)
}

// refusal is the part of the API before the task. It looks at the lock only for the migration of
// a VM; all other calls find it in their task.
func (o actionCall) refusal() error {
	g := o.guest
	migrates := o.action == "migrate"
	switch {
	case o.action != "shutdown" && !quorate():
		return errors.New("cluster not ready - no quorum?")
	case migrates && o.params["target"] == o.params["node"]:
		return errors.New("400 Parameter verification failed.\ntarget: target is local node.")
	case migrates && !g.here():
		return fmt.Errorf("Configuration file '%s' does not exist", strings.TrimPrefix(g.config(o.params["node"]), "/etc/pve/"))
	case g.kind == "vm" && migrates:
		if g.runs() && o.params["online"] != "1" {
			return errors.New("can't migrate running VM without --online")
		}
		return g.checkLock()
	case g.kind == "vm":
		return nil
	case migrates && g.runs() && o.params["restart"] != "1":
		return errors.New("can't migrate running container without --online or --restart")
	case o.action == "start" && g.runs():
		return fmt.Errorf("CT %s already running", g.id)
	case o.action == "shutdown" && !g.runs():
		return fmt.Errorf("CT %s not running", g.id)
	}
	return nil
}

// runInForeground runs the task as a process of its own, and copies its log: RESTEnvironment.pm,
// fork_worker and tee_worker. A signal or a broken pipe ends the task. Its status is ignored.
func (o actionCall) runInForeground() (upid string, err error) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM, unix.SIGINT, unix.SIGPIPE)
	task := exec.Command("/proc/self/exe")
	task.Args = []string{standInPvesh, taskVerb, o.action, o.guest.kind, o.guest.id}
	for name, value := range o.params {
		task.Args = append(task.Args, name+"="+value)
	}
	task.Stderr = os.Stderr
	task.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	log, err := task.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := task.Start(); err != nil {
		return "", err
	}
	go func() {
		for range signals {
			_ = task.Process.Signal(unix.SIGTERM) // it may have ended
		}
	}()
	for lines := bufio.NewScanner(log); lines.Scan(); {
		fmt.Println(lines.Text())
	}
	_ = task.Wait()
	return fmt.Sprintf("UPID:%s:%08X:00000000:%08X:%s:%s:root@pam:", o.params["node"], task.Process.Pid, time.Now().Unix(), o.action, o.guest.id), nil
}

// runForegroundTask is the process of such a task. Like a real migration it logs its progress,
// and so notices that its caller has gone.
func runForegroundTask(args []string) int {
	o, err := parseActionCall(args)
	if err != nil {
		return complain("%v", err)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGPIPE)
	var interrupted atomic.Bool
	o.interrupted = interrupted.Load
	go func() {
		<-signals
		interrupted.Store(true)
	}()
	go func() {
		for now := range time.Tick(transferTime / 4) {
			fmt.Println(now.Format(time.DateTime), o.action, "active")
		}
	}()
	if err := o.workForAPI(); err != nil {
		return complain("%s", strings.ReplaceAll(err.Error(), "\n", " "))
	}
	return 0
}

func (o actionCall) workForAPI() error {
	if o.guest.managedByHA() {
		return o.requestFromHA()
	}
	return o.listed(o.workOutsideHA)
}

func (o actionCall) workOutsideHA() error {
	if o.behaviour() == "fail "+o.action {
		return errors.New("it was told to fail")
	}
	switch o.action {
	case "start":
		return o.guest.startOn(o.params["node"])
	case "migrate":
		if err := o.checkMovable(); err != nil {
			return fmt.Errorf("migration aborted: %w", err)
		}
	}
	return o.carryOut()
}

// managedByHA is vm_is_ha_managed of HA/Config.pm: the guest has an entry that is not ignored.
func (g guestName) managedByHA() bool {
	config, _ := os.ReadFile("/etc/pve/ha/resources.cfg") // it may not exist
	for section := range strings.SplitSeq(string(config), "\n\n") {
		lines := strings.TrimSpace(section) + "\n"
		if strings.HasPrefix(lines, g.kind+": "+g.id+"\n") {
			return !strings.Contains(lines, "\tstate ignored\n")
		}
	}
	return false
}

// requestFromHA only queues a request, so its task ends before anything has happened.
func (o actionCall) requestFromHA() error {
	sid := o.guest.String()
	args := map[string][]string{
		"migrate":  {"migrate", sid, o.params["target"]},
		"start":    {"set", sid, "--state", "started"},
		"shutdown": {"crm-command", "stop", sid, "60"},
	}[o.action]
	if out, err := exec.Command("/usr/sbin/ha-manager", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

var diskKey = regexp.MustCompile(`^(ide|sata|scsi|virtio)\d+$`)

// checkMovable has the refusals of QemuMigrate.pm that the HA stack avoids with its options.
func (o actionCall) checkMovable() error {
	if o.guest.kind != "vm" {
		return nil
	}
	storages := readStorages()
	copiesDisks := o.params["with-local-disks"] == "1" || !o.guest.runs()
	for key, value := range o.guest.properties(o.params["node"]) {
		storage, _, isVolume := strings.Cut(value, ":")
		localDisk := diskKey.MatchString(key) && isVolume && !storages[storage].shared()
		switch {
		case strings.HasPrefix(key, "hostpci"):
			return errors.New("can't migrate VM which uses local devices: " + key)
		case localDisk && !copiesDisks:
			return errors.New("can't live migrate attached local disks without with-local-disks option")
		}
	}
	return nil
}

// startOn starts a guest through the remote hands of a node, which may be this one. So the guest
// outlives the unit of the caller, as it does in its own scope on a real node.
func (g guestName) startOn(node string) error {
	tool := map[string]string{"vm": standInQM, "ct": standInPCT}[g.kind]
	return remote(node, "/usr/sbin/"+tool, "start", g.id)
}
