package nodes

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/node"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/kit/fake"
)

// Answers are the answers of a pmxcfs over IPC. Fields that are not set mean that the
// data does not exist.
type Answers struct {
	Version    string // "": no counter ever changes
	Members    string
	Guests     string
	UsageRows  string
	Properties string
	KV         map[string]string // by node and name
	Files      map[string]string
	Fail       map[string]syscall.Errno // by request

	mu    sync.Mutex
	asked map[string]int
}

// Asked returns how often a request was received.
func (a *Answers) Asked(request string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.asked[request]
}

func (a *Answers) answer(request, text string, ok bool) ([]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.asked == nil {
		a.asked = map[string]int{}
	}
	a.asked[request]++
	if errno := a.Fail[request]; errno != 0 {
		return nil, &ipcc.RequestError{Request: request, Errno: errno}
	}
	if !ok {
		return nil, &ipcc.RequestError{Request: request, Errno: syscall.ENOENT}
	}
	return []byte(text), nil
}

// ipc implements the interface to pmxcfs for [Answers].
type ipc struct{ *Answers }

func (a ipc) Versions(context.Context) ([]byte, error) {
	return a.answer("versions", cmp.Or(a.Version, `{"starttime":1,"clinfo":1,"vmlist":1}`), true)
}

func (a ipc) ClusterInfo(context.Context) ([]byte, error) {
	return a.answer("members", a.Members, true)
}

func (a ipc) GuestList(context.Context) ([]byte, error) {
	return a.answer("guests", a.Guests, true)
}
func (a ipc) Usage(context.Context) ([]byte, error) { return a.answer("usage", a.UsageRows, true) }
func (a ipc) GuestProperties(context.Context, uint32, []string) ([]byte, error) {
	return a.answer("properties", a.Properties, true)
}

func (a ipc) Status(_ context.Context, node, name string) ([]byte, error) {
	text, ok := a.KV[node+"/"+name]
	return a.answer("status", text, ok)
}

func (a ipc) ReadFile(_ context.Context, path string) ([]byte, error) {
	text, ok := a.Files[path]
	return a.answer("file "+path, text, ok)
}

// noMount is a mount that only confirms that a file is absent.
type noMount struct{ pmxcfsio.Mount }

func (noMount) Lstat(name string) (pmxcfsio.Info, error) {
	if name == "local" { // the sign that it is mounted
		return pmxcfsio.Info{Mode: fs.ModeSymlink}, nil
	}
	return pmxcfsio.Info{}, syscall.ENOTCONN
}

func (noMount) Fresh(string) (pmxcfsio.Info, error) { return pmxcfsio.Info{}, syscall.ENOENT }

func (noMount) ReadFile(string) ([]byte, error)  { return nil, syscall.ENOENT }
func (noMount) ReadDir(string) ([]string, error) { return nil, syscall.ENOENT }
func (noMount) Create(string, []byte) error      { return syscall.ENOTCONN }
func (noMount) Rename(string, string) error      { return syscall.ENOTCONN }
func (noMount) Unlink(string) error              { return syscall.ENOTCONN }
func (noMount) Mkdir(string) error               { return syscall.ENOTCONN }
func (noMount) Rmdir(string) error               { return syscall.ENOTCONN }
func (noMount) Utime(string, int64) error        { return syscall.ENOTCONN }

// TickClock advances only during a sleep.
type TickClock struct {
	mu  sync.Mutex
	now time.Duration
}

// Now returns [Epoch] plus the time passed since.
func (c *TickClock) Now() time.Time { return Epoch.Add(c.Boot()) }

// Boot returns the sum of all sleeps plus an hour.
func (c *TickClock) Boot() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Sleep advances the clock and does not wait.
func (c *TickClock) Sleep(_ context.Context, d time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now += d
	return nil
}

// Config returns the configuration of an environment on a cluster file system that
// answers only over IPC, with its clock and its log.
func (a *Answers) Config(t testing.TB) (node.Config, *TickClock, *fake.Journal) {
	t.Helper()
	ticks, lines := &TickClock{now: time.Hour}, &fake.Journal{}
	files, err := pmxcfsio.New(pmxcfsio.Config{Root: "/etc/pve", Mount: noMount{}, IPC: ipc{a}, Clock: ticks, Journal: "/nowhere"})
	require.NoError(t, err)
	return node.Config{
		Node: "node1", Files: node.Pmxcfs{FS: files}, Log: lines.Log, Clock: ticks, StateDir: t.TempDir(), WatchdogSocket: "/nowhere/mux",
	}, ticks, lines
}

// Versions returns what the nodes publish about their packages, starting with node1; ""
// means nothing.
func Versions(list ...string) map[string]string {
	kv := map[string]string{}
	for i, version := range list {
		if version != "" {
			kv[fmt.Sprintf("node%d/kv/version-info", i+1)] = `{"release":"x","version":"` + version + `","repoid":"abc"}`
		}
	}
	return kv
}

// ThreeMembers is a cluster in which node2 is offline.
const ThreeMembers = `{"nodename":"node1","version":3,"cluster":{"name":"lab","version":3,"nodes":3,"quorate":1},"nodelist":{
"node1":{"id":1,"online":1,"ip":"10.0.0.1"},"node2":{"id":2,"online":0},"node3":{"id":3,"online":1}}}`

// GuestList returns a guest list from entries "ID TYPE NODE".
func GuestList(entries ...string) string {
	var parts []string
	for _, e := range entries {
		f := strings.Fields(e)
		parts = append(parts, `"`+f[0]+`":{"node":"`+f[2]+`","type":"`+f[1]+`","version":1}`)
	}
	return `{"version":7,"ids":{` + strings.Join(parts, ",") + `}}`
}
