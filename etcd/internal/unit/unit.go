// Package unit makes systemd units services of the cluster: "unit:postgresql.service".
//
// An [Agent] starts, stops and moves them, a [Watcher] tells the LRM which run, and a [Supervisor] stops one that
// runs twice. All of them talk D-Bus to systemd, see org.freedesktop.systemd1(5).
//
// A unit is up if it is active, a target with its parts. It is down if it is inactive or has failed, has no job and no process, has stopped cleanly, and
// the same is so for its parts. In between, and while systemd does not answer, it is neither: it counts as
// running where a second copy is the danger, and as not running where somebody waits for it.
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
)

// lrmUnit is the unit of the LRM.
const lrmUnit = "pve-ha-lrm.service"

// Config says on which node units are handled.
type Config struct {
	Node  string
	Files store.Store
	Log   func(ha.Entry)
	// LockDir is a directory below /run for the locks by which starts, moves and the supervisor exclude each other.
	LockDir string
	// Socket is that of systemd, and UnitDir its directory for units of this boot; "" for the machine's.
	Socket, UnitDir string
	// Patience limits a call of systemd with all its tries. Zero is 20 s, which outlasts a daemon-reexec.
	Patience time.Duration
	// Second is the length of a second in all other limits and pauses, for tests. Zero is a real one.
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

// word returns the name of a unit for a command line.
func word(name string) string {
	switch {
	case strings.HasPrefix(name, "-"):
		return "-- '" + name + "'"
	case strings.Contains(name, `\`):
		return "'" + name + "'"
	}
	return name
}
