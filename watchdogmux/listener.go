package watchdogmux

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/succession"
)

// Paths of the protocol.
const (
	DefaultSocket = "/run/watchdog-mux.sock"
	DefaultMarker = "/run/watchdog-mux.active"
)

// backlog is how many clients may wait to be accepted; rounds are short.
const backlog = 1024

// Listener is the socket that clients connect to.
type Listener struct {
	fd   int
	path string // to be removed at the end; empty if systemd owns the socket
}

// Listen creates the socket at the path. An existing one is replaced: no other
// multiplexer can be using it, because the device could be opened.
func Listen(path string) (*Listener, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	l := &Listener{fd: fd, path: path}
	mask := unix.Umask(0o177) // only root may connect; accept checks the user as well
	err = unix.Bind(fd, &unix.SockaddrUnix{Name: path})
	unix.Umask(mask)
	if err != nil {
		l.Close()
		return nil, &os.PathError{Op: "bind", Path: path, Err: err}
	}
	if err := unix.Listen(fd, backlog); err != nil {
		l.Close()
		return nil, &os.PathError{Op: "listen", Path: path, Err: err}
	}
	return l, nil
}

// firstActivated is the first file descriptor that systemd passes.
const firstActivated = 3

// Activated returns the socket that systemd passes, or nil if there is none. If there
// is more than one, or it is not a listening Unix stream socket, the units are wrong
// and Activated returns an error.
func Activated(getenv func(string) string, pid int) (*Listener, error) {
	if getenv("LISTEN_PID") != strconv.Itoa(pid) {
		return nil, nil
	}
	if n := getenv("LISTEN_FDS"); n != "1" {
		return nil, fmt.Errorf("systemd passes LISTEN_FDS=%s sockets, and one is needed", n)
	}
	return adopt(firstActivated)
}

func adopt(fd int) (*Listener, error) {
	for _, want := range []struct{ option, value int }{
		{unix.SO_DOMAIN, unix.AF_UNIX},
		{unix.SO_TYPE, unix.SOCK_STREAM},
		{unix.SO_ACCEPTCONN, 1},
	} {
		value, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, want.option)
		if err != nil {
			return nil, fmt.Errorf("descriptor %d of systemd: %w", fd, err)
		}
		if value != want.value {
			return nil, fmt.Errorf("descriptor %d of systemd is not a listening Unix stream socket", fd)
		}
	}
	unix.CloseOnExec(fd)
	if err := unix.SetNonblock(fd, true); err != nil {
		return nil, fmt.Errorf("descriptor %d of systemd: %w", fd, err)
	}
	return &Listener{fd: fd}, nil
}

// Close ends listening and removes the path.
func (l *Listener) Close() {
	_ = unix.Close(l.fd)
	if l.path != "" {
		_ = os.Remove(l.path)
	}
}

// accept accepts the waiting clients.
func (s *Server) accept(now time.Duration) {
	for range maxAccepts {
		if s.Listener == nil {
			return // the core has closed it
		}
		fd, from, err := unix.Accept4(s.Listener.fd, unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK)
		switch {
		case err == nil:
			s.accepting.settle()
			s.take(now, fd, claimOf(from))
		case errors.Is(err, unix.EAGAIN):
			return
		case errors.Is(err, unix.EINTR) || errors.Is(err, unix.ECONNABORTED):
		case errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE):
			s.complain(&s.accepting, now, "cannot accept a client", err)
			if !s.refuseOne(now) {
				return
			}
		default:
			s.complain(&s.accepting, now, "cannot accept a client", err)
			return
		}
	}
}

// take makes a connection a client, or closes it at once: a process must not rely on a
// watchdog that does not work.
func (s *Server) take(now time.Duration, fd int, claim succession.Claim) {
	pid, uid := peer(fd)
	place := slices.Index(s.clients, noDescriptor)
	if place < 0 {
		_ = unix.Close(fd)
		s.dispatch(Event{Kind: Refuse, At: now, PID: pid})
		return
	}
	if err := s.watch(fd, int32(place)); err != nil {
		_ = unix.Close(fd)
		s.complain(&s.accepting, now, fmt.Sprintf("cannot accept client (PID %d)", pid), err)
		return
	}
	s.clients[place], s.programs[place] = int32(fd), expiry.Program(pid)
	s.dispatch(Event{Kind: Connect, At: now, Client: ClientID(place), PID: pid, UID: uid, Claim: claim})
}

func claimOf(from unix.Sockaddr) succession.Claim {
	if address, named := from.(*unix.SockaddrUnix); named {
		return succession.ClaimOf(address.Name)
	}
	return succession.Claim{}
}

// peer returns the process and user of a connection. If they are unknown, the user is
// not root.
func peer(fd int) (pid int32, uid uint32) {
	cred, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, ^uint32(0)
	}
	return cred.Pid, cred.Uid
}

// refuseOne uses the reserved file descriptor to accept one client and close the
// connection, so that it does not wait for a daemon that has no room for it.
func (s *Server) refuseOne(now time.Duration) bool {
	if s.reserve == noDescriptor {
		s.openReserve()
		return false
	}
	_ = unix.Close(s.reserve)
	s.reserve = noDescriptor
	fd, _, err := unix.Accept4(s.Listener.fd, unix.SOCK_CLOEXEC)
	if err == nil {
		pid, _ := peer(fd)
		_ = unix.Close(fd)
		s.dispatch(Event{Kind: Refuse, At: now, PID: pid})
	}
	s.openReserve()
	return err == nil
}

// openReserve reserves a file descriptor. Without one, clients that cannot be accepted
// have to wait.
func (s *Server) openReserve() {
	if fd, err := unix.Open("/dev/null", unix.O_RDONLY|unix.O_CLOEXEC, 0); err == nil {
		s.reserve = fd
	}
}
