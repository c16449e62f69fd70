// Package expiry keeps the record that the multiplexer leaves when it stops updating the watchdog
// device. After the next boot nothing else shows that the watchdog had expired, and for whom.
package expiry

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ownfile"
	"pveha/internal/supervise"
)

// File is the name of the record in the state directory of a node, and DefaultPath where that is.
const (
	File        = "watchdog-expired.json"
	DefaultPath = "/var/lib/pve-ha/" + File
)

// Why says why the multiplexer has stopped.
type Why string

// The reasons.
const (
	Silent     Why = "silent"     // a client sent nothing for its timeout
	Died       Why = "died"       // a client disconnected without signing off
	Terminated Why = "terminated" // the multiplexer was told to stop while it had clients
)

// Record is the content of the file. It is stored data: keys may only be added.
type Record struct {
	Boot    string    `json:"boot"`
	Time    time.Time `json:"time"`
	Due     time.Time `json:"due"` // of the reset, at the latest
	Why     Why       `json:"why"`
	Program string    `json:"program,omitempty"` // of the client; "": none, or not known
}

// BootID returns what is different after each boot, or "".
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it, no reset is reported
	return strings.TrimSpace(string(id))
}

// Program returns the name of a process, or "". Unlike its command line, the name can be read
// without waiting for the memory of the process.
func Program(pid int32) string {
	name, _ := os.ReadFile("/proc/" + strconv.Itoa(int(pid)) + "/comm") // it may have ended
	return strings.TrimSpace(string(name))
}

// Read returns the record in a file.
func Read(path string) (Record, error) {
	var r Record
	data, err := ownfile.Read(path)
	if err != nil {
		return r, err
	}
	if err = json.Unmarshal(data, &r); err == nil && r.Time.IsZero() {
		err = errors.New("it has no time")
	}
	if err != nil {
		return Record{}, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// outlived is after how long the record is withdrawn: the multiplexer accepts no device that takes so
// long, so whatever ends this boot is not the watchdog.
const outlived = time.Minute

// Writer writes the record of one multiplexer. Only its own goroutine touches the disk.
type Writer struct {
	path    string
	reset   time.Duration
	log     func(string)
	write   func(path string, data []byte) error
	written chan struct{} // nil before Leave
	closed  chan struct{}
}

// NewWriter returns a writer for a device that resets the machine so long after its last update.
func NewWriter(path string, reset time.Duration, log func(string)) *Writer {
	return &Writer{path: path, reset: reset, log: log, write: ownfile.WriteSynced, closed: make(chan struct{})}
}

// Leave begins to write the record, and returns at once. Only the first call counts.
func (w *Writer) Leave(why Why, program string) {
	if w.written != nil {
		return
	}
	w.written = make(chan struct{})
	now := time.Now()
	supervise.Go(supervise.ResetRecord, func() { w.keep(Record{Time: now, Due: now.Add(w.reset), Why: why, Program: program}) })
}

func (w *Writer) keep(r Record) {
	r.Boot = BootID()
	data, err := json.Marshal(r)
	if err == nil {
		err = w.write(w.path, append(data, '\n'))
	}
	if err != nil {
		w.log(fmt.Sprintf("cannot record why the watchdog expires: %v", err))
	}
	close(w.written)
	select {
	case <-w.closed:
	case <-time.After(outlived):
		w.log("the watchdog has not reset the machine")
		if err := os.Remove(w.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			w.log(err.Error())
		}
	}
}

// Close waits for a record that is being written, but no longer than the limit. The goroutine that
// calls Leave calls it.
func (w *Writer) Close(limit time.Duration) {
	close(w.closed)
	if w.written != nil {
		select {
		case <-w.written:
		case <-time.After(limit):
		}
	}
}
