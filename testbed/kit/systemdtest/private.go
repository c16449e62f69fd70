package systemdtest

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/godbus/dbus/v5"
	"github.com/stretchr/testify/require"
)

// Systemd is a stand-in for systemd at its private socket, with units and jobs. It follows
// org.freedesktop.systemd1(5), systemd.unit(5) and systemd.kill(5) of release 252.
type Systemd struct {
	Socket  string
	UnitDir string // its /run/systemd/system

	mu       sync.Mutex
	clients  map[net.Conn]bool
	serial   uint32
	hung     bool
	calls    map[string]int
	units    map[string]*loaded
	ordered  string // the drop-ins of the LRM at the last reload
	lastJob  uint32
	shutdown bool
}

// StartPrivate starts one that ends with the test. Only the LRM runs.
func StartPrivate(t testing.TB) *Systemd {
	t.Helper()
	dir, err := os.MkdirTemp("", "systemd") // t.TempDir is too long for a socket
	require.NoError(t, err)
	s := &Systemd{
		Socket: filepath.Join(dir, "private"), UnitDir: t.TempDir(), clients: map[net.Conn]bool{}, calls: map[string]int{},
		units: map[string]*loaded{lrm: {name: lrm, active: "active", Spec: Spec{Ignores: true}}},
	}
	listener, err := net.Listen("unix", s.Socket)
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = listener.Close()
		s.Reexec()
		require.NoError(t, os.RemoveAll(dir))
	})
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(client)
		}
	}()
	return s
}

// Reexec ends all connections, as daemon-reexec does. Units and jobs stay.
func (s *Systemd) Reexec() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for client := range s.clients {
		_ = client.Close()
	}
	clear(s.clients)
}

// Freeze makes it answer no call, or answer new ones again.
func (s *Systemd) Freeze(frozen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hung = frozen
}

// Calls returns how often a method was called.
func (s *Systemd) Calls(method string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[method]
}

func (s *Systemd) serve(client net.Conn) {
	defer client.Close()
	in := bufio.NewReader(client)
	answers := map[string]string{"AUTH": "REJECTED EXTERNAL ANONYMOUS", "AUTH EXTERNAL": "DATA", "DATA": "OK 0123456789abcdef0123456789abcdef"}
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		line = strings.Trim(line, "\x00\r\n ")
		if line == "BEGIN" {
			break
		}
		_, _ = client.Write([]byte(answers[line] + "\r\n")) // the next read fails too
	}
	s.mu.Lock()
	s.clients[client] = true
	s.mu.Unlock()
	// The private socket is known to hang at the first call. Here that one always waits for a second.
	var calls []*dbus.Message
	for first := true; ; first = false {
		call, err := dbus.DecodeMessage(in)
		if err != nil {
			return
		}
		calls = append(calls, call)
		if !first {
			for _, call := range calls {
				s.answer(client, call)
			}
			calls = nil
		}
	}
}

func (s *Systemd) answer(client net.Conn, call *dbus.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	method, _ := call.Headers[dbus.FieldMember].Value().(string)
	object, _ := call.Headers[dbus.FieldPath].Value().(dbus.ObjectPath)
	s.calls[method]++
	if s.hung {
		return
	}
	body, failure := s.method(method, object, call.Body)
	reply := &dbus.Message{Type: dbus.TypeMethodReply, Body: body, Headers: map[dbus.HeaderField]dbus.Variant{dbus.FieldReplySerial: dbus.MakeVariant(call.Serial())}}
	if failure != "" {
		reply.Type, reply.Body = dbus.TypeError, []any{failure}
		reply.Headers[dbus.FieldErrorName] = dbus.MakeVariant("org.freedesktop.systemd1." + failure)
	}
	s.send(client, reply)
}

func (s *Systemd) signal(object dbus.ObjectPath, iface, member string, body ...any) {
	for client := range s.clients {
		s.send(client, &dbus.Message{Type: dbus.TypeSignal, Body: body, Headers: map[dbus.HeaderField]dbus.Variant{
			dbus.FieldPath: dbus.MakeVariant(object), dbus.FieldInterface: dbus.MakeVariant(iface), dbus.FieldMember: dbus.MakeVariant(member),
		}})
	}
}

func (s *Systemd) send(client net.Conn, m *dbus.Message) {
	if len(m.Body) > 0 {
		m.Headers[dbus.FieldSignature] = dbus.MakeVariant(dbus.SignatureOf(m.Body...))
	}
	var out bytes.Buffer
	if err := m.EncodeTo(&out, binary.LittleEndian); err != nil {
		panic(err)
	}
	s.serial++
	binary.LittleEndian.PutUint32(out.Bytes()[8:], s.serial) // godbus cannot set it
	if _, err := client.Write(out.Bytes()); err != nil {
		delete(s.clients, client)
	}
}
