package watchdogmux

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/watchdogmux/succession"
)

// The model test simulates machines: clients that usually send in time, a device that
// counts down, a server that is usually in time, an administrator who sends signals,
// and the real core. The model knows what each client really did and when; the core
// does not.

// modelDevice is the timeout of the model's device.
const modelDevice = DeviceTimeout

// world is one machine from boot until a reset or a clean exit.
type world struct {
	random *rand.Rand
	handle func(Event) []Action // the core, or a damaged one
	core   *Core

	now      time.Duration
	nextTick time.Duration
	clients  []modelClient

	fed      time.Duration // last keep-alive of the device
	disarmed bool
	exited   bool
	marker   bool

	// resetBy is the latest time for the reset after a client has expired.
	broken  bool
	resetBy time.Duration
	loyal   bool // no client expires
	steps   int
}

// modelClient is the real state of a client. The core learns about it in the next
// round.
type modelClient struct {
	connected  bool
	known      bool          // the server has accepted it
	sent       time.Duration // when it last sent a byte, or was accepted
	unread     int           // bytes
	last       byte
	half       bool
	halfWarned bool
	closed     bool
	silent     bool // it has stopped sending
	slow       bool // it sends as late as allowed
	excuse     time.Duration

	role succession.Role
	// dead means that the process has died, and its place is kept. vacated means that the core has seen that.
	dead, vacated bool
	restarted     bool // a successor is about to connect
	crashLoop     bool // its successors die again before they send anything
}

const modelRoom = 6

// modelRoles are the roles of the clients, by slot.
var modelRoles = [modelRoom]succession.Role{succession.CRM, succession.LRM}

func newWorld(seed uint64, damage func(func(Event) []Action) func(Event) []Action) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 1)), core: NewCore(CoreConfig{MaxClients: modelRoom}), clients: make([]modelClient, modelRoom), loyal: seed%4 == 0}
	w.now = time.Duration(w.random.Int64N(int64(1000 * time.Hour)))
	w.fed = w.now // opening the device starts it
	w.handle = w.core.Handle
	if damage != nil {
		w.handle = damage(w.core.Handle)
	}
	return w
}

func (w *world) chance(oneIn int) bool { return w.random.IntN(oneIn) == 0 }

// run runs the machine to its end, and returns an error if anything was wrong.
func (w *world) run(maxSteps int) error {
	for w.steps = 0; w.steps < maxSteps; w.steps++ {
		w.pass()
		if !w.disarmed && w.now-w.fed > modelDevice { // the device expires
			return w.judgeReset(w.fed + modelDevice)
		}
		if w.disarmed {
			return w.judgeEnd()
		}
		if w.broken && w.now > w.resetBy {
			return fmt.Errorf("alive at %s, to be reset by %s", w.now, w.resetBy)
		}
		if !w.exited {
			w.act()
			w.round()
		}
		if err := w.consistent(); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) judgeReset(at time.Duration) error {
	switch {
	case !w.broken:
		return fmt.Errorf("reset at %s for nothing", at)
	case at > w.resetBy:
		return fmt.Errorf("reset at %s, and not by %s", at, w.resetBy)
	default:
		return nil
	}
}

func (w *world) judgeEnd() error {
	for i := range w.clients {
		if w.clients[i].known {
			return fmt.Errorf("disarmed with client %d", i)
		}
	}
	if w.broken {
		return fmt.Errorf("disarmed after a client broke its word")
	}
	return nil
}

// consistent compares what is visible from outside with the state of the clients.
func (w *world) consistent() error {
	active := 0
	for i := range w.clients {
		if w.clients[i].known {
			active++
		}
	}
	if !w.broken && w.core.Active() != active {
		return fmt.Errorf("%d clients are active, and %d counted", active, w.core.Active())
	}
	if !w.broken && w.marker != (active > 0) {
		return fmt.Errorf("marker %t with %d clients", w.marker, active)
	}
	if w.broken && w.core.Resetting() && active > 0 && !w.marker {
		return fmt.Errorf("the marker went before the machine")
	}
	return nil
}

// pass advances the time: usually until an event or the tick, sometimes much further.
func (w *world) pass() {
	step := time.Duration(w.random.Int64N(int64(TickInterval)))
	if w.now+step > w.nextTick && w.nextTick > w.now {
		step = w.nextTick - w.now + time.Duration(w.random.Int64N(int64(5*time.Millisecond)))
	}
	if w.chance(20000) { // the server gets no CPU time, or is suspended for a while
		step = time.Duration(w.random.Int64N(int64(modelDevice - feedInterval - TickInterval)))
	}
	before := w.now
	w.now += step
	w.suffer(step, before)
	if w.chance(200000) && !w.loyal {
		w.suspend()
	}
}

// suspend suspends the machine and its device. The timeouts of the clients continue.
func (w *world) suspend() {
	step := time.Duration(w.random.Int64N(int64(time.Hour)))
	w.now += step
	w.fed += step
	if w.broken {
		w.resetBy += step
	}
	w.suffer(step, w.now)
}

// suffer applies a step of time to the clients, and finds those that expired during it.
// The device may have started to count at the earliest time.
func (w *world) suffer(step, earliest time.Duration) {
	for i := range w.clients {
		c := &w.clients[i]
		if !c.known || c.closed {
			continue
		}
		if step > maxGap {
			c.excuse = max(c.excuse, step)
		}
		if w.now-c.sent > ClientTimeout {
			w.breakWord(max(earliest, c.sent+ClientTimeout) + modelDevice + time.Second)
		}
	}
}

// breakWord records that the machine must be reset.
func (w *world) breakWord(by time.Duration) {
	if !w.broken || by < w.resetBy {
		w.broken, w.resetBy = true, by
	}
}

// act makes clients and the administrator do something.
func (w *world) act() {
	for i := range w.clients {
		w.actClient(&w.clients[i])
		w.clients[i].role = modelRoles[i]
	}
}

func (w *world) actClient(c *modelClient) {
	switch {
	case !c.connected:
		if w.chance(200) {
			*c = modelClient{connected: true, slow: w.chance(3), silent: w.chance(300) && !w.loyal}
		}
	case c.closed:
	case c.dead:
		c.restarted = c.vacated && !c.silent && (w.loyal || w.chance(20))
	case w.crashes(c):
		c.dead = true
		c.crashLoop = c.crashLoop || !w.loyal && w.chance(20)
	case c.crashLoop:
	case c.half:
		if w.chance(100) {
			w.end(c)
		}
	case c.silent:
		if w.chance(5000) {
			w.end(c)
		}
	case w.chance(40000) && !w.loyal:
		c.silent = true
	case w.chance(2000): // disconnects
		w.leave(c)
	default:
		w.maybeSend(c)
	}
}

// crashes reports whether a client with a role is killed now. Its deadline stays as it is.
func (w *world) crashes(c *modelClient) bool {
	leavesPlace := c.known && c.role != "" && c.last != magicByte && !c.half
	if !leavesPlace || c.slow {
		return false
	}
	return w.chance(1000) || c.crashLoop && w.chance(10)
}

// restart passes the death of a client, and later its successor, to the core.
func (w *world) restart(id ClientID) {
	switch c := &w.clients[id]; {
	case !c.vacated:
		c.vacated = true
		w.dispatch(Event{Kind: Disconnect, Client: id})
	case c.restarted && !w.core.Resetting():
		c.dead, c.vacated, c.restarted = false, false, false
		w.dispatch(Event{Kind: Connect, Client: id, Claim: succession.Claim{Role: c.role, Successor: true}})
	}
}

// maybeSend sends every few seconds, or at the last moment. A client that had to wait
// for the server takes that into account.
func (w *world) maybeSend(c *modelClient) {
	if !c.known {
		return
	}
	due := 10 * time.Second
	if c.slow {
		due = ClientTimeout - 2*TickInterval - c.excuse - 10*time.Millisecond
	}
	if w.now-c.sent >= due || w.chance(50) {
		w.send(c, "\x00aVV\x00"[w.random.IntN(5)])
	}
}

func (w *world) send(c *modelClient, b byte) {
	c.unread++
	c.last = b
	c.sent = w.now
	c.excuse = 0
}

func (w *world) leave(c *modelClient) {
	if w.loyal || !w.chance(50) {
		w.send(c, magicByte)
	}
	if w.chance(3) {
		c.half = true
		return
	}
	w.end(c)
}

// end closes a connection. If the client has not signed off, the machine must be reset.
func (w *world) end(c *modelClient) {
	if c.role != "" && c.last != magicByte && c.known {
		if c.half { // it cannot say that it wants no successor
			c.dead, c.silent = true, true
			return
		}
		c.unread++
		c.last = succession.AbandonByte
	}
	c.closed = true
	if c.last != magicByte {
		w.breakWord(w.now + modelDevice + time.Second)
	}
}

// round does what the server does, in the same order.
func (w *world) round() {
	for _, i := range w.random.Perm(len(w.clients)) {
		w.read(ClientID(i))
	}
	for i := range w.clients {
		if c := &w.clients[i]; c.connected && !c.known && !w.core.Resetting() {
			c.known, c.sent = true, max(c.sent, w.now)
			w.dispatch(Event{Kind: Connect, Client: ClientID(i), PID: int32(i), Claim: succession.Claim{Role: c.role}})
		}
	}
	if w.chance(5000) {
		w.dispatch(Event{Kind: HangupSignal})
	}
	if w.chance(100000) {
		w.terminate()
	}
	if w.chance(1000) {
		w.dispatch(Event{Kind: Connect, Client: ClientID(w.random.IntN(modelRoom + 1)), UID: 1})
		w.dispatch(Event{Kind: Refuse})
	}
	if w.now >= w.nextTick {
		w.nextTick = w.now + TickInterval
		w.dispatch(Event{Kind: Tick})
	}
}

func (w *world) terminate() {
	for i := range w.clients {
		if w.clients[i].known {
			w.breakWord(w.now + modelDevice)
			break
		}
	}
	w.dispatch(Event{Kind: Terminate})
}

// read passes the actions of a client to the core in the order of a stream: first
// bytes, then the end.
func (w *world) read(id ClientID) {
	c := &w.clients[id]
	if !c.known {
		if c.closed { // connected and disconnected between two rounds: both are handled below
			w.forget(c)
		}
		return
	}
	if c.unread > 0 {
		c.unread = 0
		w.dispatch(Event{Kind: Bytes, Client: id, Last: c.last})
	}
	switch {
	case c.dead:
		w.restart(id)
	case c.closed:
		w.dispatch(Event{Kind: Disconnect, Client: id})
		w.forget(c)
	case c.half && !c.halfWarned:
		c.halfWarned = true
		w.dispatch(Event{Kind: HalfClose, Client: id})
		if c.last == magicByte {
			w.forget(c)
		}
	}
}

// forget frees the slot of a client that has signed off. Other slots stay in use until
// the reset.
func (w *world) forget(c *modelClient) {
	if c.last == magicByte || !c.known {
		*c = modelClient{}
	}
}

// dispatch passes an event to the core and carries out the actions.
func (w *world) dispatch(e Event) {
	if w.exited {
		return
	}
	e.At = w.now
	for _, a := range w.handle(e) {
		switch a.Kind {
		case Feed:
			w.fed = w.now
		case Disarm:
			w.disarmed = true
		case Exit:
			w.exited = true
		case MarkActive:
			w.marker = true
		case UnmarkActive:
			w.marker = false
		case Log, SyncJournal, CloseClient, RefuseClient, StopListening, Answer, MarkRole, UnmarkRole:
		}
	}
}

// TestCoreKeepsSelfFenceTimeout simulates machines for millions of steps. A machine must be
// reset in time if a client has expired, and must not be reset otherwise.
func TestCoreKeepsSelfFenceTimeout(t *testing.T) {
	steps, machines, resets, seed := 0, 0, 0, uint64(0)
	for ; steps < modelSteps; seed++ {
		w := newWorld(seed, nil)
		err := w.run(50_000)
		require.NoError(t, err, "seed %d, step %d", seed, w.steps)
		steps += w.steps + 1
		machines++
		if w.broken {
			resets++
		}
	}
	t.Logf("%d steps, %d machines, %d resets", steps, machines, resets)
	require.Greater(t, resets, machines/2)
	require.NotZero(t, machines-resets)
}

// TestModelFindsDamage shows that the model can fail: it detects every core with one
// deliberate bug.
func TestModelFindsDamage(t *testing.T) {
	type handle = func(Event) []Action
	without := func(kind ActionKind) func(handle) handle {
		return func(h handle) handle {
			return func(e Event) []Action {
				var kept []Action
				for _, a := range h(e) {
					if a.Kind != kind {
						kept = append(kept, a)
					}
				}
				return kept
			}
		}
	}
	ignoring := func(kind EventKind) func(handle) handle {
		return func(h handle) handle {
			return func(e Event) []Action {
				if e.Kind == kind {
					return nil
				}
				return h(e)
			}
		}
	}
	rewritten := func(rewrite func(*Event)) func(handle) handle {
		return func(h handle) handle {
			return func(e Event) []Action {
				rewrite(&e)
				return h(e)
			}
		}
	}
	for name, damage := range map[string]func(handle) handle{
		"never feeds":          without(Feed),
		"never marks":          without(MarkActive),
		"never unmarks":        without(UnmarkActive),
		"ignores bytes":        ignoring(Bytes),
		"ignores hang-ups":     ignoring(Disconnect),
		"ignores half-close":   ignoring(HalfClose),
		"ignores connects":     ignoring(Connect),
		"every byte signs off": rewritten(func(e *Event) { e.Last = magicByte }),
		"no byte signs off":    rewritten(func(e *Event) { e.Last = 0 }),
		"a clock without suspend": func(h handle) handle {
			var last, lost time.Duration
			return func(e Event) []Action {
				if gap := e.At - last; last != 0 && gap > 9*time.Second {
					lost += gap
				}
				last = e.At
				e.At -= lost
				return h(e)
			}
		},
		"keeps no place":           rewritten(func(e *Event) { e.Claim = succession.Claim{} }),
		"keeps an abandoned place": rewritten(func(e *Event) { e.Last &^= succession.AbandonByte }),
		"a successor restarts the timeout": func(h handle) handle {
			return func(e Event) []Action {
				if !e.Claim.Successor {
					return h(e)
				}
				h(e)
				return h(Event{Kind: Bytes, Client: e.Client, At: e.At})
			}
		},
		"always feeds": func(h handle) handle {
			return func(e Event) []Action {
				actions := h(e)
				if e.Kind == Tick {
					actions = append(actions, Action{Kind: Feed})
				}
				return actions
			}
		},
		"a clock that is slow": rewritten(func(e *Event) { e.At -= e.At % (5 * time.Second) }),
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(2000) {
				if err := newWorld(seed, damage).run(20_000); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Fatal("the model did not notice")
		})
	}
}
