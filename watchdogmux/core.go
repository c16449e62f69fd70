package watchdogmux

import (
	"fmt"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/succession"
)

// phase is the state of the core.
type phase uint8

const (
	watching  phase = iota // the device is fed
	resetting              // a client has expired: the device is no longer fed
	ended                  // told to exit
)

// client is a slot for a client.
type client struct {
	used            bool
	warned          bool       // its expiry was announced in the log
	magic           bool       // the last byte was magicByte
	abandons        bool       // the last byte was succession.AbandonByte
	halfClosed      bool       // it can send no more
	answeredTimeout ha.Seconds // the client timeout in the last answer; 0: it has got none
	pid             int32
	role            succession.Role
	lastByte        time.Duration // time of its last byte, or of the connection
	timeout         time.Duration // how long it may be silent
}

// warnAfter returns the silence after which a warning is logged: 50 of 60 seconds, as in
// the C daemon.
func (cl *client) warnAfter() time.Duration { return cl.timeout * 5 / 6 }

// Core decides whether the device is fed. It has no clock, no file descriptors and no
// goroutines: everything that happens is an Event, and everything to be done is an
// Action. It guarantees that the device is no longer fed if, and only if, a client was
// silent for more than its timeout, a client that can have no successor disconnected without
// signing off, or the daemon was told to stop while it had clients. See vacancy.go for successors.
type Core struct {
	clients     []client
	vacant      []client // the places of dead clients; they count as active
	active      int
	phase       phase
	config      CoreConfig
	hasAnswered bool // a client was told the timeouts
	// why and culprit are the first reason to stop feeding. No decision depends on them.
	why      expiry.Why
	culprit  ClientID
	deadRole succession.Role

	now, before time.Duration // times of this round and the previous one
	fed         time.Duration
	everFed     bool
	refused     time.Duration // time of the last logged refusal
	everRefused bool

	actions []Action // for this event; the array is reused
}

// CoreConfig is the configuration of a core.
type CoreConfig struct {
	MaxClients int
	UID        uint32 // of the only user who may connect: root
	// Timeouts apply to clients that ask for them. Zero: no client gets an answer.
	Timeouts ha.Timeouts
	// StopsOnClose means that the device stops when the daemon ends. Then the daemon
	// must not end while clients are active.
	StopsOnClose bool
}

// NewCore returns a core that has not fed its device yet.
func NewCore(config CoreConfig) *Core {
	return &Core{
		config:  config,
		clients: make([]client, config.MaxClients),
		actions: make([]Action, 0, 4*config.MaxClients+8), // a tick has the most: a few for each client
	}
}

// Active returns the number of active clients.
func (c *Core) Active() int { return c.active }

// Resetting reports whether the device is no longer fed, so that the machine will be
// reset.
func (c *Core) Resetting() bool { return c.phase != watching }

// Reason returns why the device is no longer fed, and for which client: none if it is negative. The
// reason is "" while the device is fed, and after a clean exit.
func (c *Core) Reason() (expiry.Why, ClientID) { return c.why, c.culprit }

func (c *Core) blame(why expiry.Why, id ClientID) {
	if c.why == "" {
		c.why, c.culprit = why, id
	}
}

// Handle handles an event and returns the resulting actions. The slice is valid until
// the next call.
func (c *Core) Handle(e Event) []Action {
	c.actions = c.actions[:0]
	if e.At > c.now {
		c.before, c.now = c.now, e.At
	}
	if c.phase == ended {
		return c.actions
	}
	switch e.Kind {
	case Connect:
		c.connect(e)
	case Refuse:
		c.logRefusal(textFull, e.PID)
	case Bytes:
		c.bytes(e)
	case HalfClose:
		c.halfClose(e)
	case Disconnect:
		c.disconnect(e)
	case Tick:
		c.tick()
	case HangupSignal:
		c.log(textHangup)
	case Terminate:
		c.terminate()
	}
	return c.actions
}

func (c *Core) emit(kind ActionKind) { c.actions = append(c.actions, Action{Kind: kind}) }
func (c *Core) emitFor(kind ActionKind, e Event) {
	c.actions = append(c.actions, Action{Kind: kind, Client: e.Client})
}

func (c *Core) log(text string)                   { c.actions = append(c.actions, Action{Kind: Log, Text: text}) }
func (c *Core) logClient(text string, cl *client) { c.log(withPID(text, cl.pid)) }
func (c *Core) place(id ClientID) (*client, bool) {
	if id < 0 || int(id) >= len(c.clients) {
		return nil, false
	}
	return &c.clients[id], c.clients[id].used
}

// connect adds a client. If the slot is in use or does not exist, the server has made
// an error, and the client is refused like one that does not run as root.
func (c *Core) connect(e Event) {
	cl, used := c.place(e.Client)
	switch {
	case e.UID != c.config.UID:
		c.logRefusal(textNotRoot, e.PID)
		c.emitFor(RefuseClient, e)
		return
	case cl == nil || used || c.phase != watching:
		c.logRefusal(textFull, e.PID)
		c.emitFor(RefuseClient, e)
		return
	case e.Claim.Successor:
		c.succeed(e, cl)
		return
	}
	*cl = client{used: true, pid: e.PID, role: e.Claim.Role, lastByte: c.now, timeout: ClientTimeout}
	c.active++
	c.emit(MarkActive)
	c.markRole(cl.role)
	c.logClient(textConnected, cl)
}

func (c *Core) logRefusal(text string, pid int32) {
	if c.everRefused && c.now-c.refused < refusalInterval {
		return
	}
	c.everRefused, c.refused = true, c.now
	c.log(withPID(text, pid))
}

func (c *Core) bytes(e Event) {
	cl, used := c.place(e.Client)
	if !used || cl.halfClosed {
		return
	}
	cl.magic = e.Last == magicByte
	cl.abandons = e.Last == succession.AbandonByte
	sent := c.now
	if c.now-c.before > maxGap {
		sent = c.before
	}
	if !e.OnlyAsks {
		cl.lastByte = max(cl.lastByte, sent)
	}
	c.clearWarning(cl)
	if e.Asks {
		c.answer(e, cl)
	}
}

// answer applies the timeouts of the node to a client, and tells it. Clients that do not
// ask keep their minute, because daemons of the Perl stack send too rarely for less. One that
// asks again can only get more. With a device that stops when this daemon crashes, the node
// must not publish a timeout.
func (c *Core) answer(e Event, cl *client) {
	t := c.config.Timeouts
	t.Client = max(t.Client, min(ha.Seconds(e.Least), ha.DefaultClientTimeout))
	if t.Client <= cl.answeredTimeout || c.config.Timeouts == (ha.Timeouts{}) || c.config.StopsOnClose {
		return
	}
	cl.answeredTimeout, cl.timeout = t.Client, time.Duration(t.Client)*time.Second
	c.actions = append(c.actions, Action{Kind: Answer, Client: e.Client, Text: t.String() + "\n"})
	c.hasAnswered = true
}

// clearWarning logs that a client is alive again after a warning.
func (c *Core) clearWarning(cl *client) {
	if cl.warned && c.now-cl.lastByte <= cl.warnAfter() && c.phase == watching {
		cl.warned = false
		c.logClient(textAverted, cl)
	}
}

// halfClose handles a client that can send no more. After magicByte it has signed off.
// Otherwise its time runs out, or it disconnects.
func (c *Core) halfClose(e Event) {
	cl, used := c.place(e.Client)
	switch {
	case !used || cl.halfClosed:
	case cl.magic:
		c.leave(e, cl)
	default:
		cl.halfClosed = true
		c.logClient(textHalf, cl)
	}
}

func (c *Core) disconnect(e Event) {
	cl, used := c.place(e.Client)
	switch {
	case !used:
	case cl.magic:
		c.leave(e, cl)
	case c.mayBeSucceeded(cl):
		c.vacate(e, cl)
	default:
		// The client stays active, so the marker stays, and the log can still show its
		// PID.
		c.logClient(textBroken, cl)
		c.emitFor(CloseClient, e)
		cl.used = false
		c.blame(expiry.Died, e.Client)
		c.stopFeeding()
	}
}

// leave removes a client that has signed off.
func (c *Core) leave(e Event, cl *client) {
	c.logClient(textClean, cl)
	c.emitFor(CloseClient, e)
	role := cl.role
	*cl = client{}
	c.markRole(role)
	if c.phase != watching {
		return // the marker must stay after this daemon has ended
	}
	c.active--
	if c.active == 0 {
		c.log(textAllGone)
		c.emit(UnmarkActive)
	}
}

// stopFeeding makes the device expire.
func (c *Core) stopFeeding() {
	if c.phase == watching {
		c.phase = resetting
		c.emit(StopListening)
	}
	c.emit(SyncJournal)
}

// tick checks for silent clients, and feeds the device if there are none.
func (c *Core) tick() {
	expired := false
	for i := range c.clients {
		if cl := &c.clients[i]; cl.used && c.phase == watching && c.silent(cl) {
			expired = true
			c.blame(expiry.Silent, ClientID(i))
		}
	}
	if expired {
		c.stopFeeding()
	}
	c.expireVacancies()
	// The first tick feeds. Half a tick is subtracted, because otherwise a tick that
	// comes slightly early would skip a turn, and the device would be fed only after
	// one and a half intervals.
	due := !c.everFed || c.now-c.fed >= feedInterval-TickInterval/2
	if c.phase == watching && due {
		c.everFed, c.fed = true, c.now
		c.emit(Feed)
	}
}

// silent reports whether a client has expired, and logs a warning before that.
func (c *Core) silent(cl *client) bool {
	silence := c.now - cl.lastByte
	if silence > cl.warnAfter() && !cl.warned {
		cl.warned = true
		c.logClient(textWarned, cl)
		c.emit(SyncJournal)
	}
	if silence <= cl.timeout {
		return false
	}
	c.logClient(textExpired, cl)
	return true
}

// terminate ends the daemon. With clients, the machine is reset.
func (c *Core) terminate() {
	c.log(textTerminate)
	if c.active == 0 && c.phase == watching {
		c.phase = ended
		c.emit(StopListening)
		c.log(textExitClean)
		c.emit(Disarm)
		c.emit(Exit)
		return
	}
	if c.phase == resetting && c.hasAnswered {
		// The kernel feeds a device once more when it is closed.
		c.log("an exit would delay the reset beyond the promised time - staying until the machine is reset")
		return
	}
	c.log(textExitActive)
	c.blame(expiry.Terminated, -1)
	c.stopFeeding()
	if c.config.StopsOnClose {
		c.log(fmt.Sprintf("the device would stop with watchdog-mux - staying until the machine is reset, with %d active connections", c.active))
		return
	}
	c.phase = ended
	c.emit(Exit)
}
