package recorder

import (
	"errors"
	"fmt"
	"io"
	"math"
	"runtime/debug"
	"strings"

	"pveha/internal/history"
)

// What a program needs for the parts of an export at worst, in bytes of memory: with its copies, and with the
// garbage between two collections. The size of the file says little, as "{}," becomes a struct.
const (
	perByte   = 7   // one that is no UTF-8 becomes three
	perItem   = 128 // of a list or an object, and a line of a file
	perEvent  = 2 << 10
	perSource = 16 << 10
)

// ErrTooLarge means that an export needs more memory than it may have.
var ErrTooLarge = errors.New("the export is too large")

func tooLarge(memory int64) error {
	return fmt.Errorf("%w for %d MiB of memory: export a shorter time with --since and --until, or allow more with GOMEMLIMIT=%dMiB in the environment",
		ErrTooLarge, memory>>20, 4*(memory>>20))
}

func allowedMemory() int64 {
	const least = 1 << 30
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 { // that only asks
		return max(limit, least)
	}
	return least
}

// room is the memory that is left for an export.
type room struct{ left int64 }

// take reports whether there was so much.
func (r *room) take(size int) bool {
	r.left -= int64(size)
	return r.left >= 0
}

// holdsFiles reports whether there is room for the texts that the edits among the events give: to keep those
// of all sources, and to parse those of one. An edit of a few bytes can double a text.
func (r *room) holdsFiles(events []history.Event) bool {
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
		if largest = max(largest, size); 4*perItem*int64(items) > r.left {
			return false
		}
	}
	return true
}

// metered takes room for all that is read, and fails when there is none.
type metered struct {
	io.Reader
	room *room
}

func (m *metered) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if !m.room.take(perByte * n) {
		return 0, ErrTooLarge
	}
	return n, err
}
