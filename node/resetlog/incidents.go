package resetlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/history"
	"pveha/internal/ownfile"
	"pveha/node/resetlog/gaps"
)

// DefaultRunDir is [Config.RunDir] on a node.
const DefaultRunDir = "/run"

// How long an unplanned boot or a near miss is a warning, and how long it is mentioned at all.
const (
	WarnFor    = 24 * time.Hour
	MentionFor = 7 * WarnFor
)

// Incidents is what a daemon remembers across restarts and boots. It is stored data: keys may only be added.
//
// The file on the disk is written rarely. A copy in /run is more recent, and is available even if the disk is not.
type Incidents struct {
	Boots []Boot      `json:"boots,omitempty"` // the oldest first
	Gaps  gaps.Record `json:"gaps,omitzero"`
}

// Boot is a boot that no shutdown preceded.
type Boot struct {
	Time  time.Time     `json:"time"` // when the daemon started
	Cause string        `json:"cause"`
	Reset history.Reset `json:"reset"`
	// Stored means that the history has the event on the disk, and Notified that the notification system has accepted
	// the message. Each start of the daemon repeats what is still missing.
	Stored   bool `json:"stored,omitempty"`
	Notified bool `json:"notified,omitempty"`
}

// UnplannedSince returns the boots after a time, without those of drills.
func (i Incidents) UnplannedSince(t time.Time) []Boot {
	var boots []Boot
	for _, b := range i.Boots {
		if b.Reset.Drill == 0 && b.Time.After(t) {
			boots = append(boots, b)
		}
	}
	return boots
}

func incidentsFile(dir, daemon string) string { return filepath.Join(dir, daemon+"-incidents.json") }

func incidentsCopy(runDir, daemon string) string {
	return filepath.Join(runDir, programOf(daemon)+".incidents")
}

func programOf(daemon string) string { return "pve-ha-" + daemon }

// readIncidents returns the incidents of a daemon. The arguments are as in [Config].
func readIncidents(dir, runDir, daemon string) (Incidents, error) {
	if runDir != "" {
		if incidents, err := readJSON[Incidents](incidentsCopy(runDir, daemon)); err == nil {
			return incidents, nil
		}
	}
	incidents, err := readJSON[Incidents](incidentsFile(dir, daemon))
	if errors.Is(err, fs.ErrNotExist) {
		return Incidents{}, nil
	}
	return incidents, err
}

func readJSON[T Incidents | record](path string) (T, error) {
	var value, none T
	raw, err := ownfile.Read(path)
	if err != nil {
		return none, err
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		return none, fmt.Errorf("%s: %w", path, err)
	}
	return value, nil
}

// ledger has the incidents of a running daemon. Only the jobs of the writer use it.
type ledger struct {
	Incidents
	loaded  bool         // until then, a write would destroy the stored incidents
	unsaved bool         // the disk lacks something that should not wait
	watched gaps.Seconds // since the last write to the disk
}

func (l *Log) loadIncidents() {
	incidents, err := readIncidents(l.config.Dir, l.config.RunDir, l.config.Daemon)
	if err != nil {
		l.warn("the record of earlier boots and near misses begins again - %v", err)
	}
	l.ledger = ledger{Incidents: incidents, loaded: true}
}

// saveIncidents writes the copy in /run, and also the file on the disk if that is urgent or has failed before. It
// reports whether the disk has everything that is urgent.
func (l *Log) saveIncidents(urgent bool) bool {
	text, err := json.Marshal(l.ledger.Incidents)
	if err != nil || !l.ledger.loaded {
		return false
	}
	if l.config.RunDir != "" && ownfile.WriteSynced(incidentsCopy(l.config.RunDir, l.config.Daemon), text) != nil {
		l.removeCopy() // it would hide the newer file on the disk
	}
	if urgent || l.ledger.unsaved {
		err = ownfile.WriteSynced(incidentsFile(l.config.Dir, l.config.Daemon), text)
		l.warnOnce(err)
		l.ledger.unsaved = err != nil
		l.ledger.watched = 0
	}
	return !l.ledger.unsaved
}

func (l *Log) removeCopy() {
	if l.config.RunDir != "" {
		_ = os.Remove(incidentsCopy(l.config.RunDir, l.config.Daemon)) // there may be none
	}
}
