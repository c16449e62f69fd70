package probe_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// standIn is QEMU with an agent, as seen with QEMU 7.2 and qemu-ga 7.2 (see also qemu_test.go):
//   - each socket serves one client, and two more can wait;
//   - the agent's socket is served whether or not there is an agent, and its port stays open after a panic;
//   - the commands of a client that has left are executed later, and the next client gets the answers;
//   - half a command spoils the next, unless 0xFF comes between them, which is answered with an error;
//   - events come between the answers of the monitor.
type standIn struct {
	mu sync.Mutex
	inside
	client    net.Conn // of the agent
	input     []byte   // that the agent has not read
	output    []byte   // that no client has got
	questions []string // each read from a client of the agent
	connects  int      // to the agent
	commands  []string // to the monitor
	onAsk     func(*inside)
}

// inside is the state of a VM.
type inside struct {
	state    string
	closed   bool   // no agent has the port open
	stuck    bool   // the agent does not read
	freeze   string // its answer to guest-fsfreeze-status
	requests int
}

func newStandIn() *standIn {
	return &standIn{inside: inside{state: "running", freeze: `{"return": "thawed"}`, requests: 7}}
}

// addVM starts a VM, whose process only sleeps.
func (h *host) addVM(sid ha.SID, port string) (vm *standIn, process *exec.Cmd) {
	vm = newStandIn()
	for kind, serve := range map[string]func(net.Conn){"qmp": vm.serveMonitor, "qga": vm.serveAgent} {
		l, err := listen(h.socket(sid, kind), serve)
		require.NoError(h.t, err)
		h.t.Cleanup(func() { _ = l.Close() })
	}
	return vm, h.addProcess(sid, port)
}

func (h *host) addProcess(sid ha.SID, port string) *exec.Cmd {
	process := exec.Command("sleep", "600")
	require.NoError(h.t, process.Start())
	h.t.Cleanup(func() {
		_ = process.Process.Kill()
		_ = process.Wait()
	})
	h.register(sid, process.Process.Pid, port)
	return process
}

func listen(socket string, serve func(net.Conn)) (*net.UnixListener, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		return nil, err
	}
	raw, _ := l.SyscallConn()
	_ = raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 1) })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			_ = conn.Close()
		}
	}()
	return l, err
}

// change changes the VM, and lets its agent go on.
func (s *standIn) change(edit func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit()
	s.work()
}

func look[T any](s *standIn, read func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return read()
}

func (s *standIn) asked() int      { return look(s, func() int { return len(s.questions) }) }
func (s *standIn) connected() bool { return look(s, func() bool { return s.client != nil }) }

func (s *standIn) serveAgent(conn net.Conn) {
	s.change(func() { s.client, s.connects = conn, s.connects+1 })
	defer s.change(func() { s.client = nil })
	for chunk := make([]byte, 4096); ; {
		n, err := conn.Read(chunk)
		if err != nil {
			return
		}
		s.change(func() {
			s.input, s.questions = append(s.input, chunk[:n]...), append(s.questions, string(chunk[:n]))
			if s.onAsk != nil {
				s.onAsk(&s.inside)
			}
		})
	}
}

// work lets the agent read and answer.
func (s *standIn) work() {
	const parseError = `{"error": {"class": "GenericError", "desc": "JSON parse error, stray '\uFFFD'"}}` + "\n"
	for !s.stuck && !s.closed {
		end := bytes.IndexByte(s.input, '\n')
		if reset := bytes.IndexByte(s.input, 0xFF); reset >= 0 && (end < 0 || reset < end) {
			end = reset
		}
		if end < 0 {
			break
		}
		var c struct {
			Execute   string
			Arguments struct{ ID int }
		}
		switch err := json.Unmarshal(s.input[:end+1], &c); {
		case err != nil:
			s.output = append(s.output, parseError...)
		case c.Execute == "guest-sync-delimited":
			s.output = fmt.Appendf(s.output, "\xff{\"return\": %d}\n", c.Arguments.ID)
		case c.Execute == "guest-fsfreeze-status":
			s.output = append(s.output, s.freeze+"\n"...)
		default:
			s.output = append(s.output, `{"return": {}}`+"\n"...)
		}
		s.input = s.input[end+1:]
	}
	if s.client != nil && len(s.output) > 0 && !s.stuck {
		if _, err := s.client.Write(s.output); err == nil {
			s.output = nil
		}
	}
}

func (s *standIn) serveMonitor(conn net.Conn) {
	fmt.Fprint(conn, `{"QMP": {"version": {"qemu": {"micro": 22, "minor": 2, "major": 7}, "package": ""}, "capabilities": ["oob"]}}`+"\r\n")
	for in := json.NewDecoder(conn); ; {
		var c struct{ Execute, ID string }
		if in.Decode(&c) != nil {
			return
		}
		fmt.Fprintf(conn, `{"return": %s, "id": %q}`+"\r\n", look(s, func() string { return s.answer(c.Execute) }), c.ID)
		if c.Execute == "qmp_capabilities" {
			fmt.Fprint(conn, `{"timestamp": {"seconds": 1, "microseconds": 2}, "event": "RTC_CHANGE", "data": {"offset": 0}}`+"\r\n")
		}
	}
}

func (s *standIn) answer(command string) string {
	s.commands = append(s.commands, command)
	switch command {
	case "query-status":
		return fmt.Sprintf(`{"status": %q, "singlestep": false, "running": %t}`, s.state, s.state == "running")
	case "query-chardev":
		name := "unix:/var/run/qemu-server/100.qga,server=on"
		if s.client == nil {
			name = "disconnected:" + name
		}
		return fmt.Sprintf(`[{"frontend-open": true, "filename": "unix:/var/run/qemu-server/100.qmp,server=on", "label": "qmp"}, `+
			`{"frontend-open": %t, "filename": %q, "label": "qga0"}, `+
			`{"frontend-open": true, "filename": "unix:/var/run/qmeventd.sock", "label": "qmp-event"}]`, !s.closed, name)
	case "query-blockstats": // the node below a disk has counts too, which are not those of the guest
		stats := func(writes int) string {
			return fmt.Sprintf(`"stats": {%s"timed_stats": [], "rd_operations": 0, "wr_operations": %d}`, strings.Repeat(`"some_other_count": 123456, `, 24), writes)
		}
		disk := func(writes int) string {
			return fmt.Sprintf(`{"device": "drive-scsi0", "parent": {%s}, %s}`, stats(1000), stats(writes))
		}
		return "[" + disk(0) + ", " + disk(s.requests) + "]"
	}
	return "{}"
}
