// Package unit manages systemd units as HA services, such as "unit:postgresql.service".
//
// An [Agent] starts, stops and moves units, a [Watcher] reports to the LRM which are running, and a
// [Supervisor] stops duplicate instances. All of them talk to systemd over D-Bus; see
// org.freedesktop.systemd1(5).
//
// The parts of a unit are the units that are PartOf= it or that it triggers. A unit is up if it is
// active; for a target, the parts that it starts must be active too. A unit is down if it and all
// its parts are inactive or failed, have no job and no process, and have stopped cleanly.
//
// In any other state, and while systemd does not answer, a unit is neither up nor down. It then
// counts as running wherever a second instance must be prevented, and as not running wherever
// something waits for it to start.
package unit

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/remains"
)

// lrmUnit is the unit of the LRM.
const lrmUnit = "pve-ha-lrm.service"

// Config holds the settings for managing units on the local node.
type Config struct {
	Node  string
	Files store.Store
	Log   func(ha.Entry)
	// LockDir is a directory below /run for the lock files that serialize starts, moves and the
	// stops by the supervisor.
	LockDir string
	// Remains tracks processes that survive SIGKILL, and flushes mounts before a move. It may be nil.
	Remains *remains.Tracker
	// Socket is the path of systemd's socket, and UnitDir its runtime unit directory. Empty values
	// select the system defaults.
	Socket, UnitDir string
	// Patience is the timeout of a call to systemd, including retries. Zero means 20 s, which
	// outlasts a daemon-reexec.
	Patience time.Duration
	// Second lets tests scale all other timeouts and delays. Zero means a real second.
	Second time.Duration
}

func (c *Config) local() owner.Node {
	return owner.Node{Name: c.Node, Files: c.Files, LockDir: c.LockDir}
}

func (c *Config) seconds(n int) time.Duration {
	return time.Duration(n) * cmp.Or(c.Second, time.Second)
}

func (c *Config) logf(level ha.Level, name, format string, args ...any) {
	c.Log(ha.Entry{Level: level, SID: sidOf(name), Text: fmt.Sprintf(format, args...)})
}

func sidOf(name string) ha.SID { return ha.SID(ha.UnitType + ":" + name) }

// validName is the syntax of systemd.unit(5), without the colon, which the ID of a service cannot have.
var validName = regexp.MustCompile(`^[a-zA-Z0-9_.\\-]+(@[a-zA-Z0-9_.\\@-]*)?\.[a-z]+$`)

// kinds are the types of units that can be started and stopped at will.
var kinds = []string{".service", ".mount", ".target", ".timer", ".socket", ".path", ".automount"}

// CheckName returns an error if no unit of this name can be a service.
func CheckName(name string) error {
	kind := path.Ext(name)
	switch {
	case !strings.Contains(name, ".") && validName.MatchString(name+".service"):
		return fmt.Errorf("%q lacks the type of the unit, as in %s.service", name, name)
	case !validName.MatchString(name) || len(name) > 250:
		return fmt.Errorf("%q is not the name of a systemd unit", name)
	case !slices.Contains(kinds, kind):
		return fmt.Errorf("%s cannot be a service: its name must end in one of %s", name, strings.Join(kinds, " "))
	case strings.Index(name, "@") == len(name)-len(kind)-1:
		return fmt.Errorf("%s is a template: name an instance, as in %s1%s", name, strings.TrimSuffix(name, kind), kind)
	case strings.HasPrefix(name, "pve-ha-") || strings.HasPrefix(name, "watchdog-mux."):
		return fmt.Errorf("%s belongs to the HA stack, which runs on every node", name)
	}
	return nil
}

// word quotes the name of a unit for use in a shell command.
func word(name string) string {
	switch {
	case strings.HasPrefix(name, "-"):
		return "-- '" + name + "'"
	case strings.Contains(name, `\`):
		return "'" + name + "'"
	}
	return name
}
