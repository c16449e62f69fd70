package agent

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

const (
	// serverCheckInterval is the time between checks of the socket. Each makes the server fork a
	// process.
	serverCheckInterval = 10 * time.Second
	// maxPause is the longest back-off after a server has failed. The first one is short, because the cause may be
	// a package upgrade that ends soon.
	maxPause = 10 * time.Minute
	// lastWait is how long an exiting daemon waits for the server to exit.
	lastWait = 5 * time.Second
	// maxStderr is how much of the standard error of a failed server is logged, in
	// bytes.
	maxStderr = 1024
	// largePages makes the C library use large pages, so that loading the API takes only
	// three quarters of the time. Actions get the environment of their caller.
	largePages = "GLIBC_TUNABLES=glibc.malloc.hugetlb=1"
)

// ForkServerConfig configures a fork server.
type ForkServerConfig struct {
	Action []string // as in [Config]
	Socket string   // in a directory that only root can access
	Log    func(ha.Entry)
	// Now returns the time; nil is [time.Now].
	Now func() time.Time
}

// ForkServer manages an instance of the action program that loads the API once and then forks for each action.
// Loading the API costs several times as much as an action. The server exits after ten idle minutes, and starts its
// own successor when Perl modules have changed.
type ForkServer struct {
	cfg      ForkServerConfig
	patience time.Duration // timeout for a server that may still load the API
	lastWait time.Duration

	mu      sync.Mutex
	notTill time.Time     // do not check or start the server before
	busy    bool          // a server that this process started is running, or another one is being checked
	pause   time.Duration // after the last failure; 0 if there was none
	closed  bool
}

// NewForkServer returns a fork server that is not started.
func NewForkServer(cfg ForkServerConfig) *ForkServer {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Log == nil {
		cfg.Log = func(ha.Entry) {}
	}
	return &ForkServer{cfg: cfg, patience: loadTimeout, lastWait: lastWait}
}

// Announce is called when an action is about to begin, and starts a server if none is listening. The action then
// waits for the server to load the API, which takes no longer than loading it itself.
func (s *ForkServer) Announce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now()
	if s.busy || s.closed || now.Before(s.notTill) {
		return
	}
	s.busy, s.notTill = true, now.Add(serverCheckInterval)
	if conn, err := net.DialTimeout("unix", s.cfg.Socket, s.patience); err == nil {
		supervise.Go(supervise.Workers, func() { s.inspect(conn) })
		return
	}
	s.start()
}

// Retire makes the server exit, whoever has started it, so that the next action loads the API again. Running
// actions continue. Retire does not block.
func (s *ForkServer) Retire() {
	if conn := s.retire(); conn != nil {
		_ = conn.Close() // nothing was written to it
	}
}

// Close retires the server for good, and waits a few seconds at most for its end.
func (s *ForkServer) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	if conn := s.retire(); conn != nil {
		defer conn.Close()
		if conn.SetDeadline(time.Now().Add(s.lastWait)) == nil {
			_, _ = conn.Read(make([]byte, 1)) // it fails when the server has ended
		}
	}
}

// retire removes the server's socket and returns a connection to the server, or nil. A server of any release exits
// when it finds its socket gone, and the connection triggers that check. Clients that are still waiting fall back
// on executing the program.
func (s *ForkServer) retire() net.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.notTill, s.pause = time.Time{}, 0
	taken := s.cfg.Socket + ".old"
	if os.Rename(s.cfg.Socket, taken) != nil {
		return nil // there is no server
	}
	defer func() { _ = os.Remove(taken) }() // the next one replaces it otherwise
	conn, err := net.DialTimeout("unix", taken, s.patience)
	if err != nil {
		return nil // it has exited, or will at its next periodic check
	}
	return conn
}

// inspect checks a server that this process has not started, and replaces it if it does not
// work.
func (s *ForkServer) inspect(conn net.Conn) {
	works := s.answers(conn)
	s.mu.Lock()
	defer s.mu.Unlock()
	if works || s.closed {
		s.busy = false
	} else {
		s.start()
	}
}

// start starts a server, and waits for its end in the background. The caller holds s.mu.
func (s *ForkServer) start() {
	life, err := s.launch()
	if err != nil {
		s.recordExit(err)
		return
	}
	supervise.Go(supervise.Workers, func() {
		err := life()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.recordExit(err)
	})
}

// recordExit records that the server has ended. The caller holds s.mu.
func (s *ForkServer) recordExit(err error) {
	s.busy = false
	if err == nil {
		s.pause = 0
		return
	}
	s.pause = min(max(2*s.pause, serverCheckInterval), maxPause)
	s.notTill = s.cfg.Now().Add(s.pause)
	s.cfg.Log(ha.Entry{Level: ha.LevelInfo, Text: fmt.Sprintf("actions take longer, %v", err)})
}

// answers reports whether a server works, and closes the connection.
func (s *ForkServer) answers(conn net.Conn) bool {
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(s.patience)); err != nil {
		return false
	}
	n, _ := conn.Read(make([]byte, 1))
	return n > 0
}

// listen makes the socket of the server, and replaces an old one.
func (s *ForkServer) listen() (*os.File, error) {
	pending := fmt.Sprintf("%s.%d", s.cfg.Socket, os.Getpid())
	if err := os.Remove(pending); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: pending, Net: "unix"})
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	listener.SetUnlinkOnClose(false)
	if err := errors.Join(os.Chmod(pending, 0o600), os.Rename(pending, s.cfg.Socket)); err != nil {
		return nil, err
	}
	return listener.File()
}

// launch starts a server, and returns a function that waits for its end.
func (s *ForkServer) launch() (life func() error, err error) {
	what := filepath.Base(s.cfg.Action[0]) + " serve"
	listener, err := s.listen()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	// From here on only the server has it open.
	defer listener.Close()
	args := slices.Concat(s.cfg.Action[1:], []string{"serve", s.cfg.Socket})
	var said stderrHead
	cmd := exec.Command(s.cfg.Action[0], args...)
	cmd.Env, cmd.Dir, cmd.Stdin, cmd.Stderr = append(environment(), largePages), "/", listener, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.WaitDelay = time.Second // in case a child keeps its standard error open
	if err := process.StartSoon(cmd); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return func() error {
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("%s: %s (%w)", what, cmp.Or(said.text(), "no reason given"), err)
		}
		return nil
	}, nil
}

// stderrHead is the beginning of a program's standard error.
type stderrHead struct{ kept bytes.Buffer }

// Write keeps up to maxStderr bytes, and ignores the rest.
func (c *stderrHead) Write(p []byte) (int, error) {
	c.kept.Write(p[:min(len(p), maxStderr-c.kept.Len())])
	return len(p), nil
}

func (c *stderrHead) text() string { return strings.TrimSpace(c.kept.String()) }
