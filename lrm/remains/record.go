package remains

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
)

// The files of a service.
const (
	recordSuffix = ".instance"
	markerSuffix = ".unverified" // empty; it saves reading all records to find the unverified ones
	flushSuffix  = ".flush"
	trialSuffix  = ".trial" // like flushSuffix, for [Tracker.TryFlush]
)

// lockWait is how long an update waits for those of other processes.
const lockWait = 10 * time.Second

// record is stored as JSON, so the names of its fields must not change.
type record struct {
	Instance
	Killed    bool // see [Tracker.MarkKilled]
	Overdue   bool // a verification has run out of time
	Inherited bool // it includes the remains of an earlier run
}

func (r *record) unverified() bool { return r.Killed || r.Overdue }

// continuesWith reports whether a main process belongs to the recorded run. When the init process of a container
// has exited, another of its dying processes is the oldest.
func (r *record) continuesWith(main Process) bool { return r.Group != "" && main.Dying() }

// replaceMain begins a new run. If that was started outside HA, the remains of the old one must still be verified
// when it ends.
func (r *record) replaceMain(main Process) {
	if !r.unverified() && !r.Inherited {
		*r = record{Instance: Instance{Main: main}}
		return
	}
	*r = record{Instance: r.Instance, Inherited: true}
	r.Helpers = append(r.Helpers, r.Main)
	r.Main = main
}

func (r *record) signalHelpers(signal unix.Signal) {
	if !r.Main.Ended() {
		return
	}
	for _, helper := range r.Helpers {
		helper.Signal(signal)
	}
}

func (r *record) encode() string {
	text, _ := json.Marshal(r) // it has only strings, numbers and booleans
	return string(text)
}

func (t *Tracker) file(sid ha.SID, suffix string) string {
	const maxName = 200 // the name of a unit can be almost as long as that of a file
	name := string(sid)
	if len(name) > maxName {
		name = fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	}
	return filepath.Join(t.Dir, name+suffix)
}

func (t *Tracker) load(sid ha.SID) (record, error) {
	t.mu.Lock()
	r, found := t.unsaved[sid]
	t.mu.Unlock()
	if found {
		return r, nil
	}
	text, err := ownfile.Read(t.file(sid, recordSuffix))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ownfile.ErrForeign) {
		return record{}, nil
	}
	if err != nil {
		return record{}, err
	}
	if json.Unmarshal(text, &r) != nil {
		return record{}, nil //nolint:nilerr // records are replaced atomically, so this file is not one
	}
	return r, nil
}

// update changes the record of a service under the lock of the directory.
func (t *Tracker) update(sid ha.SID, change func(*record) error) error {
	lock, err := t.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	r, err := t.load(sid)
	if err != nil {
		return err
	}
	before := r.encode()
	err = change(&r)
	if r.encode() != before {
		t.store(sid, r)
	}
	return err
}

// store saves a record. If that fails, it stays in memory, so that a guest can still leave a node whose /run is full.
func (t *Tracker) store(sid ha.SID, r record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.unsaved, sid)
	if t.write(sid, r) == nil {
		return
	}
	if t.unsaved == nil {
		t.unsaved = map[ha.SID]record{}
	}
	t.unsaved[sid] = r
}

func (t *Tracker) write(sid ha.SID, r record) error {
	marker, file := t.file(sid, markerSuffix), t.file(sid, recordSuffix)
	var err error
	if r.unverified() {
		err = ownfile.WriteSynced(marker, nil)
	} else {
		err = os.RemoveAll(marker)
	}
	if reflect.ValueOf(r).IsZero() {
		return errors.Join(err, os.RemoveAll(file))
	}
	return errors.Join(err, ownfile.WriteSynced(file, []byte(r.encode())))
}

func (t *Tracker) lock() (*os.File, error) {
	if err := os.MkdirAll(t.Dir, 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(t.Dir)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return dir, nil
		}
		if time.Since(began) > lockWait {
			return nil, errors.Join(fmt.Errorf("flock %s: %w", t.Dir, err), dir.Close())
		}
	}
}
