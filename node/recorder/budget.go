package recorder

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime/debug"
	"strings"
	"unicode/utf8"

	"pveha/internal/history"
)

// The worst-case memory cost of the parts of an export, in bytes, including copies and garbage between two
// collections. The file size alone is a poor measure, because "{}," decodes into a whole struct.
const (
	perByte   = 7
	perItem   = 128 // of a list or an object, and a line of a file
	perEvent  = 2 << 10
	perSource = 16 << 10
)

// An export may always use minBudget bytes. Genuine exports can need much more, so the budget grows with the file.
// The factors exceed what the smallest genuine events need, even if gzip has compressed everything but their
// checksums.
const (
	minBudget    = 1 << 30
	perFrameByte = 64
	perFileByte  = 512
)

// ErrTooLarge means that an export needs more memory than it may have.
var ErrTooLarge = errors.New("the export is too large")

// memoryBudget is the memory budget for decoding an export, in bytes.
type memoryBudget struct {
	least, most  int64
	file, frames int64 // the bytes read from the file so far, and the bytes of valid frames
	used         int64
	full         bool
}

// processBudget returns the budget for this process. GOMEMLIMIT can raise both of its bounds.
func processBudget() memoryBudget {
	r := memoryBudget{least: minBudget, most: memoryCap(os.DirFS("/"))}
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 { // a negative value only queries the limit
		r.least, r.most = max(r.least, limit), max(r.most, limit)
	}
	return r
}

func (r *memoryBudget) size() int64 {
	return min(r.most, max(r.least, min(perFrameByte*r.frames, perFileByte*r.file)))
}

// take charges size bytes, and reports whether the budget has never been exceeded.
func (r *memoryBudget) take(size int) bool {
	r.used += int64(size)
	return r.enforce(0)
}

// takeFrame charges what a frame needs in addition to its bytes.
func (r *memoryBudget) takeFrame(text []byte) bool {
	r.frames += int64(len(text))
	if !utf8.Valid(text) { // each wrong byte becomes three
		r.take(2 * perByte * len(text))
	}
	return r.take(perEvent + perItem*bytes.Count(text, []byte(",")))
}

func (r *memoryBudget) enforce(size int64) bool {
	r.full = r.full || r.used+size > r.size()
	return !r.full
}

func (r *memoryBudget) refusal() error {
	advice := "export a shorter time with --since and --until"
	if r.size() < r.most && perFileByte*r.file < r.used && r.used < perFrameByte*r.frames {
		advice = "unpack it first"
	}
	return fmt.Errorf("%w for %d MiB of memory: %s, or allow more with GOMEMLIMIT=%dMiB in the environment",
		ErrTooLarge, r.size()>>20, advice, 4*(r.size()>>20))
}

// takeFiles charges the file texts that result from the edits among the events, and reports whether the budget
// suffices to keep those of all sources and parse those of one. An edit of a few bytes can double a text.
func (r *memoryBudget) takeFiles(events []history.Event) bool {
	var by history.Source
	var files history.Files
	var size, items, largest int
	count := func(name string, sign int) {
		text := files[name]
		size, items = size+sign*len(text), items+sign*(strings.Count(text, ",")+strings.Count(text, "\n"))
	}
	for i := range events {
		e := &events[i]
		if e.File == nil {
			continue
		}
		if files == nil || e.By != by {
			by, files, size, items, largest = e.By, history.Files{}, 0, 0, 0
		}
		count(e.File.Name, -1)
		_ = files.Apply(*e.File) // without its base the file is left out
		count(e.File.Name, 1)
		r.take(perByte * max(size-largest, 0))
		largest = max(largest, size)
		if !r.enforce(4 * perItem * int64(items)) {
			return false
		}
	}
	return true
}

// metered charges the budget for everything that is read, and fails when it is exhausted.
type metered struct {
	io.Reader
	budget *memoryBudget
}

func (m *metered) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if !m.budget.take(perByte * n) {
		return 0, ErrTooLarge
	}
	return n, err
}
