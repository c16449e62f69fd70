package systemdtest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"
)

const (
	lrm          = "pve-ha-lrm.service"
	root         = "/org/freedesktop/systemd1"
	managerIface = "org.freedesktop.systemd1.Manager"
	// startLimit is StartLimitBurst=.
	startLimit = 5
)

// Spec is the file of a unit, and how its program behaves.
type Spec struct {
	Load, FileState string              // "": loaded, disabled
	AliasOf         string              // all else is that unit's
	Relations       map[string][]string // by property: WantedBy, ConsistsOf, After, ...

	Fails      bool   // its start fails
	Crashes    bool   // it is active, and then fails at once
	Ends       bool   // Type=oneshot without RemainAfterExit=
	Slow       bool   // it is activating until the spec changes
	Restart    bool   // Restart=always, with a RestartSec= that lasts until the next job
	Leaves     bool   // KillMode=process, and a child
	Ignores    bool   // SIGTERM does not end it
	Unkillable bool   // nor does SIGKILL
	PID        uint32 // a real process that is listed as the unit's
	Busy       bool   // a mount in use: its stop fails, and it stays active

	// ExecStop is the exit status of that command, if it has one. As seen with systemd 252, it is skipped if the start is
	// not over, the unit has failed then and when the status is not 0, and it also runs after a crash.
	ExecStop *int32
	Remains  bool // Type=oneshot with RemainAfterExit=yes
}

// loaded is a unit with its state.
type loaded struct {
	Spec
	name, active string
	since        uint64
	left         bool // processes after its end
	killed       bool
	starts       int
	restarts     uint32
	stopRan      bool // a daemon-reload forgets that
	cutShort     bool // it was stopped while it was activating

	job      uint32
	jobStops bool
	anyOrder bool // the job has the mode ignore-dependencies
}

// Install adds or changes the file of a unit, with a daemon-reload.
func (s *Systemd) Install(name string, spec Spec) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.units[name] == nil {
		s.units[name] = &loaded{name: name, active: "inactive"}
	}
	s.units[name].Spec = spec
	s.reload()
}

// Run starts a unit behind the back of the cluster.
func (s *Systemd) Run(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enter(s.find(name), "active")
}

// Activate begins a start behind the back of the cluster.
func (s *Systemd) Activate(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue(s.find(name), false, false)
	s.enter(s.find(name), "activating")
}

// Crash ends the main process of a unit.
func (s *Systemd) Crash(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.find(name)
	u.stopRan = true
	s.fail(u)
}

// Bounce is a crash after which Restart= has started a unit again.
func (s *Systemd) Bounce(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.find(name)
	u.restarts++
	s.enter(u, "activating")
	s.enter(u, "active")
}

// ResetFailed is that command of systemctl.
func (s *Systemd) ResetFailed(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ofLoaded("ResetFailedUnit", s.find(name), "")
}

// Runs reports whether a unit has a process or a job, or will restart.
func (s *Systemd) Runs(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.find(name)
	return u.left || u.job != 0 || !u.ended()
}

// Shutdown gives every unit a stop job. That of the LRM does not end.
func (s *Systemd) Shutdown() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shutdown = true
	for _, u := range s.units {
		s.queue(u, true, false)
	}
}

func (u *loaded) ended() bool { return u.active == "inactive" || u.active == "failed" }

func (s *Systemd) find(name string) *loaded {
	switch u := s.units[name]; {
	case u == nil:
		return &loaded{name: name, active: "inactive", Spec: Spec{Load: "not-found"}}
	case u.AliasOf != "":
		return s.find(u.AliasOf)
	default:
		return u
	}
}

var (
	special = regexp.MustCompile(`[^a-zA-Z0-9]|^[0-9]`)
	escaped = regexp.MustCompile(`_[0-9a-f]{2}`)
)

func (u *loaded) object() dbus.ObjectPath {
	return dbus.ObjectPath(root + "/unit/" + special.ReplaceAllStringFunc(u.name, func(c string) string { return fmt.Sprintf("_%02x", c) }))
}

func (s *Systemd) method(method string, object dbus.ObjectPath, args []any) (body []any, failure string) {
	text := func(i int) (value string) {
		if i < len(args) {
			value, _ = args[i].(string)
		}
		return value
	}
	u := s.find(text(0))
	switch method {
	case "Ping":
	case "Reload":
		s.reload()
	case "GetAll":
		return s.properties(object), ""
	case "GetUnitProcesses", "ResetFailedUnit", "KillUnit":
		if u.active == "inactive" && !u.left && u.job == 0 {
			return nil, "NoSuchUnit" // an unused unit is not kept loaded
		}
		return s.ofLoaded(method, u, text(1)), ""
	case "StartUnit", "StopUnit":
		switch starts := method == "StartUnit"; {
		case u.Load == "not-found" && u.ended():
			return nil, "NoSuchUnit"
		case starts && u.Load == "masked":
			return nil, "UnitMasked"
		case starts && s.shutdown:
			return nil, "TransactionIsDestructive"
		}
		s.queue(u, method == "StopUnit", text(1) == "ignore-dependencies")
		return []any{dbus.ObjectPath(fmt.Sprintf("%s/job/%d", root, u.job))}, ""
	default:
		return nil, "UnknownMethod"
	}
	return nil, ""
}

func (s *Systemd) ofLoaded(method string, u *loaded, whom string) []any {
	type process struct {
		Group   string
		PID     uint32
		Command string
	}
	switch {
	case method == "GetUnitProcesses" && (u.left || !u.ended()):
		return []any{[]process{{"/system.slice/" + u.name, cmp.Or(u.PID, 4711), "sleep"}}}
	case method == "GetUnitProcesses":
		return []any{[]process{}}
	case method == "ResetFailedUnit":
		u.starts = 0
		if u.active == "failed" {
			s.enter(u, "inactive")
		}
	case !u.Unkillable:
		u.killed = true
		u.left = u.left && whom != "all" // and no signal says so
		s.soon()
	}
	return nil
}

func (s *Systemd) properties(object dbus.ObjectPath) []any {
	u := s.find(escaped.ReplaceAllStringFunc(strings.TrimPrefix(string(object), root+"/unit/"), func(code string) string {
		c, _ := strconv.ParseUint(code[1:], 16, 8) // the pattern has checked it
		return string(rune(c))
	}))
	type job struct {
		ID     uint32
		Object dbus.ObjectPath
	}
	all := map[string]dbus.Variant{
		"Id": dbus.MakeVariant(u.name), "LoadState": dbus.MakeVariant(cmp.Or(u.Load, "loaded")), "ActiveState": dbus.MakeVariant(u.active),
		"UnitFileState": dbus.MakeVariant(cmp.Or(u.FileState, "disabled")), "Job": dbus.MakeVariant(job{u.job, "/"}),
		"ActiveEnterTimestampMonotonic": dbus.MakeVariant(u.since),
	}
	type command struct { // the stand-in answers for all interfaces alike
		Path             string
		Args             []string
		Ignored          bool
		Began, BeganMono uint64
		Ended, EndedMono uint64
		PID              uint32
		Code, Status     int32
	}
	if u.ExecStop != nil {
		c := command{Path: "/bin/stop", Args: []string{"stop"}}
		if u.stopRan {
			c.Began, c.BeganMono, c.Ended, c.EndedMono, c.Code, c.Status = 1, 1, 2, 2, 1, *u.ExecStop
		}
		all["ExecStop"] = dbus.MakeVariant([]command{c})
	}
	all["NRestarts"], all["RemainAfterExit"] = dbus.MakeVariant(u.restarts), dbus.MakeVariant(u.Remains)
	if u.Remains || u.Ends {
		all["Type"] = dbus.MakeVariant("oneshot")
	}
	if u.active == "activating" && u.job == 0 {
		all["SubState"] = dbus.MakeVariant("auto-restart")
	}
	for key, names := range u.Relations {
		all[key] = dbus.MakeVariant(names)
	}
	if u.active == "inactive" { // it is loaded for the question, and dropped again
		s.signal(root, managerIface, "UnitNew", u.name, u.object())
		s.enter(u, "inactive")
		s.signal(root, managerIface, "UnitRemoved", u.name, u.object())
	}
	return []any{all}
}

func (s *Systemd) reload() {
	s.signal(root, managerIface, "Reloading", true)
	s.ordered = ""
	for _, u := range s.units {
		u.stopRan = false
	}
	files, _ := filepath.Glob(filepath.Join(s.UnitDir, lrm+".d", "*.conf")) // the pattern is valid
	for _, file := range files {
		text, _ := os.ReadFile(file) // systemd skips it too
		s.ordered += string(text)
	}
	s.signal(root, managerIface, "Reloading", false)
	s.soon()
}

func (s *Systemd) enter(u *loaded, active string) {
	u.active = active
	if active == "active" {
		u.since, u.killed, u.stopRan = u.since+1, false, false
	}
	s.signal(u.object(), "org.freedesktop.DBus.Properties", "PropertiesChanged",
		"org.freedesktop.systemd1.Unit", map[string]dbus.Variant{"ActiveState": dbus.MakeVariant(active)}, []string{})
}

func (s *Systemd) fail(u *loaded) {
	u.left = u.Leaves
	if u.Restart {
		s.enter(u, "activating")
	} else {
		s.enter(u, "failed")
	}
}

// queue merges a job with one of its type, and replaces another.
func (s *Systemd) queue(u *loaded, stops, anyOrder bool) {
	if u.job != 0 && u.jobStops != stops {
		s.finish(u, "canceled")
	}
	if u.job == 0 {
		s.lastJob++
		u.job, u.jobStops = s.lastJob, stops
		s.signal(root, managerIface, "JobNew", u.job, dbus.ObjectPath("/"), u.name)
	}
	u.anyOrder = u.anyOrder || anyOrder
	for _, part := range u.Relations["ConsistsOf"] {
		if stops && !anyOrder || !stops && slices.Contains(u.Relations["Wants"], part) {
			s.queue(s.find(part), stops, false)
		}
	}
	s.soon()
}

func (s *Systemd) finish(u *loaded, result string) {
	s.signal(root, managerIface, "JobRemoved", u.job, dbus.ObjectPath("/"), u.name, result)
	u.job, u.anyOrder = 0, false
}

// soon lets all jobs take a step, after the answer to the call.
func (s *Systemd) soon() {
	time.AfterFunc(time.Millisecond, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, u := range s.units {
			switch {
			case u.job == 0:
			case !u.anyOrder && s.units[lrm].job != 0 && strings.Contains(s.ordered, "After="+u.name+"\n"):
			case u.jobStops:
				s.stopStep(u)
			default:
				s.startStep(u)
			}
		}
	})
}

func (s *Systemd) startStep(u *loaded) {
	switch {
	case u.active == "active":
		s.finish(u, "done")
	case u.ended() && u.starts >= startLimit:
		s.enter(u, "failed")
		s.finish(u, "failed")
	case u.active != "activating":
		u.starts++
		s.enter(u, "activating")
		s.soon()
	case u.Slow:
	case u.Fails:
		s.fail(u)
		s.finish(u, "failed")
	case u.Ends:
		s.enter(u, "inactive")
		s.finish(u, "done")
	default:
		s.enter(u, "active")
		s.finish(u, "done")
		if u.Crashes {
			s.fail(u)
		}
	}
}

func (s *Systemd) stopStep(u *loaded) {
	switch {
	case u.ended():
		s.finish(u, "done")
	case u.active != "deactivating":
		u.cutShort = u.active == "activating"
		s.enter(u, "deactivating")
		s.soon()
	case u.Busy:
		s.enter(u, "active")
		s.finish(u, "failed")
	case !u.Ignores || u.killed:
		u.left, u.stopRan = u.Leaves, !u.cutShort
		if u.ExecStop != nil && (u.cutShort || *u.ExecStop != 0) {
			s.enter(u, "failed")
		} else {
			s.enter(u, "inactive")
		}
		s.finish(u, "done")
	}
}
