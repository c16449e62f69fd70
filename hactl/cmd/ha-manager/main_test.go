package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pveha/hactl"
	"pveha/hactl/internal/cli"
	"pveha/internal/store"
	"pveha/node"
	"pveha/pmxcfsio"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// machine is the compiled command, with a directory that looks like the mount of a
// cluster.
type machine struct{ program, root, perl, history string }

// guests is the number of guests in a cluster; all are managed by HA.
const guests = 1000

// buildDir holds the compiled command and, below "node", the paths that are compiled into it.
var buildDir string

func TestMain(m *testing.M) {
	var err error
	if buildDir, err = os.MkdirTemp("", "ha-manager"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(buildDir)
	m.Run()
}

// build returns a fresh machine. The command is compiled only once, so all machines have the same
// paths, and the tests that use one cannot run in parallel.
func build(t testing.TB) machine {
	t.Helper()
	dir, compiled := filepath.Join(buildDir, "node"), filepath.Join(buildDir, "ha-manager")
	m := machine{program: filepath.Join(dir, "ha-manager"), root: filepath.Join(dir, "pve"), perl: filepath.Join(dir, "perl")}
	m.history = filepath.Join(dir, "history")
	if _, err := os.Stat(compiled); err != nil {
		cmd := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w -X main.root="+m.root+" -X main.perlProgram="+m.perl+" -X main.historyDir="+m.history, "-o", compiled, ".")
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
	}
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, os.Link(compiled, m.program))
	m.fill(t, guests)
	return m
}

func (m machine) write(t testing.TB, name string, content any) {
	t.Helper()
	data, ok := content.(string)
	if !ok {
		encoded, err := json.Marshal(content)
		require.NoError(t, err)
		data = string(encoded)
	}
	path := filepath.Join(m.root, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(data), 0o640))
}

func (m machine) fill(t testing.TB, guests int) {
	type object = map[string]any
	now := time.Now().Unix()
	ids, services, members := object{}, object{}, object{}
	var resources strings.Builder
	for i := range guests {
		id, node := 100+i, fmt.Sprintf("node%d", i%3+1)
		ids[fmt.Sprint(id)] = object{"node": node, "type": "qemu", "version": 1}
		services[fmt.Sprintf("vm:%d", id)] = object{"node": node, "state": "started", "running": 1, "uid": fmt.Sprintf("%022d", i)}
		fmt.Fprintf(&resources, "vm: %d\n\tcomment guest %d\n\tmax_restart 2\n\tstate started\n\n", id, i)
	}
	states := object{}
	for i := range 3 {
		node := fmt.Sprintf("node%d", i+1)
		members[node] = object{"id": i + 1, "online": 1}
		states[node] = "online"
		results := object{}
		for n := range guests / 3 {
			results[fmt.Sprintf("%022d", n)] = object{"sid": fmt.Sprintf("vm:%d", 100+n), "state": "started", "exit_code": 0}
		}
		m.write(t, "nodes/"+node+"/lrm_status", object{"mode": "active", "state": "active", "timestamp": now, "results": results})
	}
	require.NoError(t, os.Symlink("nodes/node1", filepath.Join(m.root, "local")))
	m.write(t, ".vmlist", object{"version": 1, "ids": ids})
	m.write(t, ".members", object{"nodename": "node1", "version": 1, "nodelist": members, "cluster": object{"name": "lab", "version": 1, "nodes": 3, "quorate": 1}})
	m.write(t, ".version", object{"starttime": 1, "clinfo": 1, "vmlist": 1})
	m.write(t, "ha/resources.cfg", resources.String())
	m.write(t, "ha/manager_status", object{"master_node": "node1", "timestamp": now, "node_status": states, "service_status": services})
}

// questions counts the requests of a command to the cluster file system.
type questions struct {
	cli.Cluster
	asked int
}

func (q *questions) Read(ctx context.Context, name string) ([]byte, error) {
	q.asked++
	return q.Cluster.Read(ctx, name)
}

func (q *questions) Quorate(ctx context.Context) (bool, error) {
	q.asked++
	return q.Cluster.Quorate(ctx)
}

func (q *questions) Members(ctx context.Context) (store.Members, error) {
	q.asked++
	return q.Cluster.Members(ctx)
}

func (q *questions) Guests(ctx context.Context) (store.Guests, error) {
	q.asked++
	return q.Cluster.Guests(ctx)
}

// statusCost returns how much the status of a cluster costs on any machine: the number
// of requests to the cluster file system, and of memory allocations.
func statusCost(t *testing.T, guests int) (asked int, allocations float64) {
	t.Helper()
	m := machine{root: t.TempDir()}
	m.fill(t, guests)
	fs, err := pmxcfsio.New(pmxcfsio.Config{Root: m.root})
	require.NoError(t, err)
	env := hactl.NewEnv(hactl.NodeConfig{FS: node.Pmxcfs{FS: fs}, Node: "node1", Root: true})
	q := &questions{Cluster: env.Cluster}
	env.Cluster = q
	allocations = testing.AllocsPerRun(5, func() {
		q.asked = 0
		var out, errs strings.Builder
		require.Zero(t, hactl.Run(t.Context(), env, hactl.Stdio{Out: &out, Err: &errs}, []string{"status"}), errs.String())
		require.Equal(t, guests+6, strings.Count(out.String(), "\n"))
	})
	return q.asked, allocations
}

// The time depends on the machine; BenchmarkStatus measures it.
func TestStatusCostsNoMorePerGuestInALargeCluster(t *testing.T) {
	askedOfFew, allocationsOfFew := statusCost(t, 100)
	asked, allocations := statusCost(t, 1000)
	t.Logf("100 guests: %d questions and %.0f allocations; 1000: %d and %.0f", askedOfFew, allocationsOfFew, asked, allocations)
	require.Equal(t, askedOfFew, asked)
	require.LessOrEqual(t, allocations, 10*allocationsOfFew)
}

// The whole process, from start to end, for a cluster of a thousand guests.
func BenchmarkStatus(b *testing.B) {
	m := build(b)
	var worked time.Duration
	for b.Loop() {
		cmd := exec.Command(m.program, "status")
		out, err := cmd.CombinedOutput()
		require.NoError(b, err, string(out))
		require.Equal(b, guests+6, strings.Count(string(out), "\n"))
		worked += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	b.ReportMetric(float64(worked.Microseconds())/1000/float64(b.N), "cpu-ms/op")
}

// pty opens a pseudo terminal of 30 lines with 100 columns.
func pty(t *testing.T) (admin, shell *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	require.NoError(t, err)
	admin = os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { _ = admin.Close() })
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	shell, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = shell.Close() })
	require.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 30, Col: 100}))
	return admin, shell
}

// expect reads from the terminal until it shows a text.
func expect(t *testing.T, admin *os.File, want string) {
	t.Helper()
	var seen strings.Builder
	buffer := make([]byte, 4096)
	for !strings.Contains(seen.String(), want) {
		n, err := admin.Read(buffer)
		require.NoError(t, err, "waiting for %q, seen %q", want, seen.String())
		seen.Write(buffer[:n])
	}
}

func TestWatchOnATerminal(t *testing.T) {
	m := build(t)
	for name, key := range map[string]string{"q": "q", "^C": "\x03"} {
		t.Run(name, func(t *testing.T) {
			admin, shell := pty(t)
			before, err := unix.IoctlGetTermios(int(shell.Fd()), unix.TCGETS)
			require.NoError(t, err)
			cmd := exec.Command(m.program, "status", "--watch")
			cmd.Stdin, cmd.Stdout, cmd.Stderr = shell, shell, shell
			cmd.Env = []string{"LC_ALL=C.UTF-8"}
			require.NoError(t, cmd.Start())
			expect(t, admin, "\x1b[?1049h")
			expect(t, admin, "│ node1 │ online │ active │ active   │ 334      │")
			_, err = admin.WriteString(key)
			require.NoError(t, err)
			expect(t, admin, "\x1b[?1049l")
			require.NoError(t, cmd.Wait())
			after, err := unix.IoctlGetTermios(int(shell.Fd()), unix.TCGETS)
			require.NoError(t, err)
			require.Equal(t, before, after, "the terminal is as it was")
		})
	}
}

// Without a terminal, a signal also ends it cleanly.
func TestWatchEndsWithASignal(t *testing.T) {
	m := build(t)
	cmd := exec.Command(m.program, "status", "--watch")
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	_, err = out.Read(make([]byte, 1))
	require.NoError(t, err)
	go func() { _, _ = out.Read(make([]byte, 1<<20)) }()
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.NoError(t, cmd.Wait())
}
