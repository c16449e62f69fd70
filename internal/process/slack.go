package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// relaxedSlack is the timer slack of a daemon whose delays are whole seconds.
const relaxedSlack = 2 * time.Millisecond

// proc has a directory for every thread, but does not list them.
const proc = "/proc"

// precise is the timer slack of this process before RelaxTimers, in nanoseconds. Zero:
// RelaxTimers was not called.
var precise atomic.Int64

// RelaxTimers lets every timer of this process fire up to two milliseconds late
// (prctl(2), PR_SET_TIMERSLACK), so that the process wakes up less often. The Go
// runtime has a thread that checks the others every 20 microseconds while anything
// runs. With the default slack of 50 microseconds these checks use as much CPU time as
// everything else in a daemon that is mostly idle.
//
// Child processes inherit the slack, and so would guests: see [Start].
func RelaxTimers() error { return relaxTimers(relaxedSlack) }

func relaxTimers(slack time.Duration) error {
	before, err := os.ReadFile("/proc/self/timerslack_ns")
	if err != nil {
		return err
	}
	usual, err := strconv.ParseInt(strings.TrimSpace(string(before)), 10, 64)
	if err != nil {
		return fmt.Errorf("/proc/self/timerslack_ns: %w", err)
	}
	precise.CompareAndSwap(0, usual)
	// New threads inherit the slack of the thread that created them. Threads created
	// meanwhile appear in the next listing.
	for done := map[string]bool{}; ; {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		before := len(done)
		for _, thread := range threads {
			if done[thread.Name()] {
				continue
			}
			done[thread.Name()] = true
			file := filepath.Join(proc, thread.Name(), "timerslack_ns")
			err := os.WriteFile(file, strconv.AppendInt(nil, slack.Nanoseconds(), 10), 0)
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ESRCH) { // the thread has ended
				return err
			}
		}
		if len(done) == before {
			return nil
		}
	}
}
