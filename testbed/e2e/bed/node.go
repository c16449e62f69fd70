package bed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"pveha/testbed/kit/stallfs"
)

// rebootStatus is the exit status of systemd-nspawn when its container asks for a
// reboot.
const rebootStatus = 133

// cutTimeout limits how long the kernel may take to end all processes.
const cutTimeout = 5 * time.Minute

// errBootHangs is returned when a node did not come up in time.
var errBootHangs = errors.New("the boot hangs")

// Node is a machine of the cluster.
type Node struct {
	Name      string
	cluster   *Cluster
	index     int
	dir       string
	board     *board
	server    bool            // it is no member of the cluster
	vm        *virtualMachine // nil for a container
	stallable *stallfs.Mount  // nil unless it is in [Real.StallableDisks]

	// ended is how systemd-nspawn ended the last time, or nil.
	ended atomic.Pointer[os.ProcessState]

	// firmwareTime is how long a reboot leaves the node off, as a time.Duration.
	firmwareTime atomic.Int64

	booting sync.Mutex // locked from power on until the end of the boot
	mu      sync.Mutex
	machine *machine // nil while the power is off
}

// machine is a node between power on and power off.
type machine struct {
	command *exec.Cmd
	leader  atomic.Int32  // first process; 0 until it is known
	over    chan struct{} // closed when the machine has ended
	status  int           // exit status, valid after over
}

func (n *Node) path(parts ...string) string {
	return filepath.Join(append([]string{n.dir}, parts...)...)
}

// scope returns the name of the node's network namespace.
func (n *Node) scope() string { return n.cluster.tag + n.Name }

func (n *Node) group() controlGroup { return controlGroup(groupOf(n.cluster.lab.run, n.scope())) }

// link returns the switch's end of the node's network cable.
func (n *Node) link() string { return fmt.Sprintf("%sv%d", n.cluster.tag, n.index) }

// prepare creates disk, network and board.
func (n *Node) prepare() error {
	for _, sub := range []string{"disk", "work", "root", "board"} {
		if err := os.MkdirAll(n.path(sub), 0o755); err != nil {
			return err
		}
	}
	lab := n.cluster.lab
	options := fmt.Sprintf("lowerdir=%s:%s,upperdir=%s,workdir=%s", lab.layer(), lab.root("root"), n.path("disk"), n.path("work"))
	if err := unix.Mount("overlay", n.path("root"), "overlay", 0, options); err != nil {
		return fmt.Errorf("disk of %s: %w", n.Name, err)
	}
	for name, text := range map[string]string{
		"etc/hostname": n.Name + "\n", "etc/machine-id": "", "etc/hosts": n.cluster.hosts(),
	} {
		if err := os.WriteFile(n.path("root", name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	if err := n.cluster.plug(n.scope(), n.link(), n.Address()); err != nil {
		return err
	}
	var err error
	n.board, err = newBoard(n.path("board"), func() { n.PowerCut() })
	return err
}

// plug creates a network namespace and connects it to the switch.
func (c *Cluster) plug(ns, link, address string) error {
	for _, line := range []string{
		"netns add " + ns,
		"link add name " + link + " type veth peer name eth0 netns " + ns,
		"link set " + link + " master " + c.bridge() + " up",
		fmt.Sprintf("-n %s addr add %s/24 dev eth0", ns, address),
		"-n " + ns + " link set eth0 up",
		"-n " + ns + " link set lo up",
	} {
		if err := ip(line); err != nil {
			return err
		}
	}
	return nil
}

// Address returns the address of the node in the network of its cluster.
func (n *Node) Address() string { return fmt.Sprintf("10.99.0.%d", n.index) }

func ip(line string) error {
	out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %s: %w: %s", line, err, bytes.TrimSpace(out))
	}
	return nil
}

// Link connects or disconnects the network cable at the switch.
func (n *Node) Link(up bool) error {
	state := "down"
	if up {
		state = "up"
	}
	return ip("link set " + n.link() + " " + state)
}

// PowerOn boots the node and waits until systemd is running.
func (n *Node) PowerOn() error {
	n.booting.Lock()
	defer n.booting.Unlock()
	if n.On() {
		return nil
	}
	if n.cluster.closing() {
		return fmt.Errorf("boot %s: its cluster is being taken away", n.Name)
	}
	n.board.reset()
	n.ResumeDisk()
	m, err := n.start()
	if err != nil {
		return fmt.Errorf("boot %s: %w", n.Name, err)
	}
	n.mu.Lock()
	n.machine = m
	n.mu.Unlock()
	go n.follow(m)
	return n.waitForSystemd(m)
}

func (n *Node) start() (*machine, error) {
	enter := ""
	for _, group := range n.group().dirs() {
		if err := os.MkdirAll(group, 0o755); err != nil {
			return nil, err
		}
		enter += fmt.Sprintf("echo $$ >%s/cgroup.procs; ", group)
	}
	log, err := os.OpenFile(n.LogFile(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	if n.vm != nil {
		return n.vm.start(enter, log)
	}
	tools := n.cluster.lab.root("nspawn")
	args := []string{
		"-q", "-D", n.path("root"), "-M", n.scope(), "--hostname=" + n.Name, "-b", "--register=no", "--keep-unit",
		"--bind=" + n.path("board") + ":" + boardInside, "--bind=" + n.cluster.path("shared") + ":" + sharedInside,
		"--capability=CAP_IPC_LOCK,CAP_SYS_NICE,CAP_SYS_PTRACE", "--network-namespace-path=/run/netns/" + n.scope(), "--console=pipe",
	}
	args = append(args, n.fs().options()...)
	command := exec.Command("sh", append([]string{"-c", enter + `exec "$0" "$@"`, filepath.Join(tools, "usr", "bin", "systemd-nspawn")}, args...)...)
	command.Env = append(os.Environ(), "UNIFIED_CGROUP_HIERARCHY=1",
		fmt.Sprintf("LD_LIBRARY_PATH=%[1]s/usr/lib/x86_64-linux-gnu/systemd:%[1]s/usr/lib/aarch64-linux-gnu/systemd", tools))
	command.Stdout, command.Stderr = log, log
	if err := n.fs().start(n, command); err != nil {
		return nil, err
	}
	return &machine{command: command, over: make(chan struct{})}, nil
}

// follow waits for the end of the machine, and boots it again if it asked for a reboot.
func (n *Node) follow(m *machine) {
	_ = m.command.Wait() // the exit status is read below
	m.status = m.command.ProcessState.ExitCode()
	n.ended.Store(m.command.ProcessState)
	if m.status == 0 || m.status == rebootStatus {
		n.fs().shutDown(n)
	} else {
		n.fs().powerLost(n)
	}
	n.forgetAddresses()
	n.mu.Lock()
	if n.machine == m {
		n.machine = nil
	}
	n.mu.Unlock()
	close(m.over)
	if m.status != rebootStatus {
		return
	}
	for off := time.Now(); time.Since(off) < time.Duration(n.firmwareTime.Load()) && !n.cluster.closing(); {
		time.Sleep(100 * time.Millisecond)
	}
	if !n.cluster.closing() {
		if err := n.cluster.boot(n); err != nil {
			n.cluster.problem(err)
		}
	}
}

// SetFirmwareTime keeps the node off for that long in each reboot, also in one that has begun.
// Without it a container is back within seconds, long before any timeout of the cluster.
func (n *Node) SetFirmwareTime(off time.Duration) { n.firmwareTime.Store(int64(off)) }

func (n *Node) waitForSystemd(m *machine) error {
	limit := n.cluster.lab.capacity.bootLimit()
	if n.vm != nil {
		limit = n.cluster.lab.Patience()
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		select {
		case <-m.over:
			return fmt.Errorf("%s ended while it booted: see %s", n.Name, n.LogFile())
		default:
		}
		if m.leader.Load() == 0 {
			m.leader.Store(int32(firstProcess(m.command.Process.Pid)))
			continue
		}
		// This fails as long as systemd does not answer yet, and then waits.
		a, _ := n.ask(ctx, []string{"systemctl", "is-system-running", "--wait"})
		if state := strings.TrimSpace(a.Output); state == "running" || state == "degraded" {
			return nil
		}
	}
	ctx, cancel = context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	jobs, _ := n.ask(ctx, []string{"systemctl", "list-jobs"}) // for the error message only
	return fmt.Errorf("%s: %w, for %s so far: see %s\n%s", n.Name, errBootHangs, limit, n.LogFile(), jobs.Output)
}

// firstProcess returns the process that has the ID 1 inside the container. It is a
// child of systemd-nspawn, which has another child while it sets up the container.
func firstProcess(nspawn int) int {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", nspawn, nspawn))
	if err != nil {
		return 0
	}
	for _, child := range strings.Fields(string(data)) {
		status, err := os.ReadFile("/proc/" + child + "/status")
		if err != nil || !oneInside.Match(status) {
			continue
		}
		pid, _ := strconv.Atoi(child) // the kernel's own number
		return pid
	}
	return 0
}

var oneInside = regexp.MustCompile(`(?m)^NSpid:\s+\d+\s+1$`)

func (n *Node) current() *machine {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.machine
}

// On reports whether the node has power.
func (n *Node) On() bool { return n.current() != nil }

// Leader returns the first process of the node, with its ID outside the node. If it
// dies, the node ends.
func (n *Node) Leader() int {
	m := n.current()
	if m == nil {
		return 0
	}
	return int(m.leader.Load())
}

// PowerCut stops the node immediately, including its cluster file system: a process
// that waits for the file system could not be killed.
func (n *Node) PowerCut() {
	m := n.current()
	if m == nil {
		return
	}
	n.board.disarm(true) // a watchdog without power cannot fire
	leader := m.leader.Load()
	if leader != 0 {
		_ = unix.Kill(int(leader), unix.SIGKILL) // it may have died by itself
	} else {
		_ = m.command.Process.Kill()
	}
	_ = n.group().freeze(false) // after Hang, systemd-nspawn has to see the end; without it, there is nothing to thaw
	if n.current() == m {
		n.fs().powerLost(n)
	}
	n.dropStalledRequests(m)
	select {
	case <-m.over:
	case <-time.After(cutTimeout):
		n.cluster.problem(fmt.Errorf("%s has no power and still lives after %s:\n%s", n.Name, cutTimeout, remains(int(m.leader.Load()))))
	}
	if leader != 0 {
		return
	}
	// The first process may survive the systemd-nspawn that has just created it.
	for _, dir := range n.group().dirs() {
		if err := emptyGroup(dir); err != nil {
			n.cluster.problem(fmt.Errorf("%s has no power: %w", n.Name, err))
		}
	}
}

// Hang stops the kernel of a node: its processes stand still, it leaves the cluster, and its
// watchdog is dead as softdog would be. Its guests keep their disks until the power is cut.
// Cluster.Mend lets it join after its next boot.
func (n *Node) Hang() error {
	n.board.disarm(true)
	return errors.Join(n.group().freeze(true), n.fs().cut(n))
}

// DisableWatchdog keeps the watchdog from resetting the node until its next boot. The node
// does not notice, so the test must ensure that no other node recovers its guests.
func (n *Node) DisableWatchdog() { n.board.disarm(true) }

// remains returns why a killed machine has not ended.
func remains(leader int) string {
	if leader == 0 {
		return "its first process is not known"
	}
	out, _ := exec.Command("ps", "-o", "pid,ppid,stat,wchan:32,args", "--ppid", strconv.Itoa(leader), "-p", strconv.Itoa(leader)).CombinedOutput() // for the error message only
	stack, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stack", leader))
	return string(out) + string(stack)
}

// WaitOff waits until the node has shut down.
func (n *Node) WaitOff(limit time.Duration) error {
	m := n.current()
	if m == nil {
		return nil
	}
	select {
	case <-m.over:
		return nil
	case <-time.After(limit):
		return fmt.Errorf("%s still runs after %s", n.Name, limit)
	}
}

// WatchdogFired returns when the node's watchdog last cut its power, or zero.
func (n *Node) WatchdogFired() time.Time { return n.board.lastFired() }

// LogFile has the console output and the journal of the node since its first boot.
func (n *Node) LogFile() string { return n.path("board", "log") }

// Log returns the content of LogFile.
func (n *Node) Log() (string, error) {
	data, err := os.ReadFile(n.LogFile())
	return string(data), err
}

// journalTimes are the time formats in the journal. The first one is used by systemd
// since version 255.
var journalTimes = []string{"2006-01-02T15:04:05.999999-07:00", "2006-01-02T15:04:05.999999-0700"}

// Said returns when a program of the node first logged a text after the given time, or
// zero.
func (n *Node) Said(program, text string, since time.Time) (time.Time, error) {
	log, err := n.Log()
	return said(log, program, text, since), err
}

func said(log, program, text string, since time.Time) time.Time {
	for line := range strings.Lines(log) {
		fields := strings.SplitN(line, " ", 3) // time, node, and program with text
		if len(fields) < 3 || !strings.HasPrefix(fields[2], program+"[") || !strings.Contains(fields[2], text) {
			continue
		}
		for _, form := range journalTimes {
			if at, err := time.Parse(form, fields[0]); err == nil && at.After(since) {
				return at
			}
		}
	}
	return time.Time{}
}

// Disk returns the path, outside the node, of a file on the node's disk.
func (n *Node) Disk(name string) string { return n.path("root", name) }

// Written returns the paths, outside the node, of everything that it has written: its log,
// the changes to its disk, and its file systems in memory.
func (n *Node) Written() []string {
	inside := fmt.Sprintf("/proc/%d/root", n.Leader())
	return []string{n.LogFile(), n.path("disk"), inside + "/run", inside + "/tmp"}
}

// remove removes everything that belongs to the node.
func (n *Node) remove() error {
	n.PowerCut()
	// A reboot may be in progress. It ends here, and no other one starts.
	n.booting.Lock()
	defer n.booting.Unlock()
	n.PowerCut()
	var problems []error
	if n.board != nil {
		problems = append(problems, n.board.close())
	}
	if err := unix.Unmount(n.path("root"), unix.MNT_DETACH); err != nil {
		problems = append(problems, fmt.Errorf("disk of %s: %w", n.Name, err))
	}
	problems = append(problems, ip("netns del "+n.scope()))
	for _, dir := range n.group().dirs() {
		problems = append(problems, removeGroup(dir))
	}
	return errors.Join(problems...)
}
