package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/lrm/action"
)

// record is the file of a command. Fields may only be added: a child that runs during an
// update of the package is older than the daemon that reads its record.
type record struct {
	Job
	PID    int     `json:",omitempty"` // of the child, once it has begun
	Start  uint64  `json:",omitempty"` // of that process, see process.State
	Result *result `json:",omitempty"` // once it has ended
	// Unfiled is the error that prevented writing the file. If it is set, only the spare record is valid.
	Unfiled string `json:",omitempty"`
}

// storedRecord is the JSON form of a record. Its Service hides that of the job, because records
// use other keys than the JSON form of [ha.ServiceConfig].
type storedRecord struct {
	recordFields
	Service storedService
}

// recordFields is a record without its JSON methods.
type recordFields record

// storedService has the options that reach a worker. A new option belongs here only if a worker needs it.
type storedService struct {
	Node          string
	State         ha.RequestState
	Group         string
	Failback      bool
	AutoRebalance bool
	MaxRestart    int
	MaxRelocate   int
}

// MarshalJSON encodes the record as a storedRecord.
func (r record) MarshalJSON() ([]byte, error) {
	s := r.Service
	return json.Marshal(storedRecord{recordFields(r), storedService{
		Node: s.Node, State: s.State, Group: s.Group, Failback: s.Failback, AutoRebalance: s.AutoRebalance,
		MaxRestart: s.MaxRestart, MaxRelocate: s.MaxRelocate,
	}})
}

// UnmarshalJSON decodes a storedRecord.
func (r *record) UnmarshalJSON(data []byte) error {
	var stored storedRecord
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	s := stored.Service
	*r = record(stored.recordFields)
	r.Service = ha.ServiceConfig{
		Node: s.Node, State: s.State, Group: s.Group, Failback: s.Failback, AutoRebalance: s.AutoRebalance,
		MaxRestart: s.MaxRestart, MaxRelocate: s.MaxRelocate,
	}
	return nil
}

// result is the result of a command.
type result struct {
	Code  ha.ExitCode
	Lock  string `json:",omitempty"` // see action.Outcome
	Error string `json:",omitempty"` // why the result is unknown; Code is then invalid
	Acted bool   `json:",omitempty"` // see action.Outcome
	NoAPI bool   `json:",omitempty"` // that error is ha.ErrNoAPI

	Remains   string      `json:",omitempty"` // see action.Outcome
	TaskError string      `json:",omitempty"` // see action.Outcome
	Hindrance ha.WaitKind `json:",omitempty"` // see action.Outcome
}

// noAPI is the text of an error that was [ha.ErrNoAPI].
type noAPI string

func (e noAPI) Error() string { return string(e) }
func (e noAPI) Unwrap() error { return ha.ErrNoAPI }

// legacyErrorCode is the code with which children of an earlier version reported an error.
const legacyErrorCode ha.ExitCode = 255

// outcome returns the result for the LRM.
func (r result) outcome() action.Outcome {
	switch {
	case r.NoAPI:
		return action.Outcome{Code: ha.ExitNotRun, Err: noAPI(r.Error)}
	case r.Error != "":
		return action.Outcome{Code: ha.ExitNotRun, Err: errors.New(r.Error)}
	case r.Code == legacyErrorCode:
		return action.Outcome{Code: ha.ExitNotRun, Err: errors.New("an error that its worker has logged")}
	}
	return action.Outcome{Code: r.Code, Lock: r.Lock, Acted: r.Acted, Remains: r.Remains, Hindrance: r.Hindrance, TaskError: r.TaskError}
}

// Directories and file name extensions below a pool's directory.
const (
	recordsSubdir = "orders"
	guestsSubdir  = "guests"

	recordExt  = ".json"
	crashExt   = ".err"
	pendingExt = ".new"
)

// LockDir returns the directory for locks of guests below a pool's directory. The agent uses it
// too.
func LockDir(dir string) string { return filepath.Join(dir, guestsSubdir) }

func recordsDir(dir string) string { return filepath.Join(dir, recordsSubdir) }

// LockFile returns the file that a child locks while it acts on a guest.
func LockFile(dir string, sid ha.SID) string {
	return filepath.Join(LockDir(dir), strings.NewReplacer(":", "-", "/", "-").Replace(string(sid))+".lock")
}

func recordFile(dir string, number int) string {
	return filepath.Join(recordsDir(dir), strconv.Itoa(number)+recordExt)
}

// sibling returns the file of the same command with another extension.
func sibling(record, ext string) string {
	return strings.TrimSuffix(record, recordExt) + ext
}

func readRecord(file string) (record, error) {
	data, err := ownfile.Read(file)
	if err != nil {
		return record{}, err
	}
	return parseRecord(file, data)
}

func parseRecord(file string, data []byte) (record, error) {
	var r record
	if err := json.Unmarshal(data, &r); err != nil {
		return record{}, fmt.Errorf("%s: %w", file, err)
	}
	if r.Command.SID == "" {
		return record{}, fmt.Errorf("%s: no service", file)
	}
	return r, nil
}

// write replaces a record atomically.
func (r record) write(file string) error {
	if err := r.writePending(file); err != nil {
		return err
	}
	return os.Rename(sibling(file, pendingExt), file)
}

func (r record) writePending(file string) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	ownfile.Clear(sibling(file, pendingExt))
	if err = os.WriteFile(sibling(file, pendingExt), append(data, '\n'), 0o600); err != nil {
		_ = os.Remove(sibling(file, pendingExt)) // the error of the write is the cause
	}
	return err
}

// create writes the record of a new command under the lowest free number, starting at number. It returns that
// number even after an error.
func (r record) create(dir string, number int) (int, error) {
	for ; ; number++ {
		file := recordFile(dir, number)
		if _, err := os.Lstat(file); err == nil {
			continue
		}
		if err := r.writePending(file); err != nil {
			return number, err
		}
		err := os.Link(sibling(file, pendingExt), file)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		return number, errors.Join(err, os.Remove(sibling(file, pendingExt)))
	}
}

// removeRecord removes all files of a command. It removes the record first, as the others are
// ignored without it.
func removeRecord(dir string, number int) error {
	file := recordFile(dir, number)
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, ext := range []string{crashExt, pendingExt} {
		if err := os.Remove(sibling(file, ext)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// numbers returns the unsorted numbers of all records.
func numbers(dir string) ([]int, error) {
	entries, err := os.ReadDir(recordsDir(dir))
	if err != nil {
		return nil, err
	}
	var found []int
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), recordExt)
		if n, err := strconv.Atoi(name); ok && err == nil {
			found = append(found, n)
		}
	}
	return found, nil
}
