package resetlog

import (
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
	"pveha/watchdogmux/expiry"
)

// maxBoots is how many boots a daemon remembers.
const maxBoots = 20

// report logs and records why earlier boots ended. The files that show this are renamed only when their content is
// among the incidents on the disk, where it stays until the history has it too.
//
// Each daemon reports its own record together with that of the multiplexer. The LRM also reports the records that
// belong to no daemon.
func (l *Log) report() {
	l.loadIncidents()
	known := map[string]bool{}
	for i := range l.ledger.Boots {
		b := &l.ledger.Boots[i]
		known[b.Reset.Boot] = true
		if !b.Stored {
			l.recordBoot(b, true)
		}
	}
	found := l.gatherEvidence()
	for i := range found.records {
		if old := &found.records[i]; !known[old.Boot] {
			l.reportReset(old, found.mux)
		}
	}
	if len(found.records) > 0 && l.saveIncidents(true) {
		for _, path := range found.paths {
			l.putAside(path)
		}
	}
}

// evidence is what earlier boots have left on the disk.
type evidence struct {
	records []record
	mux     expiry.Record // may be zero, or about none of these boots
	paths   []string      // of the files that this daemon has to rename
}

func (l *Log) gatherEvidence() evidence {
	var found evidence
	paths := []string{l.path}
	if l.isLRM() {
		paths = append(paths, filepath.Join(l.config.Dir, drillFile))
	}
	for _, path := range paths {
		if old, earlier := l.readEarlier(path); earlier {
			found.records = append(found.records, old)
			found.paths = append(found.paths, path)
		}
	}
	muxPath := filepath.Join(l.config.Dir, expiry.File)
	var err error
	found.mux, err = expiry.Read(muxPath)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		found.mux, _ = expiry.Read(aside(muxPath)) // the LRM has already renamed it, or it is about another boot
	case !l.isLRM():
	case err != nil:
		l.unreadable(err)
		l.putAside(muxPath)
	case found.mux.Boot != l.record.Boot:
		found.addBoot(found.mux.Boot)
		found.paths = append(found.paths, muxPath)
	}
	if boot := l.runningBoot(); boot != "" && boot != l.record.Boot {
		found.addBoot(boot)
	}
	return found
}

// addBoot adds an empty record for a boot that has none.
func (e *evidence) addBoot(boot string) {
	if !slices.ContainsFunc(e.records, func(r record) bool { return r.Boot == boot }) {
		e.records = append(e.records, record{Boot: boot})
	}
}

// readEarlier returns the record in a file, and whether it is of an earlier boot. It renames a damaged file.
func (l *Log) readEarlier(path string) (old record, earlier bool) {
	old, err := readJSON[record](path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.unreadable(err)
		_ = os.Rename(path, aside(path)) // the file has been named already
	}
	return old, err == nil && old.Boot != l.record.Boot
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

// reportReset logs and records one reset or power loss, and adds it to the incidents.
func (l *Log) reportReset(r *record, mux expiry.Record) {
	if mux.Boot != r.Boot {
		mux = expiry.Record{}
	}
	b := Boot{Time: l.config.Now(), Reset: *r.reset(mux), Cause: unknown}
	l.addDeath(&b.Reset)
	if b.Reset.Expired != 0 {
		b.Cause = fmt.Sprintf("the watchdog expired at %s, as %s", mux.Time.Format(time.DateTime), b.Reset.Culprit())
	}
	if problems := r.problems(); problems != "" && !b.Reset.Explained() {
		b.Cause += before + problems
	}
	switch {
	case !r.Drill.IsZero():
		l.warn("this node went down in the watchdog drill of %s: see 'ha-manager watchdog status'", r.Drill.Format(time.DateTime))
	case r.Armed.IsZero() && b.Reset.Expired == 0:
		l.warn("this node went down without a shutdown: %s", b.Cause)
	default:
		l.warn("this node went down while its watchdog was active: %s", b.Cause)
	}
	l.recordBoot(&b, false)
	l.ledger.Boots = append(l.ledger.Boots, b)
	l.ledger.Boots = l.ledger.Boots[max(0, len(l.ledger.Boots)-maxBoots):]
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
