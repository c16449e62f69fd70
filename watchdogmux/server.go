package watchdogmux

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/journal"
	"pveha/internal/sdnotify"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/succession"
)

// Limits for the work in one round, so that the next tick is never late.
const (
	maxEvents  = 1024 // all clients and the two others
	maxAccepts = 256
	readSize   = 4096
	maxReads   = 64 // from a disconnected client: more than a socket holds
)

// DefaultMaxClients is more than a node ever has: the CRM, the LRM, and tests of an
// administrator.
const DefaultMaxClients = maxEvents - 24

// pace is the shortest time for a round that had work to do. With it, a flood of bytes
// causes at most two hundred reads per second for each client, and unread bytes are
// never older than a tick.
const pace = 5 * time.Millisecond

// complaintInterval is how often a persistent failure is logged.
const complaintInterval = 10 * time.Second

// IDs of epoll events that are not about a client.
const (
	aboutListener = -1
	aboutWake     = -2
)

// Feeder is the part of a watchdog device that the server uses.
type Feeder interface {
	KeepAlive() error
	Disarm() error
}

// ServerConfig is the configuration of a server. Everything except Listener, Expired and Socket is
// required.
type ServerConfig struct {
	Core       *Core
	MaxClients int // the same as in the core
	Device     Feeder
	Listener   *Listener // nil: no clients are accepted, but the device is still fed
	Marker     string    // directory that exists while a client is active
	Journal    *journal.Journal
	Notify     *sdnotify.Notifier
	Clock      func() time.Duration // since boot, suspend included
	// Expired is called when the device is no longer fed. It must return at once.
	Expired func(why expiry.Why, program string)
	// Socket is the path of the listener. Without it, no successor finds its place.
	Socket string
}

// Server passes the events of the socket to the core and carries out its actions. One
// goroutine does both. The work in a round is limited, and there are no allocations
// while the same clients only send bytes.
type Server struct {
	ServerConfig
	epoll, wake int
	reserve     int // reserved file descriptor, see refuseOne
	clients     []int32
	programs    []string // of the clients, from when they connected
	events      [maxEvents]unix.EpollEvent
	buffer      [readSize]byte
	wakeBuffer  [8]byte
	nextTick    time.Duration
	signals     [2]atomic.Bool // Hangup, Terminate: received
	due         [2]bool        // the same: to be passed on in this round
	feeding     complaint
	accepting   complaint
	waiting     complaint
	exit        bool
}

const noDescriptor = -1

// NewServer creates a server. From then on the server owns the listener, and it stops
// the device at the end.
func NewServer(config ServerConfig) (*Server, error) {
	s := &Server{
		ServerConfig: config, epoll: noDescriptor, wake: noDescriptor, reserve: noDescriptor,
		clients: make([]int32, config.MaxClients), programs: make([]string, config.MaxClients),
	}
	for i := range s.clients {
		s.clients[i] = noDescriptor
	}
	if err := s.prepare(); err != nil {
		s.Close()
		return nil, fmt.Errorf("watchdog-mux: %w", err)
	}
	return s, nil
}

func (s *Server) prepare() (err error) {
	if s.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}
	if s.wake, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return os.NewSyscallError("eventfd", err)
	}
	if err := s.watch(s.wake, aboutWake); err != nil {
		return err
	}
	s.openReserve()
	if s.Listener == nil {
		return nil
	}
	return s.watch(s.Listener.fd, aboutListener)
}

// watch subscribes to the events of a file descriptor. Hang-ups and errors are always
// reported.
func (s *Server) watch(fd int, about int32) error {
	err := unix.EpollCtl(s.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: about})
	return os.NewSyscallError("epoll_ctl", err)
}

// Signal passes Hangup or Terminate to the core. Any goroutine may call it.
func (s *Server) Signal(kind EventKind) {
	s.signals[signalIndex(kind)].Store(true)
	one := [8]byte{1}
	// It fails only if many wake-ups are already pending.
	_, _ = unix.Write(s.wake, one[:])
}

func signalIndex(kind EventKind) int {
	if kind == HangupSignal {
		return 0
	}
	return 1
}

// Run serves until the core orders the exit. Errors are logged and the work goes on,
// because an exit that was not ordered would reset the machine.
func (s *Server) Run() {
	for !s.exit {
		s.round()
	}
}

// round waits for events, at most until the next tick, and passes them to the core.
func (s *Server) round() {
	wait := max(0, s.nextTick-s.Clock())
	if s.due[0] || s.due[1] {
		wait = 0
	}
	n, err := unix.EpollWait(s.epoll, s.events[:], int((wait+time.Millisecond-1)/time.Millisecond))
	now := s.Clock()
	if err != nil {
		n = 0
		if !errors.Is(err, unix.EINTR) {
			s.complain(&s.waiting, now, "epoll_wait", err)
			n = 1 // limit the rate of rounds
		}
	}
	// Handle clients before connects, which may take the slots of clients that leave.
	connects := false
	for i := range max(0, n) {
		switch e := &s.events[i]; {
		case err != nil:
		case e.Fd == aboutListener:
			connects = true
		case e.Fd == aboutWake:
			_, _ = unix.Read(s.wake, s.wakeBuffer[:])
		default:
			s.read(now, ClientID(e.Fd), e.Events)
		}
	}
	if connects && s.Listener != nil {
		s.accept(now)
	}
	s.takeSignals(now)
	if now >= s.nextTick {
		s.nextTick = now + TickInterval
		s.dispatch(Event{Kind: Tick, At: now})
	}
	if n > 0 && !s.exit {
		pause := unix.NsecToTimespec(int64(pace))
		_ = unix.Nanosleep(&pause, nil) // a shorter pause does no harm
	}
}

// takeSignals passes a signal to the core one round after it was received. By then the
// core has seen a client that connected, signed off and left before the signal.
func (s *Server) takeSignals(now time.Duration) {
	for _, kind := range [...]EventKind{HangupSignal, Terminate} {
		i := signalIndex(kind)
		if s.due[i] {
			s.dispatch(Event{Kind: kind, At: now})
		}
		s.due[i] = s.signals[i].Swap(false)
	}
}

// read reads what a client sent, or notices that it will send no more. From a
// disconnected client it reads everything that is left, up to the end.
func (s *Server) read(now time.Duration, id ClientID, events uint32) {
	gone := events&(unix.EPOLLHUP|unix.EPOLLERR) != 0
	for range maxReads {
		fd := int(s.clients[id])
		if fd == noDescriptor || !s.readOnce(now, id, fd, gone) || !gone {
			return
		}
	}
}

// readOnce reports whether there were bytes.
func (s *Server) readOnce(now time.Duration, id ClientID, fd int, gone bool) bool {
	n, err := unix.Read(fd, s.buffer[:])
	switch {
	case n > 0:
		e := Received(id, s.buffer[:n])
		e.At = now
		s.dispatch(e)
		return true
	case errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR):
	case err != nil || gone:
		s.dispatch(Event{Kind: Disconnect, At: now, Client: id})
	default:
		// The client has closed its sending side, but is still connected. There is
		// nothing left to read, and its hang-up is reported anyway.
		_ = unix.EpollCtl(s.epoll, unix.EPOLL_CTL_MOD, fd, &unix.EpollEvent{Fd: int32(id)})
		s.dispatch(Event{Kind: HalfClose, At: now, Client: id})
	}
	return false
}

// dispatch passes an event to the core and carries out the actions.
func (s *Server) dispatch(e Event) {
	for _, a := range s.Core.Handle(e) {
		s.do(e.At, a)
	}
}

func (s *Server) do(now time.Duration, a Action) {
	switch a.Kind {
	case Feed:
		if err := s.Device.KeepAlive(); err != nil {
			s.complain(&s.feeding, now, "watchdog update failed", err)
		} else if s.feeding.settle() {
			s.Journal.Log("watchdog update works again")
		}
	case Log:
		s.Journal.Log(a.Text)
	case Answer:
		// The socket has room for this one line. If the client is gone, its hang-up follows.
		_ = unix.Send(int(s.clients[a.Client]), []byte(a.Text), unix.MSG_NOSIGNAL)
	case SyncJournal:
		s.Journal.Sync()
	case MarkActive:
		if err := os.Mkdir(s.Marker, 0o600); err != nil && !errors.Is(err, fs.ErrExist) {
			s.Journal.Log(fmt.Sprintf("cannot mark watchdog-mux as active: %v", err))
		}
	case UnmarkActive:
		if err := os.Remove(s.Marker); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.Journal.Log(fmt.Sprintf("cannot unmark watchdog-mux, which is not active any more: %v", err))
		}
	case MarkRole, UnmarkRole:
		s.markRole(succession.Role(a.Text), a.Kind == MarkRole)
	case CloseClient, RefuseClient:
		s.drop(a.Client)
	case StopListening:
		s.stopListening()
		s.reportReason()
	case Disarm:
		if err := s.Device.Disarm(); err != nil {
			s.Journal.Log(err.Error())
		}
	case Exit:
		s.Notify.Send("STOPPING=1")
		s.exit = true
	}
}

// markRole creates or removes the marker of a role.
func (s *Server) markRole(role succession.Role, hasPlace bool) {
	if s.Socket == "" {
		return
	}
	if !hasPlace {
		_ = os.Remove(role.Marker(s.Socket)) // a successor that finds a stale marker is refused
		return
	}
	if err := os.Mkdir(role.Marker(s.Socket), 0o600); err != nil && !errors.Is(err, fs.ErrExist) {
		s.Journal.Log(fmt.Sprintf("a crash of %s will reset the node: %v", role.Program(), err))
	}
}

// reportReason passes on why the device is no longer fed, if that is so.
func (s *Server) reportReason() {
	switch why, id := s.Core.Reason(); {
	case why == "" || s.Expired == nil:
	case s.Core.DeadRole() != "":
		s.Expired(why, s.Core.DeadRole().Program())
	case id < 0:
		s.Expired(why, "")
	default:
		s.Expired(why, s.programs[id])
	}
}

func (s *Server) drop(id ClientID) {
	_ = unix.Close(int(s.clients[id])) // the descriptor is closed even if close returns an error
	s.clients[id] = noDescriptor
}

func (s *Server) stopListening() {
	if s.Listener != nil {
		s.Listener.Close()
		s.Listener = nil
	}
}

// Close closes the file descriptors. It does not touch the device.
func (s *Server) Close() {
	s.stopListening()
	s.Notify.Close()
	for id, fd := range s.clients {
		if fd != noDescriptor {
			s.drop(ClientID(id))
		}
	}
	for _, fd := range []*int{&s.epoll, &s.wake, &s.reserve} {
		if *fd != noDescriptor {
			_ = unix.Close(*fd)
			*fd = noDescriptor
		}
	}
}

// complaint limits how often a persistent failure is logged.
type complaint struct {
	failing bool
	last    time.Duration
}

// due reports whether a failure should be logged now.
func (c *complaint) due(now time.Duration) bool {
	if c.failing && now-c.last < complaintInterval {
		return false
	}
	c.failing, c.last = true, now
	return true
}

// settle ends a failure, and reports whether there was one.
func (c *complaint) settle() bool {
	was := c.failing
	c.failing = false
	return was
}

func (s *Server) complain(c *complaint, now time.Duration, what string, err error) {
	if c.due(now) {
		s.Journal.Log(fmt.Sprintf("%s: %v", what, err))
	}
}
