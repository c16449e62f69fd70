package counters

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"pveha/internal/history"
	"pveha/internal/ownfile"
	"pveha/internal/supervise"
)

const (
	// roundsEvery is how often the file is written if only the round histogram changes. The rounds themselves
	// trigger the write, so an idle daemon has no extra wake-ups.
	roundsEvery = time.Minute
	// pause is the least time between two writes.
	pause = time.Second
	// closeWait is how long Close waits for a hung write.
	closeWait = time.Second
)

// Counters keeps the counts of a daemon. Any goroutine may use it.
type Counters struct {
	file  string
	start time.Time
	due   chan struct{} // the file is to be written
	stop  chan struct{}
	ended chan struct{}

	mu      sync.Mutex
	counter counter
	written time.Duration // since start
}

// Open begins to count for a daemon, with a file in dir.
func Open(dir string, daemon history.Source) *Counters {
	t := &Counters{
		file: fileOf(dir, daemon.Program()), start: time.Now(), counter: newCounter(daemon.Node()),
		due: make(chan struct{}, 1), stop: make(chan struct{}), ended: make(chan struct{}),
	}
	t.scheduleWrite()
	supervise.Go(supervise.Metrics, t.writeLoop)
	return t
}

// Record is a [history.Sink].
func (t *Counters) Record(e history.Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counter.count(e, time.Since(t.start)) {
		t.scheduleWrite()
	}
}

// ObserveRound counts a round of the daemon.
func (t *Counters) ObserveRound(took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counter.Rounds.observe(took)
	if time.Since(t.start)-t.written >= roundsEvery {
		t.scheduleWrite()
	}
}

// Close removes the file, because the next daemon may not maintain it.
func (t *Counters) Close() {
	close(t.stop)
	select {
	case <-t.ended:
	case <-time.After(closeWait):
	}
}

// Withdraw removes the file until its next write, so that the counts are unknown instead of stale.
func (t *Counters) Withdraw() { _ = os.Remove(t.file) } // there may be none

func (t *Counters) scheduleWrite() {
	select {
	case t.due <- struct{}{}:
	default:
	}
}

func (t *Counters) writeLoop() {
	defer close(t.ended)
	defer t.Withdraw()
	var last time.Time
	for {
		select {
		case <-t.stop:
			return
		case <-t.due:
		}
		if rest := pause - time.Since(last); rest > 0 {
			select {
			case <-t.stop:
				return
			case <-time.After(rest):
			}
		}
		last = time.Now()
		if !supervise.Step(supervise.Metrics, t.write) {
			return
		}
	}
}

// write replaces the file. If that fails it removes the file, because stale counts would suggest that nothing is
// happening.
func (t *Counters) write() {
	t.mu.Lock()
	data, err := json.Marshal(t.counter.Counts)
	t.written = time.Since(t.start)
	t.mu.Unlock()
	tmp := t.file + ".tmp"
	ownfile.Clear(tmp)
	if err != nil || ownfile.Replace(t.file, tmp, data, 0o644) != nil {
		_, _ = os.Remove(tmp), os.Remove(t.file) // they may not exist
	}
}
