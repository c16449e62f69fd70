// Package counters counts what a daemon does, for "ha-manager metrics". It receives the events of the history and
// the durations of rounds, and keeps the counts in a file below /run. They start at zero with each start of the
// daemon. No decision depends on them, and counting never waits for the file.
//
// Each event is counted by only one node, so the counts of all nodes can be summed.
package counters

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/ownfile"
)

// DefaultDir is the directory of the files.
const DefaultDir = "/run"

// Counts holds the counters of one daemon. Other releases read the JSON form, so fields may only be added.
type Counts struct {
	Rounds Histogram `json:"rounds"` // from the start of a round to its first wait

	// What a CRM has done as master.

	Fences map[string]map[string]uint64 `json:"fences,omitempty"` // by node and fencing method
	Moves  map[history.Cause]uint64     `json:"moves,omitempty"`  // the moves that it has requested

	// What an LRM has done on its node, under any master.

	Restarts     map[ha.SID]uint64 `json:"restarts,omitempty"` // of guests that had ended by themselves
	FailedStarts map[ha.SID]uint64 `json:"failed_starts,omitempty"`
	Recoveries   uint64            `json:"recoveries,omitempty"` // services of a lost node that run here again
	// RecoveryTimes are measured from when the failed node left the membership. A recovery is left out if this node
	// did not see that.
	RecoveryTimes Histogram `json:"recovery_times"`
}

// NewCounts returns the counts of a daemon that has done nothing.
func NewCounts() *Counts {
	return &Counts{
		Rounds:        newHistogram(0.001, 0.0025, 0.01, 0.025, 0.1, 0.25, 1, 2.5, 5, 10, 30),
		RecoveryTimes: newHistogram(15, 30, 45, 60, 90, 120, 150, 180, 300, 600, 1800),
		Fences:        map[string]map[string]uint64{}, Moves: map[history.Cause]uint64{},
		Restarts: map[ha.SID]uint64{}, FailedStarts: map[ha.SID]uint64{},
	}
}

// Histogram counts durations.
type Histogram struct {
	Bounds []float64 `json:"bounds"` // in seconds, rising
	// Counts has one non-cumulative bucket for each bound, and a last one for longer durations.
	Counts []uint64 `json:"counts"`
	Sum    float64  `json:"sum"`
}

func newHistogram(bounds ...float64) Histogram {
	return Histogram{Bounds: bounds, Counts: make([]uint64, len(bounds)+1)}
}

func (h *Histogram) observe(d time.Duration) {
	i, _ := slices.BinarySearch(h.Bounds, d.Seconds())
	h.Counts[i]++
	h.Sum += d.Seconds()
}

func (h *Histogram) valid() bool {
	last := 0.0
	for _, bound := range h.Bounds {
		if bound <= last {
			return false
		}
		last = bound
	}
	return len(h.Counts) == len(h.Bounds)+1 && h.Sum >= 0
}

func fileOf(dir string, daemon history.Program) string {
	return filepath.Join(dir, "pve-ha-"+string(daemon)+".counts")
}

// staleAfter is the age of a file by which a round should have replaced it.
const staleAfter = roundsEvery + 30*time.Second

// AreStale reports whether a daemon keeps counts, and has stopped doing rounds.
func AreStale(dir string, daemon history.Program) bool {
	info, err := os.Lstat(fileOf(dir, daemon))
	return err == nil && time.Since(info.ModTime()) > staleAfter
}

// Read returns the counts of a daemon. It returns nil if the daemon is not running, belongs to the Perl stack or is
// too old to keep counts.
func Read(dir string, daemon history.Program) (*Counts, error) {
	name := fileOf(dir, daemon)
	data, err := ownfile.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	c := &Counts{}
	if err := json.Unmarshal(data, c); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if !c.Rounds.valid() || !c.RecoveryTimes.valid() {
		return nil, fmt.Errorf("%s: a histogram does not fit its bounds", name)
	}
	return c, nil
}
