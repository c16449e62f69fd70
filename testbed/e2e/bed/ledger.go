package bed

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// sharedInside is the path of the shared directory inside the nodes.
const sharedInside = "/srv/shared"

// Ledger is the shared directory of a cluster, in which guests record what happens to
// them. A process that executes a guest holds the lock of its file there, so a guest that
// runs twice detects it.
type Ledger struct{ dir string }

// NewLedger creates an empty ledger in a directory.
func NewLedger(dir string) (*Ledger, error) {
	for _, sub := range []string{"guests", "orders", "settings"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o755); err != nil {
			return nil, err
		}
	}
	return &Ledger{dir: dir}, nil
}

// The events that a guest records.
const (
	noteStarted = "started"
	noteStopped = "stopped"
	noteTwice   = "TWICE"
	noteStale   = "STALE"   // it was resumed with a memory that is older than its disks
	noteResumed = "resumed" // after its migration

	// NoteAborted is recorded when a clean-up finds the guest running again.
	NoteAborted = "ABORTED"
	// NoteOption and NAME=VALUE is recorded when the API takes an option of a migration.
	NoteOption = "option:"
)

// Note is a line of the ledger.
type Note struct {
	At    time.Time
	What  string // started, stopped, resumed, TWICE, STALE, ABORTED, an option, or a phase of the hook script
	Guest string
	Node  string
	PID   int
}

func (l *Ledger) notesFile() string                 { return filepath.Join(l.dir, "notes") }
func (l *Ledger) lockFile(guest string) string      { return filepath.Join(l.dir, "guests", guest) }
func (l *Ledger) behaviourFile(guest string) string { return filepath.Join(l.dir, "orders", guest) }
func (l *Ledger) diskFile(guest string) string      { return l.lockFile(guest) + ".disk" }
func (l *Ledger) stepFile(guest string) string      { return l.lockFile(guest) + ".step" }
func (l *Ledger) beatFile(guest string) string {
	return filepath.Join(l.dir, "guests", guest+".beat")
}

// note appends a line. A single write of less than a page is atomic.
func (l *Ledger) note(what, guest string) error {
	f, err := os.OpenFile(l.notesFile(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%d %s %s %s %d\n", time.Now().UnixMilli(), what, guest, host, os.Getpid())
	return errors.Join(err, f.Close())
}

// Notes returns all lines so far.
func (l *Ledger) Notes() ([]Note, error) {
	f, err := os.Open(l.notesFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var notes []Note
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var n Note
		var millis int64
		if _, err := fmt.Sscan(lines.Text(), &millis, &n.What, &n.Guest, &n.Node, &n.PID); err != nil {
			return nil, fmt.Errorf("%s: line %q: %w", l.notesFile(), lines.Text(), err)
		}
		n.At = time.UnixMilli(millis)
		notes = append(notes, n)
	}
	return notes, lines.Err()
}

// Running reports whether a guest runs anywhere, which means that its lock is held.
func (l *Ledger) Running(guest string) (bool, error) { return isHeld(l.lockFile(guest)) }

// Step returns how far the migration of a guest has come, or "" if its task has come to an end by itself.
func (l *Ledger) Step(guest string) Step {
	step, _ := os.ReadFile(l.stepFile(guest)) // it may not exist
	return Step(step)
}

// Place returns the node on which a running guest was last started.
func (l *Ledger) Place(guest string) (string, error) {
	running, err := l.Running(guest)
	if err != nil || !running {
		return "", err
	}
	notes, err := l.Notes()
	if err != nil {
		return "", err
	}
	place := ""
	for _, n := range notes {
		if n.Guest == guest && (n.What == noteStarted || n.What == noteResumed) {
			place = n.Node
		}
	}
	return place, nil
}

// Starts returns how often a guest was started.
func (l *Ledger) Starts(guest string) (int, error) {
	notes, err := l.Notes()
	count := 0
	for _, n := range notes {
		if n.Guest == guest && n.What == noteStarted {
			count++
		}
	}
	return count, err
}

// Violations returns the lines written by guests that ran twice, or with an old memory.
func (l *Ledger) Violations() ([]Note, error) {
	notes, err := l.Notes()
	var violations []Note
	for _, n := range notes {
		if n.What == noteTwice || n.What == noteStale {
			violations = append(violations, n)
		}
	}
	return violations, err
}

// Verify returns an error if there are violations, or if the ledger cannot be read.
func (l *Ledger) Verify() error {
	violations, err := l.Violations()
	if err != nil {
		return err
	}
	if len(violations) > 0 {
		return fmt.Errorf("a guest ran twice, or with a memory that is older than its disks: %+v", violations)
	}
	return nil
}

// Beats returns the number of seconds in which a guest wrote a line, since its first
// start, and the longest pause between two lines.
func (l *Ledger) Beats(guest string) (count int, longest time.Duration, err error) {
	data, err := os.ReadFile(l.beatFile(guest))
	if err != nil {
		return 0, 0, err
	}
	var last int64
	for line := range strings.Lines(string(data)) {
		var millis int64
		if _, err := fmt.Sscan(line, &millis); err != nil {
			return 0, 0, fmt.Errorf("%s: line %q: %w", l.beatFile(guest), line, err)
		}
		if last != 0 {
			longest = max(longest, time.Duration(millis-last)*time.Millisecond)
		}
		last = millis
		count++
	}
	return count, longest, nil
}

// SetBehaviour sets the behaviour of the next actions on a guest. "fail" and "hang" affect the
// API call, and "late" makes it fail when the task is already running. "slow SECONDS"
// makes an action take longer, "tail SECONDS" the end of a live migration. With "linger"
// a container that reboots goes down only when a stop comes. With "storage NAME" a VM needs that
// storage plugin. "fail ACTION" fails only that one, and [BreakTransfer] a migration that has begun.
// An empty order restores the normal behaviour.
func (l *Ledger) SetBehaviour(guest, order string) error { return put(l.behaviourFile(guest), order) }

// BreakTransfer is the order that makes a migration fail before the configuration has moved.
const BreakTransfer = "break transfer"

// HaltAt returns the order that keeps a migration at a step, until there is another order.
func HaltAt(step Step) string { return "halt at " + string(step) }

// Settings that apply to all nodes.
const (
	SettingLoad    = "load"    // milliseconds to load the modules of Proxmox VE; "": 1000
	SettingVersion = "version" // of Proxmox VE: "8", "9.2", or "" for 9.3
	SettingServer  = "server"  // "none": no process loads the modules in advance

	SettingUnpacking = "unpacking" // not "": the modules of the API do not load
	SettingStorage   = "storage"   // the name of an installed storage plugin
	SettingOldNode   = "old-node"  // a node that is refused as the target of a move
	SettingInactive  = "inactive"  // NODE/STORAGE: pvesh lists that storage as not active
)

// Set changes a setting. "" restores the default.
func (l *Ledger) Set(setting, value string) error { return put(l.settingFile(setting), value) }

// Setting returns the value of a setting.
func (l *Ledger) Setting(setting string) string {
	value, _ := os.ReadFile(l.settingFile(setting)) // it may not exist
	return string(value)
}

func (l *Ledger) settingFile(name string) string { return filepath.Join(l.dir, "settings", name) }

// put writes a file, or removes it if the text is "".
func put(name, text string) error {
	if text != "" {
		return os.WriteFile(name, []byte(text), 0o644)
	}
	return removeIfThere(name)
}
