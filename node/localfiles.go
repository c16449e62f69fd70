package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/supervise"
	"pveha/node/barrier/seal"
)

// LocalFiles are small files of this node that survive a reset.
type LocalFiles interface {
	// LoadLocal returns the content of a file, or nil if there is none.
	LoadLocal(name string) ([]byte, error)
	// SaveLocal replaces a file, and does not wait for the disk.
	SaveLocal(name string, text []byte)
	// WaitForSaves returns when all files are written, or after the limit.
	WaitForSaves(limit time.Duration)
	seal.Source
}

// LocalFiles returns the local files of this node.
func (n *Node) LocalFiles() LocalFiles {
	if n.cfg.Local != nil {
		return n.cfg.Local
	}
	return n.state
}

// stateDirectory implements [LocalFiles]. It writes in the background, because a daemon that waits
// for a busy disk does not update its watchdog.
type stateDirectory struct {
	path string
	log  func(ha.Entry)

	mu      sync.Mutex
	pending map[string][]byte // the latest content of the files that are still to be written
	done    chan struct{}     // closed when the writer ends; nil while there is none
}

func (d *stateDirectory) LoadLocal(name string) ([]byte, error) {
	text, err := ownfile.Read(filepath.Join(d.path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

func (d *stateDirectory) TakeLocal(name string) ([]byte, error) {
	text, readErr := d.LoadLocal(name)
	if err := os.Remove(filepath.Join(d.path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return text, readErr
}

func (d *stateDirectory) SaveLocal(name string, text []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.pending == nil {
		d.pending = map[string][]byte{}
	}
	d.pending[name] = text
	if d.done == nil {
		d.done = make(chan struct{})
		supervise.Go(supervise.LocalState, d.writePending)
	}
}

func (d *stateDirectory) writePending() {
	for files := d.takePending(); files != nil; files = d.takePending() {
		for name, text := range files {
			if err := d.write(name, text); err != nil {
				d.log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("unable to save %s - %v", name, err)})
			}
		}
	}
}

// takePending returns the next files to write. If there are none, it marks the writer as finished and returns nil.
func (d *stateDirectory) takePending() map[string][]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := d.pending
	d.pending = nil
	if files == nil {
		close(d.done)
		d.done = nil
	}
	return files
}

func (d *stateDirectory) write(name string, text []byte) error {
	if err := os.MkdirAll(d.path, 0o755); err != nil {
		return err
	}
	return ownfile.WriteSynced(filepath.Join(d.path, name), text)
}

// WaitForSaves implements [LocalFiles].
func (d *stateDirectory) WaitForSaves(limit time.Duration) { d.wait(limit) }

// wait returns when all files are written, or after the limit.
func (d *stateDirectory) wait(limit time.Duration) {
	d.mu.Lock()
	done := d.done
	d.mu.Unlock()
	if done == nil {
		return
	}
	select {
	case <-done:
	case <-time.After(limit):
	}
}
