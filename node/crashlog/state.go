// Package crashlog records the crashes of a daemon and the failures of its parts. The state is kept in /run, so that a
// restart does not depend on the disk. The stack traces are kept on the disk, so that they survive a reset.
package crashlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/ownfile"
)

// RunDir is the directory of the state files.
const RunDir = "/run"

// A daemon runs without its optional parts after RepeatedCrashes crashes within crashWindow.
const (
	RepeatedCrashes = 3
	crashWindow     = time.Hour
)

// maxCrashes is how many crashes the state lists.
const maxCrashes = 20

// State is what has gone wrong with a daemon since it was last stopped in order, or since the boot. An orderly exit
// removes its file, so a daemon that finds one knows that its predecessor has crashed.
type State struct {
	PID     int     `json:"pid"`
	Crashes []Crash `json:"crashes,omitempty"` // the latest is last
	// Unannounced is how many processes in a row have begun to notify of a crash, and have not finished.
	Unannounced int `json:"unannounced,omitempty"`
	// Reduced means that the daemon runs without its optional parts.
	Reduced bool `json:"reduced,omitempty"`
	// Failures has a sentence for each part of the running process that has failed or hangs.
	Failures []string `json:"failures,omitempty"`
	// RoundsFailed is when the running process last found that its rounds keep failing, or zero.
	RoundsFailed time.Time `json:"rounds_failed,omitzero"`
}

// Crash is an abnormal end of a daemon.
type Crash struct {
	Time  time.Time `json:"time"`
	Cause string    `json:"cause,omitempty"` // the first line of the trace; empty if there is none
	Trace string    `json:"trace,omitempty"` // the path of the trace; empty if it could not be saved
}

// String describes how the process ended.
func (c Crash) String() string {
	switch {
	case c.Cause == "":
		return "it left no stack trace, so it was probably killed"
	case c.Trace == "":
		return c.Cause
	}
	return fmt.Sprintf("%s (the stack trace is in %s)", c.Cause, c.Trace)
}

// Add records a crash, and returns how many there were within the hour up to it.
func (s *State) Add(crash Crash) (recent int) {
	s.Crashes = append(s.Crashes, crash)
	s.Crashes = s.Crashes[max(0, len(s.Crashes)-maxCrashes):]
	return s.CountSince(crash.Time.Add(-crashWindow))
}

// CountSince returns the number of listed crashes after a time.
func (s *State) CountSince(since time.Time) (count int) {
	for _, crash := range s.Crashes {
		if crash.Time.After(since) {
			count++
		}
	}
	return count
}

// StateFile is the path of the file with a [State].
type StateFile string

// StateFileOf returns the file of a daemon such as "pve-ha-lrm".
func StateFileOf(runDir, daemon string) StateFile {
	return StateFile(filepath.Join(runDir, daemon+".defects"))
}

// Read returns the state, and whether there is one.
func (f StateFile) Read() (state State, found bool, err error) {
	data, err := ownfile.Read(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return State{}, false, nil
	}
	if err != nil {
		return State{}, false, err
	}
	if err := json.Unmarshal(data, &state); err != nil {
		return State{}, false, fmt.Errorf("%s: %w", f, err)
	}
	return state, true, nil
}

// Write replaces the state.
func (f StateFile) Write(state State) error {
	data, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return ownfile.WriteSynced(string(f), data)
}

// Remove marks an orderly exit.
func (f StateFile) Remove() { _ = os.Remove(string(f)) } // it is missing if /run was full
