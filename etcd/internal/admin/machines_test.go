package admin_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/admin"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/settings"
	"pveha/testbed/kit/await"
)

// machine runs the real commands on loopback. Its systemd runs the member and the attendant as goroutines,
// under the conditions of their units, and only notes the other units.
type machine struct {
	admin.Machine
	t     *testing.T
	ports []string

	mu      sync.Mutex
	running map[string]func()
	calls   []string
	// before may fail a call of systemctl, or end the command there as a power cut would.
	before func(call string) error
}

// Ports are taken from below those that the kernel gives to connections.
var lastPort atomic.Int32

func freePort() string {
	for lastPort.CompareAndSwap(0, 10000+rand.Int32N(20000)); ; {
		port := fmt.Sprint(lastPort.Add(1))
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil && l.Close() == nil {
			return port
		}
	}
}

func newMachine(t *testing.T, name string) *machine {
	t.Helper()
	root, err := os.MkdirTemp("", "node") // short enough for a socket
	require.NoError(t, err)
	m := &machine{t: t, running: map[string]func(){}}
	m.ports = []string{"--address", "127.0.0.1", "--client-port", freePort(), "--peer-port", freePort(), "--join-port", freePort()}
	m.Machine = admin.Machine{Place: settings.Place(root), Host: name, Root: true, Systemctl: m.systemctl, Patience: time.Minute, Getenv: func(string) string { return "" }}
	t.Cleanup(func() {
		m.powerOff()
		require.NoError(t, os.RemoveAll(root))
	})
	return m
}

func (m *machine) powerOff() {
	m.stop("pve-ha-node.service")
	m.stop("pve-ha-member.service")
}

func (m *machine) systemctl(_ context.Context, args ...string) error {
	call := strings.Join(args, " ")
	m.calls = append(m.calls, call)
	if m.before != nil {
		if err := m.before(call); err != nil {
			return err
		}
	}
	now := slices.Contains(args, "--now")
	for _, unit := range args[1:] {
		switch {
		case args[0] == "start", args[0] == "enable" && now:
			m.start(unit)
		case args[0] == "stop", args[0] == "disable" && now:
			m.stop(unit)
		}
	}
	return nil
}

func (m *machine) start(unit string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	verb := map[string]string{"pve-ha-member.service": "member", "pve-ha-node.service": "attend"}[unit]
	if _, err := os.Stat(m.Place.File()); err != nil || verb == "" || m.running[unit] != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var process sync.WaitGroup
	p := m.Machine
	p.Out, p.Err = io.Discard, m.t.Output()
	process.Go(func() {
		for p.Run(ctx, []string{verb}) != 0 && ctx.Err() == nil {
			time.Sleep(500 * time.Millisecond)
		}
	})
	m.running[unit] = func() { cancel(); process.Wait() }
}

func (m *machine) stop(unit string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if stop := m.running[unit]; stop != nil {
		stop()
		delete(m.running, unit)
	}
}

func (m *machine) run(input string, args ...string) (out string, code int) {
	var text strings.Builder
	p := m.Machine
	p.In, p.Out, p.Err = strings.NewReader(input), &text, &text
	if len(args) > 0 && (args[0] == "init" || args[0] == "join" || args[0] == "restore") {
		args = slices.Concat(args[:1], m.ports, args[1:])
	}
	code = p.Run(m.t.Context(), args)
	return text.String(), code
}

func (m *machine) must(args ...string) string {
	m.t.Helper()
	out, code := m.run("", args...)
	require.Zero(m.t, code, "%v: %s", args, out)
	return strings.TrimSpace(out)
}

func (m *machine) refuses(why string, args ...string) {
	m.t.Helper()
	out, code := m.run("", args...)
	require.Contains(m.t, out, why)
	require.NotZero(m.t, code)
}

func (m *machine) settings() *settings.Settings {
	m.t.Helper()
	s, err := m.Place.Load(m.Host)
	require.NoError(m.t, err)
	return s
}

// store opens the store for calls that must succeed. They wait as long as a busy machine needs.
func (m *machine) store() *etcdstore.Store {
	m.t.Helper()
	s := m.settings()
	secure, err := s.TLS()
	require.NoError(m.t, err)
	store := etcdstore.Open(etcdstore.Config{Node: s.Node, Endpoints: s.Endpoints, TLS: secure, Prefix: s.Prefix, Patience: await.Limit})
	m.t.Cleanup(store.Close)
	return store
}

// daemonStore opens the store as a daemon does, whose calls fail after a few seconds.
func (m *machine) daemonStore() *etcdstore.Store {
	m.t.Helper()
	store, err := m.settings().Open()
	require.NoError(m.t, err)
	m.t.Cleanup(store.Close)
	return store
}

// files returns what is left on the disk.
func (m *machine) files() (names []string) {
	for _, dir := range []string{m.Place.Config(), m.Place.Data()} {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			names = append(names, e.Name())
		}
	}
	return names
}
