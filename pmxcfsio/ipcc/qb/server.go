package qb

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/supervise"
)

// Request is a message of a client.
type Request struct {
	Peer    Peer
	ID      int32
	Payload []byte // without the header; the handler may keep it
}

// Handler answers requests: one at a time for each connection, and those of several
// connections at once. The context ends when the client has gone or the server closes. An
// error closes the connection without an answer.
type Handler interface {
	ServeRequest(ctx context.Context, request Request) (Response, error)
}

// ServerConfig configures a server.
type ServerConfig struct {
	// Name is the name of the socket in the abstract namespace.
	Name string
	// ShmDir is the directory for the files of the rings; empty: DefaultShmDir.
	ShmDir string
	// MaxMessage is the largest size of messages in bytes that a client may ask for; 0: 64
	// MiB.
	MaxMessage int
	// Accept returns 0 to serve a client. Otherwise its result is the error of the
	// handshake: a negative errno, or a positive number, which libqb's clients also treat
	// as a refusal. Nil: serve all clients.
	Accept func(Peer) int32
	// Handler answers; it must not be nil.
	Handler Handler
}

// Server serves clients. It owns its name until Run has returned or Close was called.
type Server struct {
	config   ServerConfig
	listener *net.UnixListener
	closing  sync.Once
	closeErr error

	mu      sync.Mutex
	started bool
	closed  bool
	stopped chan struct{} // Run has cleaned up
}

// greetingTime is how long a client may take to send its greeting.
const greetingTime = 10 * time.Second

// acceptPause is the pause after accept has failed, for example without free descriptors.
const acceptPause = 10 * time.Millisecond

// Listen makes a server. Clients can connect now, and are answered once Run is called. The
// error is EADDRINUSE if the name is in use.
func Listen(config ServerConfig) (*Server, error) {
	if config.ShmDir == "" {
		config.ShmDir = DefaultShmDir
	}
	if config.MaxMessage == 0 {
		config.MaxMessage = maxMessageLimit
	}
	if config.Handler == nil {
		return nil, fmt.Errorf("listen as %s: no handler: %w", config.Name, unix.EINVAL)
	}
	address, err := socketName(config.Name)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	listen := net.ListenConfig{Control: func(_, _ string, socket syscall.RawConn) error {
		// Connections inherit this, so it applies from their first byte.
		return wantCredentials(socket)
	}}
	listener, err := listen.Listen(context.Background(), "unix", address)
	if err != nil {
		return nil, fmt.Errorf("listen as %s: %w", config.Name, err)
	}
	return &Server{
		config:   config,
		listener: listener.(*net.UnixListener), //nolint:errcheck // what "unix" listens with
		stopped:  make(chan struct{}),
	}, nil
}

// Run serves until the context ends or Close is called. It then closes all connections,
// removes their files, and returns nil. It can be called once.
func (s *Server) Run(ctx context.Context) error {
	s.mu.Lock()
	if s.closed || s.started {
		defer s.mu.Unlock()
		if s.closed {
			return nil
		}
		return fmt.Errorf("serve %s: it runs already", s.config.Name)
	}
	s.started = true
	s.mu.Unlock()
	defer close(s.stopped)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer s.withdraw() // waits if another call is doing it
	defer supervise.OnDone(ctx, supervise.Store, s.withdraw)()
	var connections supervise.Group
	defer connections.Wait()
	defer cancel()
	for {
		socket, err := s.listener.AcceptUnix()
		switch {
		case err == nil:
			connections.Go(supervise.Store, func() { s.serve(ctx, socket) })
		case errors.Is(err, net.ErrClosed):
			return nil
		default:
			select {
			case <-time.After(acceptPause):
			case <-ctx.Done():
			}
		}
	}
}

// withdraw releases the name.
func (s *Server) withdraw() {
	s.closing.Do(func() {
		s.closeErr = s.listener.Close()
	})
}

// Close releases the name, closes all connections and waits until Run has cleaned up.
func (s *Server) Close() error {
	s.withdraw()
	s.mu.Lock()
	s.closed = true
	wait := s.started
	s.mu.Unlock()
	if wait {
		<-s.stopped
	}
	return s.closeErr
}
