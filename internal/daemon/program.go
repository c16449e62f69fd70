package daemon

import (
	"cmp"
	"os"
	"time"

	"pveha/internal/ha"
)

// Program describes a daemon.
type Program struct {
	Name    string // of the daemon, its unit and its pid file: "pve-ha-crm"
	PIDFile string // "": /var/run/NAME.pid
	// StopWait is how long a stop waits for the daemon to end before it kills
	// it.
	StopWait time.Duration
	// OpenJournal opens the log, in the process that becomes the daemon. watched is
	// true if the administrator reads the standard error.
	OpenJournal func(watched bool) Journal
	// Open creates the daemon, in its own process. An error is reported to the process
	// that started it.
	Open func(log func(ha.Entry)) (Loop, error)
	// Verbs are more commands by name, for internal use.
	Verbs map[string]func(args []string) int

	lockPause time.Duration // between tries for the lock, 0 for a second
}

// Journal takes log lines.
type Journal interface {
	Log(e ha.Entry)
	// Close writes the queued lines, and gives up after limit.
	Close(limit time.Duration)
}

// Loop is the daemon itself. Only Wake may be called from any goroutine; the other
// methods belong to the goroutine that runs the daemon.
type Loop interface {
	// Iterate runs one round. It returns false when the daemon has to end. After an
	// error the round was aborted; the next one may succeed.
	Iterate() (alive bool, err error)
	// RoundPanicked is called after a panic in Iterate. If it panics itself, the process ends.
	RoundPanicked(Defect)
	// RequestShutdown makes the daemon end as soon as it safely can. Only the first
	// call counts.
	RequestShutdown()
	// Reload drops what the daemon keeps of other packages, and asks for a restart if it needs one. It does not block.
	Reload()
	// Wake ends the wait of the current round. Any goroutine may call it.
	Wake()
	// Close releases everything that the daemon holds. It is not called if the process crashes.
	Close()
}

// Defect is a panic in a round.
type Defect struct {
	Cause, Stack string
	// Restartable means that the daemon runs under systemd and is not being stopped, so a crash is followed by a start.
	Restartable bool
}

// Exit codes of the Perl daemons.
const (
	exitOK      = 0
	exitFailure = 255
)

// closeTimeout is how long the daemon waits for the journal before it exits.
const closeTimeout = 5 * time.Second

// lock takes the lock of the pid file.
func (p *Program) lock() (*os.File, error) {
	return p.pidFile().lock(cmp.Or(p.lockPause, time.Second))
}

// IsRunning reports whether the daemon with this name runs on the local node, whichever stack it belongs to.
func IsRunning(name string) bool {
	_, running := (&Program{Name: name}).pidFile().running()
	return running
}

func (p *Program) pidFile() pidFile {
	if p.PIDFile != "" {
		return pidFile(p.PIDFile)
	}
	return pidFile("/var/run/" + p.Name + ".pid")
}
