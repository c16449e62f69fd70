package agent

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"pveha/internal/process"
)

const (
	// forkTimeout is how long the fork server may take to prepare a process for an action. On
	// an idle node it takes a few milliseconds.
	forkTimeout = 2 * time.Second
	// loadTimeout is how long it may take to load the API before that. On an idle processor it
	// takes one or two seconds. If it fails, it closes the connection.
	loadTimeout = time.Minute
)

// errVanished means that a process was killed.
var errVanished = errors.New("died")

// exitStatus is an exit code other than 0. It behaves like that of os/exec.
type exitStatus int

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// ExitCode returns the code.
func (e exitStatus) ExitCode() int { return int(e) }

// forked is the action program as a process of the fork server. action/README.md describes
// the protocol.
type forked struct {
	conn  *net.UnixConn
	words *bufio.Reader // from the connection
	pid   int
	child *process.Handle
}

// fork starts an action through the fork server. After an error the action was not and will
// not be executed: the process waits for the word "go", which is sent last.
func (a *Agent) fork(args []string, out, stderr *os.File) (*forked, error) {
	// This does not block: it fails if the queue of connections is full.
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: a.cfg.ForkServer, Net: "unix"})
	if err != nil {
		return nil, err
	}
	f := &forked{conn: conn, words: bufio.NewReader(&drain{stream: conn})}
	if err := f.prepare(args, out, stderr, a.loading, a.patience); err != nil {
		f.close()
		return nil, err
	}
	// From here on the process may act. It ignores an incomplete line.
	if _, err := conn.Write([]byte("go\n")); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

// prepare sends the process everything that it needs.
func (f *forked) prepare(args []string, out, stderr *os.File, loading, patience time.Duration) error {
	if err := f.conn.SetDeadline(time.Now().Add(loading)); err != nil {
		return err
	}
	pid, err := f.number("pid")
	if err != nil {
		return err
	}
	if err := f.conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	if pid <= 1 { // kill would signal our own group, or all processes
		return fmt.Errorf("the fork server has no process %d", pid)
	}
	f.pid = pid
	// The process answers below, so it is still alive now, and this handle is for it.
	if f.child, err = process.Open(pid); err != nil {
		return err
	}
	if _, err := f.conn.Write(request(args, out, stderr)); err != nil {
		return err
	}
	line, err := f.words.ReadString('\n')
	if err != nil {
		return err
	}
	if line != "ready\n" {
		return fmt.Errorf("unexpected line '%s' of the fork server", strings.TrimSpace(line))
	}
	return nil
}

// request encodes the arguments, the environment and the descriptors for the process.
func request(args []string, out, stderr *os.File) []byte {
	var b bytes.Buffer
	add := func(key, value string) { b.WriteString(key + "=" + value + "\x00") }
	add("out", strconv.Itoa(int(out.Fd())))
	add("err", strconv.Itoa(int(stderr.Fd())))
	for _, variable := range environment() {
		add("env", variable)
	}
	for _, arg := range args {
		add("arg", arg)
	}
	b.WriteByte(0)
	return b.Bytes()
}

// number reads a line of a word and a number.
func (f *forked) number(word string) (int, error) {
	line, err := f.words.ReadString('\n')
	if err != nil {
		return 0, err
	}
	text, found := strings.CutPrefix(strings.TrimSuffix(line, "\n"), word+" ")
	n, err := strconv.Atoi(text)
	if !found || err != nil {
		return 0, fmt.Errorf("unexpected line '%s' of the fork server", strings.TrimSpace(line))
	}
	return n, nil
}

func (f *forked) wait() error {
	defer f.close()
	if err := f.child.Wait(); err != nil {
		return fmt.Errorf("waiting for process %d: %w", f.pid, err)
	}
	// All of its output is there now, but tasks may keep the other end open.
	if err := f.conn.SetReadDeadline(time.Now()); err != nil {
		return err
	}
	code, err := f.number("exit")
	switch {
	case err != nil:
		return errVanished
	case code != 0:
		return exitStatus(code)
	}
	return nil
}

func (f *forked) group() int { return f.pid }

// close closes the connection and the handle of the process. No output is pending.
func (f *forked) close() {
	_ = f.conn.Close()
	if f.child != nil {
		_ = f.child.Close()
	}
}
