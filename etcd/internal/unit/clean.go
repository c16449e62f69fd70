package unit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/godbus/dbus/v5"
)

// A unit may hold resources that none of its processes represents, such as an address or a container of
// another daemon. Only its ExecStop= and ExecStopPost= commands release them. A unit whose stop has failed
// or was skipped is therefore unclean, and counts as running for as long as it is in the state "failed".
//
// This does not apply after a crash, when most of these commands fail because there is nothing to stop.
// systemd does not distinguish the two cases, and forgets the results at a daemon-reload. Each stop
// therefore writes a marker file, which remains until the stop is known to have been clean.

// service holds the properties that are specific to .service units.
type service struct {
	oneshot, remains bool   // Type=oneshot, RemainAfterExit=
	restarts         uint32 // automatic restarts (Restart=) since the last explicit start
	stops            []command
}

// command is the outcome of one ExecStop= or ExecStopPost= command.
type command struct{ ran, failed bool }

func (b *bus) service(ctx context.Context, name string) (service, error) {
	body, err := b.call(ctx, b.listen(name), "org.freedesktop.DBus.Properties.GetAll", serviceInterface)
	if err != nil {
		return service{}, fmt.Errorf("cannot tell the state of %s: %w", name, err)
	}
	all := at[map[string]dbus.Variant](body, 0)
	s := service{oneshot: property[string](all, "Type") == "oneshot", remains: property[bool](all, "RemainAfterExit"), restarts: property[uint32](all, "NRestarts")}
	// The fields are: path, arguments, whether failure is ignored (a leading "-"), two start
	// timestamps, two exit timestamps, PID, si_code and exit status.
	for _, c := range slices.Concat(property[[][]any](all, "ExecStop"), property[[][]any](all, "ExecStopPost")) {
		const exited = 1
		ran := at[uint64](c, 4) != 0
		succeeded := at[int32](c, 8) == exited && at[int32](c, 9) == 0
		s.stops = append(s.stops, command{ran: ran, failed: ran && !succeeded && !at[bool](c, 2)})
	}
	return s, nil
}

// stopTooEarly reports whether systemd would skip ExecStop=, which it runs only after a start that has succeeded.
func (p properties) stopTooEarly() bool {
	return p.active == "activating" && !strings.HasPrefix(p.sub, "auto-restart") && len(p.stops) > 0
}

// marks is the directory of the stop marker files, or "" if none are kept. Each file contains the
// time at which its unit last became active.
type marks string

func (m marks) file(p properties) string { return filepath.Join(string(m), p.id+".stopping") }

// set writes the marker before a stop. Errors are ignored, because a worker fails earlier if /run
// is full.
func (m marks) set(p properties) {
	if len(p.stops) > 0 && (p.up() || p.remains && p.stopTooEarly()) && os.MkdirAll(string(m), 0o700) == nil {
		_ = os.WriteFile(m.file(p), []byte(strconv.FormatUint(p.since, 10)), 0o600)
	}
}

// sweep removes the marks of the units that are down.
func (m marks) sweep(s state) {
	for _, p := range s {
		if m != "" && !p.runs() {
			_ = os.Remove(m.file(p)) // the marker usually does not exist
		}
	}
}

func (m marks) unclean(p properties) bool {
	if p.active != "failed" {
		return false
	}
	if m != "" {
		text, _ := os.ReadFile(m.file(p)) // on error, parsing fails below
		if since, err := strconv.ParseUint(string(text), 10, 64); err == nil && p.since <= since {
			return slices.ContainsFunc(p.stops, func(c command) bool { return c.failed || !c.ran })
		}
	}
	return p.oneshot && p.remains && p.since != 0 && slices.ContainsFunc(p.stops, func(c command) bool { return c.failed }) // a finished oneshot unit cannot crash, so no marker is needed
}

// stopped returns nil if the unit is down, and otherwise an error that gives the reason.
func (s state) stopped() error {
	if i := slices.IndexFunc(s, func(p properties) bool { return p.unclean }); i >= 0 {
		return fmt.Errorf("%s has not stopped cleanly, as its ExecStop= has failed or did not run: see 'journalctl -u %s',"+
			" end what it has left, and run 'systemctl reset-failed %[2]s'", s[i].id, word(s[i].id))
	}
	if s.runs() {
		return fmt.Errorf("%s does not stop: see 'systemctl status %s'", s[0].id, word(s[0].id))
	}
	return nil
}
