package bed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Commands inside a node are run by a service in the node, which listens on a socket. A
// process that enters the node from outside would have no parent there. It would stay a
// zombie, and prevent the shutdown of the node.

const (
	insideSocket = "inside"
	remotePort   = "2222" // for the other nodes; 22 is for the real sshd
	insideUnit   = `[Unit]
Description=Remote hands
DefaultDependencies=no
[Service]
ExecStart=/usr/sbin/` + standInHands + `
Restart=always
[Install]
WantedBy=multi-user.target
`
	// The journal is sent to the board, where it is kept when the node is off.
	journalUnit = `[Unit]
Description=Copy of the journal
DefaultDependencies=no
After=systemd-journald.service
[Service]
ExecStartPre=/bin/sh -c 'until ls /run/log/journal/*/*.journal; do sleep 0.05; done >/dev/null 2>&1'
ExecStart=/usr/bin/journalctl --no-pager -f -n all -o short-iso-precise
StandardOutput=append:` + boardInside + `/log
Restart=always
`
)

// runTimeout limits a command inside a node, unless the caller sets a different limit.
const runTimeout = 2 * time.Minute

// request is a command to run.
type request struct{ Args []string }

// answer is the result of a command.
type answer struct {
	Output string // both outputs
	Error  string // "" if it succeeded
}

// runHands is the service inside the node.
func runHands() int {
	path := filepath.Join(boardInside, insideSocket)
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return complain("%v", err)
	}
	listener, err := (&net.ListenConfig{}).Listen(context.Background(), "unix", path)
	if err != nil {
		return complain("%v", err)
	}
	others, err := (&net.ListenConfig{}).Listen(context.Background(), "tcp", ":"+remotePort)
	if err != nil {
		return complain("%v", err)
	}
	go serveRequests(others)
	return serveRequests(listener)
}

func serveRequests(listener net.Listener) int {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return complain("%v", err)
		}
		go serveRequest(conn)
	}
}

// serveRequest runs one command, and kills it when the caller disconnects.
func serveRequest(conn net.Conn) {
	defer conn.Close()
	var r request
	if err := json.NewDecoder(conn).Decode(&r); err != nil || len(r.Args) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, conn) // the caller sends nothing more: wait for the end
		cancel()
	}()
	command := exec.CommandContext(ctx, r.Args[0], r.Args[1:]...)
	command.WaitDelay = time.Second
	out, err := command.CombinedOutput()
	a := answer{Output: string(out)}
	if err != nil {
		a.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(a) // the caller may be gone
}

// Run runs a command inside the node and returns its output, including the standard
// error.
func (n *Node) Run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	defer cancel()
	return n.RunContext(ctx, args...)
}

// RunContext is Run with a limit set by the caller.
func (n *Node) RunContext(ctx context.Context, args ...string) (string, error) {
	if !n.On() {
		return "", fmt.Errorf("%s: the power is off", n.Name)
	}
	a, err := n.ask(ctx, args)
	if err == nil && a.Error != "" {
		err = errors.New(a.Error)
	}
	if err != nil {
		err = fmt.Errorf("%s: %s: %w: %s", n.Name, strings.Join(args, " "), err, strings.TrimSpace(a.Output))
	}
	return a.Output, err
}

// dialHands connects to the service inside the node.
func (n *Node) dialHands(ctx context.Context) (net.Conn, error) {
	if n.vm != nil {
		return n.Dial(ctx, "tcp", net.JoinHostPort(vmInsideAddress, remotePort))
	}
	return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(n.board.dir, insideSocket))
}

func (n *Node) ask(ctx context.Context, args []string) (a answer, err error) {
	conn, err := n.dialHands(ctx)
	if err != nil {
		return a, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close()
	if err := json.NewEncoder(conn).Encode(request{args}); err != nil {
		return a, err
	}
	err = json.NewDecoder(conn).Decode(&a)
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return a, err
}
