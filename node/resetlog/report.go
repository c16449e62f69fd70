package resetlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pveha/internal/history"
	"pveha/internal/ownfile"
	"pveha/watchdogmux/expiry"
)

// Report logs and records why an earlier boot ended, and renames the files so that it is reported only once.
//
// Each daemon reports its own record together with that of the multiplexer. The LRM also reports the records that
// belong to no daemon.
func (l *Log) Report() {
	muxPath, lrm := filepath.Join(l.config.Dir, expiry.File), l.config.Daemon == "lrm"
	mux, err := expiry.Read(muxPath)
	unreported := lrm && err == nil && mux.Boot != l.record.Boot
	switch {
	case errors.Is(err, fs.ErrNotExist):
		mux, _ = expiry.Read(aside(muxPath)) // the LRM has already renamed it, or it is about another boot
	case err != nil && lrm:
		l.unreadable(err)
		l.putAside(muxPath)
	}
	paths := []string{l.path}
	if lrm {
		paths = append(paths, filepath.Join(l.config.Dir, drillFile))
	}
	reported := false
	for _, path := range paths {
		if old, found := l.take(path); found && old.Boot == mux.Boot {
			l.reportReset(&old, mux)
			reported = true
		} else if found {
			l.reportReset(&old, expiry.Record{})
		}
	}
	if unreported {
		if !reported {
			l.reportReset(&record{Boot: mux.Boot}, mux)
		}
		l.putAside(muxPath)
	}
}

// take reads the record of an earlier boot and renames its file.
func (l *Log) take(path string) (old record, found bool) {
	raw, err := ownfile.Read(path)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			l.unreadable(err)
		}
		return old, false
	}
	if err = json.Unmarshal(raw, &old); err != nil {
		l.unreadable(fmt.Errorf("%s: %w", path, err))
	} else if old.Boot == l.record.Boot {
		return old, false // only the daemon was restarted
	}
	l.putAside(path)
	return old, err == nil
}

func (l *Log) unreadable(err error) { l.warn("the reason for the last reset cannot be read - %v", err) }

// aside returns the name that a file gets once it has been reported.
func aside(path string) string { return strings.TrimSuffix(path, ".json") + "-last.json" }

func (l *Log) putAside(path string) {
	if err := os.Rename(path, aside(path)); err != nil {
		l.warn("%v", err)
	}
}

// Parts of the line in the journal.
const (
	unknown = "cause unknown, no expiry of the watchdog is recorded"
	before  = "; seen before: "
)

// reportReset logs and records one reset or power loss. mux is zero if the multiplexer has left no record of it.
func (l *Log) reportReset(r *record, mux expiry.Record) {
	reset := r.reset(mux)
	l.config.Record.Record(history.Event{Kind: history.KindReset, Reset: reset})
	if !r.Drill.IsZero() {
		l.warn("this node went down in the watchdog drill of %s: see 'ha-manager watchdog status'", r.Drill.Format(time.DateTime))
		return
	}
	text := unknown
	if reset.Expired != 0 {
		text = fmt.Sprintf("the watchdog expired at %s, as %s", mux.Time.Format(time.DateTime), reset.Culprit())
	}
	if problems := r.problems(); problems != "" && !reset.Explained() {
		text += before + problems
	}
	l.warn("this node went down while its watchdog was active: %s", text)
}

// reset combines the two records into an event for the history.
func (r *record) reset(mux expiry.Record) *history.Reset {
	reset := &history.Reset{
		Boot: r.Boot, Armed: moment(r.Armed), Drill: moment(r.Drill),
		Expired: moment(mux.Time), Due: moment(mux.Due), Client: mux.Program,
		Died: mux.Why == expiry.Died, Terminated: mux.Why == expiry.Terminated,
		QuorumLost: moment(r.QuorumLost), FilesLost: moment(r.FilesLost), LockLost: moment(r.LockLost),
		Hung: moment(r.Hung), Fence: moment(r.Fence), MuxLost: r.Watchdog != "",
	}
	if len(r.LinksDown) > 0 {
		reset.LinksDown = map[string]history.Time{}
		for name, since := range r.LinksDown {
			reset.LinksDown[name] = moment(since)
		}
	}
	return reset
}

func moment(t time.Time) history.Time {
	if t.IsZero() {
		return 0
	}
	return history.At(t)
}

// problems returns what was wrong, in one line.
func (r *record) problems() string {
	var parts []string
	add := func(t time.Time, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		if !t.IsZero() {
			text += " at " + t.Format(time.DateTime)
		}
		parts = append(parts, text)
	}
	for _, name := range slices.Sorted(maps.Keys(r.LinksDown)) {
		add(r.LinksDown[name], "network link '%s' down", name)
	}
	if r.Call != "" {
		add(r.Hung, "%s began to hang", r.Call)
	}
	if !r.FilesLost.IsZero() {
		add(r.FilesLost, "cluster file system lost")
	}
	if !r.QuorumLost.IsZero() {
		add(r.QuorumLost, "quorum lost")
	}
	if !r.LockLost.IsZero() {
		add(r.LockLost, "lock '%s' lost", r.Lock)
	}
	if !r.Fence.IsZero() {
		add(r.Fence, "the master asked for this node to be fenced")
	}
	if r.Watchdog != "" {
		add(time.Time{}, "%s", r.Watchdog)
	}
	if len(parts) == 0 && r.Overdue {
		add(time.Time{}, "the daemon hung or stopped updating its watchdog")
	}
	if len(parts) > 0 && !r.Fed.IsZero() {
		add(r.Fed, "watchdog last updated")
	}
	return strings.Join(parts, ", ")
}
