package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/platform"
)

// Armed is what the running multiplexer believes of its device. Times are in seconds.
type Armed struct {
	Driver    string      `json:"driver"`
	Timeout   ha.Seconds  `json:"timeout"` // as the driver reports it
	Reset     ha.Seconds  `json:"reset"`   // from the last keep-alive to the reset, at most
	Why       string      `json:"why"`     // the reason for Reset
	NoPromise string      `json:"no_promise,omitempty"`
	Timeouts  ha.Timeouts `json:"-"` // for the clients; zero with NoPromise
	// Configured has the timeouts of the settings that the multiplexer has read, as [ha.Timeouts.String] gives them.
	Configured string `json:"configured,omitempty"`
	// LastFed is the time of the last keep-alive since the boot. It is written only when
	// keep-alives have stopped.
	LastFed time.Duration `json:"last_fed_ns,omitempty"`
}

// ErrNoMultiplexer means that no multiplexer tells of its device.
var ErrNoMultiplexer = platform.NewError("watchdog-mux does not run, has refused its device, or is still that of {the Perl stack or of |}an earlier release, which runs until the next boot")

// Device returns what the running multiplexer has armed.
func (f Files) Device() (Armed, error) {
	var a Armed
	data, err := ownfile.Read(f.Armed)
	if errors.Is(err, fs.ErrNotExist) {
		return a, ErrNoMultiplexer
	} else if err != nil {
		return a, err
	}
	if err := json.Unmarshal(data, &a); err != nil {
		return a, fmt.Errorf("%s: %w", f.Armed, err)
	}
	return a, nil
}

// feedGap is longer than the time between two keep-alives of the multiplexer, and shorter
// than any timeout of a device.
const feedGap = 1500 * time.Millisecond

// Witness keeps the file [Files.Armed] for the multiplexer.
type Witness struct {
	clock   func() time.Duration
	lastFed atomic.Int64
	stopped *time.Timer // runs out when keep-alives have stopped

	mu   sync.Mutex
	path string // empty after Close
}

// Publish writes the file. A failure is only logged: the watchdog works without it.
func Publish(files Files, armed Armed, clock func() time.Duration, log func(string)) *Witness {
	w := &Witness{clock: clock, path: files.Armed}
	write := func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.path == "" {
			return
		}
		armed.LastFed = time.Duration(w.lastFed.Load())
		if err := store(w.path, armed); err != nil {
			log(fmt.Sprintf("cannot tell 'ha-manager watchdog' about the device: %v", err))
		}
	}
	write()
	w.stopped = time.AfterFunc(feedGap, write)
	return w
}

// Feed calls keepAlive and notes the time. It touches no file.
func (w *Witness) Feed(keepAlive func() error) error {
	w.lastFed.Store(int64(w.clock()))
	w.stopped.Reset(feedGap)
	return keepAlive()
}

// Close removes the file.
func (w *Witness) Close() {
	w.stopped.Stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = os.Remove(w.path) // the next start replaces it
	w.path = ""
}
