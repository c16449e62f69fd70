// Package wdconfig reads the watchdog settings of a node: the driver and the timeouts.
// The CRM and the LRM do not read them. They get the timeouts from the running
// multiplexer, so the three cannot disagree.
package wdconfig

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"pveha/internal/ha"
)

// File has the settings. The multiplexer of the Perl stack uses only [Module] from it.
const File = "/etc/default/pve-ha-manager"

// The variables.
const (
	Module        = "WATCHDOG_MODULE"  // driver of the device
	Profile       = "WATCHDOG_PROFILE" // "default" or "fast"; the next three override it
	Grace         = "WATCHDOG_GRACE"
	ClientTimeout = "WATCHDOG_CLIENT_TIMEOUT"
	DeviceTimeout = "WATCHDOG_DEVICE_TIMEOUT"
)

var keys = []string{Module, Profile, Grace, ClientTimeout, DeviceTimeout, HistorySize}

// Settings are the values of the variables.
type Settings map[string]string

// Read returns the settings in a file, which may be missing. The environment takes
// precedence: systemd fills it from the file and from the unit. If the file cannot be
// read, Read returns the settings of the environment with the error.
func Read(getenv func(string) string, path string) (Settings, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	s, _ := Parse(data)
	for _, key := range keys {
		if value := plainValue(getenv(key)); value != "" {
			s[key] = value
		}
	}
	return s, err
}

// plainValue returns a value without its quotes, and without a comment after it, which
// systemd passes on as a part of the value. No setting has a '#' in its value.
func plainValue(value string) string {
	if end := strings.IndexAny(value, "#\r\n"); end >= 0 {
		value = value[:end]
	}
	return strings.Trim(unquote(strings.Trim(value, blanks)), blanks)
}

// unquote removes one pair of quotes, as systemd and the shell do.
func unquote(value string) string {
	for _, quote := range []string{`"`, `'`} {
		if inner, ok := strings.CutPrefix(value, quote); ok && strings.HasSuffix(inner, quote) {
			return strings.TrimSuffix(inner, quote)
		}
	}
	return value
}

// Timeouts returns the configured timeouts. If one is invalid or they contradict each
// other, it refuses all of them: it returns the defaults with the error.
func (s Settings) Timeouts() (ha.Timeouts, error) {
	t, err := s.timeouts()
	if err != nil {
		return ha.DefaultTimeouts, fmt.Errorf("watchdog timeouts refused, the defaults apply: %w", err)
	}
	return t, nil
}

func (s Settings) timeouts() (ha.Timeouts, error) {
	t := ha.DefaultTimeouts
	switch cmp.Or(s[Profile], s[inherited]) {
	case "", DefaultProfile:
	case FastProfile:
		t = ha.FastTimeouts
	default:
		return t, fmt.Errorf("%s is %+q, and must be 'default' or 'fast'", Profile, s[Profile])
	}
	for _, v := range []struct {
		key   string
		field *ha.Seconds
	}{{Grace, &t.Grace}, {ClientTimeout, &t.Client}, {DeviceTimeout, &t.Device}} {
		if s[v.key] == "" {
			continue
		}
		seconds, err := strconv.Atoi(s[v.key])
		if err != nil {
			return t, fmt.Errorf("%s is %+q, and must be a number of seconds", v.key, s[v.key])
		}
		*v.field = ha.Seconds(seconds)
	}
	return t, t.Check()
}
