package doctor

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/node/crashlog"
)

// Programs is the directory of the pve-ha-go programs.
const Programs = "/usr/libexec/pveha/"

// The daemons. Their units have the same names.
const (
	muxDaemon = "watchdog-mux"
	crmDaemon = "pve-ha-crm"
	lrmDaemon = "pve-ha-lrm"
)

var daemons = []string{muxDaemon, crmDaemon, lrmDaemon}

// Machine asks this node about its units, corosync and packages. It changes nothing.
type Machine struct {
	Root string // prefix for all paths; "" on a real node
	// Run runs a program and returns its standard output. The error includes what the
	// program printed.
	Run func(name string, args ...string) (string, error)
	// Space returns the free and the total bytes of a file system. It may be nil.
	Space func(path string) (free, size uint64, err error)
	// Refusal returns why a unit would not be started as a service, or "". It may be nil.
	Refusal func(unit string) (string, error)
	// AddressConflicts returns the MAC addresses of other machines that answer for floating addresses. It may be nil.
	AddressConflicts func() (map[ha.SID][]string, error)
	// DeletedPrograms returns the deleted executables that the processes of a unit run. It may be nil.
	DeletedPrograms func(unit string) ([]string, error)
}

// ThisMachine returns the real machine. A program that hangs is ended after a few seconds.
func ThisMachine(ctx context.Context) *Machine {
	run := func(name string, args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		for _, dir := range []string{"/usr/sbin/", "/usr/bin/"} { // cron has a short PATH
			if _, err := exec.LookPath(name); err != nil {
				name = dir + filepath.Base(name)
			}
		}
		return Output(ctx, name, args...)
	}
	return &Machine{Run: run, Space: func(path string) (free, size uint64, err error) {
		var s syscall.Statfs_t
		err = syscall.Statfs(path, &s)
		return s.Bavail * uint64(s.Bsize), s.Blocks * uint64(s.Bsize), err
	}}
}

// Output runs a program without translations, because its output is parsed.
func Output(ctx context.Context, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		if text := strings.TrimSpace(said.String()); text != "" {
			err = fmt.Errorf("%w: %s", err, text)
		}
		err = fmt.Errorf("%s: %w", strings.Join(append([]string{name}, args...), " "), err)
	}
	return string(out), err
}

func (m *Machine) there(path string) bool {
	_, err := os.Lstat(m.Root + path)
	return err == nil
}

// Unit is the state of a unit in systemd.
type Unit struct {
	Active  string // "active", "inactive", "failed", ...
	Enabled string
	PID     int // of its main process, 0 for none
	// GoStack means that the main process is a program of pve-ha-go, and Replaced that its file has been
	// replaced since it was started.
	GoStack, Replaced bool
}

// Running reports whether the unit has started, and not begun to stop.
func (u Unit) Running() bool { return u.Active == "active" || u.Active == "reloading" }

// Unit asks systemd for a unit.
func (m *Machine) Unit(name string) (Unit, error) {
	out, err := m.Run("systemctl", "show", "--property=ActiveState", "--property=UnitFileState", "--property=MainPID", name)
	if err != nil {
		return Unit{}, fmt.Errorf("cannot ask for %s: %w", name, err)
	}
	var u Unit
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch key {
		case "ActiveState":
			u.Active = value
		case "UnitFileState":
			u.Enabled = value
		case "MainPID":
			u.PID, _ = strconv.Atoi(value) // 0 if it is not a number
		}
	}
	exe, _ := os.Readlink(fmt.Sprintf("%s/proc/%d/exe", m.Root, u.PID)) // fails if the process has exited
	u.GoStack, u.Replaced = strings.HasPrefix(exe, Programs), strings.HasSuffix(exe, " (deleted)")
	return u, nil
}

// Driver returns the identity of the watchdog, or "".
func (m *Machine) Driver() string {
	data, _ := os.ReadFile(m.Root + "/sys/class/watchdog/watchdog0/identity") // ipmi_watchdog has none
	return strings.TrimSpace(string(data))
}

// localFacts are those of the machine.
type localFacts struct {
	units         map[string]Unit
	switched      map[string]bool // by daemon: its file in /usr/sbin belongs to pve-ha-go
	defects       map[string]crashlog.State
	unattended    []string // the daemons that are down, and whose watchdog is running out
	driver        string
	softdog       softdogFacts
	perlPackage   string // its version
	downLinks     []link
	linksErr      error
	qdeviceSilent bool
	runFree       uint64
	runSize       uint64 // 0: not known
	databaseFree  uint64
	databaseSize  uint64              // of the file system with databaseDir; 0: not known
	deleted       map[ha.SID][]string // the deleted executables of each unit
	refusals      map[ha.SID]string
	claimants     map[ha.SID][]string
	isolation     *ha.Isolation
	web           webFault
	unanswered    []unanswered
}

// unanswered is a question to the machine that has failed.
type unanswered struct {
	what string
	err  error
}

// errMissing means that a part of a node is not there, as in a container or a test.
var errMissing = errors.New("is missing")

func (l *localFacts) ask(what string, err error) {
	if err != nil {
		l.unanswered = append(l.unanswered, unanswered{what, err})
	}
}

func (m *Machine) gather(c hacfg.Corosync) localFacts {
	l := localFacts{units: map[string]Unit{}, switched: map[string]bool{}, driver: m.Driver(), isolation: m.Isolation()}
	l.ask("which daemons run", m.units(&l))
	m.readDefects(&l)
	out, err := m.corosync("corosync-cfgtool")
	l.downLinks, l.linksErr = brokenLinks(out), err
	if c.Redundant() { // otherwise a node is offline when its link is down
		l.ask(platform.Text("whether the links of {corosync} work"), err)
	}
	if c.QDevice {
		l.qdeviceSilent, err = m.qdevice()
		l.ask("whether the QDevice votes", err)
	}
	if m.Space != nil {
		l.runFree, l.runSize, err = m.Space(m.Root + "/run")
		l.ask("how full /run is", err)
	}
	if m.Space != nil && m.there(databaseDir) {
		l.databaseFree, l.databaseSize, err = m.Space(m.Root + databaseDir)
		l.ask("how full "+databaseDir+" is", err)
	}
	return l
}

func (m *Machine) gatherPackages(l *localFacts) {
	l.web = m.web()
	// Without the package, no setting is newer than pve-ha-go.
	if out, err := m.Run("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", "pve-ha-manager"); err == nil {
		_, l.perlPackage, _ = strings.Cut(strings.TrimSpace(out), " ")
	}
}

// qdevice asks whether the QDevice gives any member no vote. All members get the same answer.
func (m *Machine) qdevice() (silent bool, err error) {
	out, err := m.corosync("corosync-quorumtool")
	if flags := quorumFlags.FindString(out); flags != "" { // it fails without quorum
		return !strings.Contains(flags, "Qdevice") || withheldVotes.MatchString(out) || memberWithoutVote.MatchString(out), nil
	}
	return false, cmp.Or(err, errors.New("the answer of corosync-quorumtool is not understood"))
}

// QDeviceSilent reports whether the QDevice is known to give a member no vote.
func (m *Machine) QDeviceSilent() bool {
	silent, _ := m.qdevice()
	return silent
}

func (m *Machine) units(l *localFacts) error {
	if !m.there("/run/systemd/system") {
		return fmt.Errorf("systemd %w", errMissing)
	}
	for _, name := range daemons {
		u, err := m.Unit(name + ".service")
		if err != nil {
			return err
		}
		target, _ := os.Readlink(m.Root + "/usr/sbin/" + name) // the Perl program is no link
		l.units[name], l.switched[name] = u, target == Programs+name
	}
	return nil
}

// corosync returns the status that a tool of corosync prints.
func (m *Machine) corosync(tool string) (string, error) {
	if !m.there("/usr/sbin/" + tool) {
		return "", fmt.Errorf("%s %w", tool, errMissing)
	}
	return m.Run(tool, "-s")
}

// From tools/corosync-quorumtool.c: the flag is there while corosync-qdevice runs, and its line
// ends with the votes that it would have if it gives none. The line of a member has NR if its corosync-qdevice does not
// run, and NV if it gets no vote.
var (
	quorumFlags   = regexp.MustCompile(`(?m)^Flags: .*`)
	withheldVotes = regexp.MustCompile(`(?m) \(votes \d+\)$`)

	memberWithoutVote = regexp.MustCompile(`(?m)^ *\w+ +\d+ +(NR|N?A,NV,N?MW) `)
)

// link is one link of corosync to a node.
type link struct {
	number string
	node   int
}

// brokenLinks returns the disconnected links in the output of corosync-cfgtool -s.
func brokenLinks(text string) (down []link) {
	number := ""
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		switch {
		case len(fields) >= 3 && fields[0] == "LINK" && fields[1] == "ID":
			number = fields[2]
		case len(fields) == 3 && fields[0] == "nodeid:" && strings.HasPrefix(fields[2], "disconnected"):
			id, _ := strconv.Atoi(strings.TrimSuffix(fields[1], ":")) // 0 is no node
			down = append(down, link{number, id})
		}
	}
	return down
}

// LinksErr returns why the state of corosync's links is not known, or nil.
func (f *Facts) LinksErr() error { return f.local.linksErr }

// LinksDown reports whether a link is down, if only to a node that is offline.
func (f *Facts) LinksDown() bool { return len(f.local.downLinks) > 0 }
