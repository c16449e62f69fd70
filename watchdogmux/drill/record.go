package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
)

// Result is the outcome of one drill. Times are in seconds.
type Result struct {
	Began   time.Time  `json:"began"`
	Driver  string     `json:"driver"`
	Timeout ha.Seconds `json:"timeout"` // as the driver reported it
	// Alive is the time from the last keep-alive to the last sign of life. The machine was
	// gone before Gone, or another sign would have reached the disk.
	Alive float64 `json:"alive"`
	Gone  float64 `json:"gone"`
	// Survived means that the drill gave up waiting for the reset.
	Survived bool `json:"survived,omitempty"`
	// Outdated means that the device has been repaired since, see [Files.NoteRepair].
	Outdated bool `json:"outdated,omitempty"`
}

// CountsFor reports whether the result says anything about the device of a driver, as it is now.
func (r Result) CountsFor(driver string) bool { return r.Driver == driver && !r.Outdated }

// ErrDamaged means that [Files.Record] cannot be read.
var ErrDamaged = errors.New("the record of drills is damaged")

// record is the content of [Files.Record]. No result is ever dropped: a drill whose process
// was killed looks like a quick reset, and must not replace a slow one.
type record struct {
	Drills []Result `json:"drills"`
}

// Results returns the results of all drills, the oldest first.
func (f Files) Results() ([]Result, error) {
	if f.Record == "" {
		return nil, nil
	}
	data, err := ownfile.Read(f.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var r record
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err == nil {
		err = r.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%w (%w): 'ha-manager watchdog drill --repaired' replaces %s", ErrDamaged, err, f.Record)
	}
	return r.Drills, nil
}

// NoteRepair marks the results of a driver as outdated, or all results if driver is "". It removes a damaged record. Only the
// administrator knows of a repair, because a faster result may also be luck.
func (f Files) NoteRepair(driver string) error {
	results, err := f.Results()
	if err != nil {
		return os.Remove(f.Record)
	}
	if len(results) == 0 {
		return nil
	}
	for i, r := range results {
		if driver == "" || r.Driver == driver {
			results[i].Outdated = true
		}
	}
	return store(f.Record, record{results})
}

// longest is more seconds than any timeout or drill takes.
const longest = 1e6

func (r record) check() error {
	if len(r.Drills) == 0 {
		return errors.New("it has no drill")
	}
	for i, d := range r.Drills {
		if d.Began.IsZero() || d.Timeout < 1 || d.Timeout > longest || d.Alive < 0 || d.Gone <= d.Alive || d.Gone > longest {
			return fmt.Errorf("drill %d has impossible times", i+1)
		}
	}
	return nil
}

func store[T record | Armed](path string, content T) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return ownfile.WriteSynced(path, append(data, '\n'))
}

// tolerance is the part of the slack of the self-fencing timeout that is left for the device, in seconds.
// Without it the steps between the signs of life would make every exact device a slow one.
const tolerance = 0.5

// Reset returns how long the reset takes with a timeout, going by this drill. With another
// timeout than the drill's, the excess may be a fixed delay or a factor: the worse counts.
func (r Result) Reset(timeout ha.Seconds) ha.Seconds {
	took := r.Gone - tolerance
	return ha.Seconds(math.Ceil(max(took+float64(timeout-r.Timeout), took*float64(timeout)/float64(r.Timeout))))
}

// Date returns when the drill began.
func (r Result) Date() string { return r.Began.Format(time.DateTime) }

// String returns the result in one line.
func (r Result) String() string {
	text := fmt.Sprintf("%s, %q with a timeout of %d s: ", r.Date(), r.Driver, r.Timeout)
	if r.Outdated {
		text += "before the repair, "
	}
	switch {
	case r.Survived:
		return text + fmt.Sprintf("NO RESET within %.0f s", r.Alive)
	case r.Gone < 0.75*float64(r.Timeout):
		return text + fmt.Sprintf("ended after %.1f s, before the watchdog was due: repeat the drill", r.Alive)
	}
	return text + fmt.Sprintf("reset after %.1f to %.1f s", r.Alive, r.Gone)
}
