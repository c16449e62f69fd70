package node

import (
	"context"
	"sync"
	"time"

	"pveha/internal/budget"
	"pveha/internal/clock"
	"pveha/internal/ha"
)

// minRound is the shortest time between the starts of two rounds when events wake the
// daemon. Events in between share a round. A command passes two daemons, and still
// takes effect well within a second.
const minRound = 250 * time.Millisecond

// Under a continuous stream of events, only the first roundBurst rounds follow each other that quickly. After that
// the interval is a multiple of the duration of the last round (see [Daemon]), up to maxRound.
const (
	roundBurst = 4
	maxRound   = time.Second
)

// With [Config.FastRounds], these replace roundBurst and minRound for the initial burst.
const (
	fastBurst = 24
	fastRound = 20 * time.Millisecond
)

// maxPoll is the longest interval between rounds that poll for another node's answer. Polling starts faster and
// slows down.
const maxPoll = 2 * time.Second

// Daemon describes the differences between the two daemons in this package.
type Daemon struct {
	Name string // as in the names of files: "crm"
	// RoundSpacing is the time between two rounds as a multiple of what the first one
	// took, when events never stop.
	RoundSpacing int
	// RecordsChanges means that the daemon records all changes of the cluster in the history. Otherwise it records only
	// the membership.
	RecordsChanges bool
	// Unprivileged means that the daemon has no access to the private files of the cluster, which include the locks.
	Unprivileged bool
}

// The two daemons. The LRMs need many rounds to execute what the master decides in
// one, so the master can wait longer. An LRM that has just started a guest can take the
// next command at once.
var (
	CRM = Daemon{Name: "crm", RoundSpacing: 200}
	LRM = Daemon{Name: "lrm", RoundSpacing: 10, RecordsChanges: true}
)

// Waker ends the wait of a daemon between two rounds. Any goroutine may use it.
type Waker struct {
	mu      sync.Mutex
	pending bool
	cancel  context.CancelFunc // of the current wait
}

// NewWaker returns a waker for [Config].
func NewWaker() *Waker { return &Waker{} }

// Wake makes the next round begin soon. A call during a round counts for the next one.
func (w *Waker) Wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending = true
	if w.cancel != nil {
		w.cancel()
	}
}

// Begin is called when a round begins. It reports whether Wake was called since the
// previous round began.
func (w *Waker) Begin() (woken bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	woken = w.pending
	w.pending = false
	return woken
}

// sleep waits for d, and returns early with true when the daemon is woken.
func (w *Waker) sleep(ctx context.Context, c clock.Clock, d time.Duration) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w.mu.Lock()
	if w.pending {
		w.mu.Unlock()
		return true
	}
	w.cancel = cancel
	w.mu.Unlock()

	_ = c.Sleep(ctx, d) // pending shows whether it was interrupted

	w.mu.Lock()
	defer w.mu.Unlock()
	w.cancel = nil
	return w.pending
}

// timekeeper implements [ha.Clock].
type timekeeper struct {
	ctx   context.Context
	clock clock.Clock
	waker *Waker
	share int           // see [Daemon]
	extra budget.Budget // for extra rounds
	round time.Duration // start of this round, by Boot
	soon  time.Duration // the shortest time to the start of the next

	polls   bool          // this round is missing a barrier answer, so the next one comes early
	polling time.Duration // when the polling began, by Boot

	measure  func(took time.Duration) // see [Config]
	unwaited bool                     // this round has not waited yet
}

func newTimekeeper(ctx context.Context, c clock.Clock, w *Waker, share int) timekeeper {
	return timekeeper{ctx: ctx, clock: c, waker: w, share: share, extra: budget.Budget{Burst: roundBurst}, round: c.Boot(), soon: minRound}
}

func (t *timekeeper) useFastRounds() { t.extra.Burst, t.soon = fastBurst, fastRound }

// begin is called when a round begins.
func (t *timekeeper) begin() {
	t.measureRound()
	t.waker.Begin()
	t.round, t.unwaited = t.clock.Boot(), true
	if !t.polls {
		t.polling = t.round
	}
	t.polls = false
}

// measureRound is called when the work of a round ends. Only the first call counts.
func (t *timekeeper) measureRound() {
	if t.unwaited && t.measure != nil {
		t.measure(t.clock.Boot() - t.round)
	}
	t.unwaited = false
}

// Boot is the time since the machine was started.
func (t *timekeeper) Boot() time.Duration { return t.clock.Boot() }

// Now is the wall clock.
func (t *timekeeper) Now() ha.Epoch { return ha.Epoch(t.clock.Now().Unix()) }

// Monotonic is Boot in whole seconds.
func (t *timekeeper) Monotonic() ha.Instant { return wholeSeconds(t.clock.Boot()) }

func wholeSeconds(d time.Duration) ha.Instant { return ha.Instant(d / time.Second) }

// Sleep waits for the whole time, unless the environment is closed.
func (t *timekeeper) Sleep(seconds int64) {
	t.measureRound()
	_ = t.clock.Sleep(t.ctx, time.Duration(seconds)*time.Second)
}

// SleepUntil waits until Monotonic is end, or until the daemon is woken.
func (t *timekeeper) SleepUntil(end ha.Instant) (woken bool) {
	t.measureRound()
	left := func() time.Duration { return time.Duration(end)*time.Second - t.clock.Boot() }
	took := t.clock.Boot() - t.round
	d := left()
	if poll := min(max((t.round-t.polling)/4, minRound), maxPoll); t.polls && poll < d {
		t.waker.sleep(t.ctx, t.clock, poll)
	} else if d <= 0 || !t.waker.sleep(t.ctx, t.clock, d) {
		return false
	}
	now, gap := t.clock.Boot(), min(max(minRound, time.Duration(t.share)*took), maxRound)
	rest := max(t.round+t.soon-now, t.extra.Wait(now, gap))
	rest = min(rest, left())
	if rest > 0 {
		_ = t.clock.Sleep(t.ctx, rest)
	}
	t.extra.Spend(t.clock.Boot(), gap)
	return true
}
