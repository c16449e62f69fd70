package probe_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/agent"
	"pveha/lrm/health"
	"pveha/lrm/probe"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
)

// host is a node below a directory, with a probe.
type host struct {
	t     testing.TB
	paths agent.Paths
	files *fake.Files
	*probe.Probe
}

func newHost(t testing.TB, times probe.Times, attach ...string) *host {
	root, err := os.MkdirTemp("", "probe") // the path of a socket must be short
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	h := &host{t: t, files: &fake.Files{Text: map[string]string{}}, paths: agent.Paths{
		Proc: root + "/proc", Run: root + "/run", Cgroup: root + "/cgroup", Lock: root + "/lock",
	}}
	h.write(h.paths.Proc+"/net/unix", "")
	require.NoError(t, os.MkdirAll(h.paths.Run+"/qemu-server", 0o700))
	h.Probe = probe.New(probe.Config{Node: "node1", Files: h.files, Paths: h.paths, Times: times, Attach: attach})
	t.Cleanup(h.Close)
	return h
}

func (h *host) write(name, text string) {
	require.NoError(h.t, os.MkdirAll(filepath.Dir(name), 0o700))
	require.NoError(h.t, os.WriteFile(name, []byte(text), 0o600))
}

func (h *host) socket(sid ha.SID, kind string) string {
	return h.paths.Run + "/qemu-server/" + sid.Name() + "." + kind
}

// The devices with which qemu-server gives a VM its agent.
const (
	virtioPort = "virtserialport,chardev=qga0,name=org.qemu.guest_agent.0"
	isaPort    = "isa-serial,chardev=qga0"
)

// register makes a process the VM, with the command line and the files that qemu-server gives it.
func (h *host) register(sid ha.SID, pid int, port string) {
	dir := fmt.Sprintf("%s/%d", h.paths.Proc, pid)
	h.write(dir+"/cmdline", strings.Join([]string{"/usr/bin/kvm", "-pidfile", "/var/run/qemu-server/" + sid.Name() + ".pid", "-device", port, ""}, "\x00"))
	require.NoError(h.t, os.Symlink(fmt.Sprintf("/proc/%d/stat", pid), dir+"/stat"))
	h.write(h.socket(sid, "pid"), fmt.Sprintln(pid))
	h.write(h.paths.Lock+"/qemu-server/lock-"+sid.Name()+".conf", "")
	h.configure(sid, "agent: 1\n")
}

func (h *host) configure(sid ha.SID, text string) {
	h.files.Set("nodes/node1/"+map[string]string{"vm": "qemu-server", "ct": "lxc"}[sid.Type()]+"/"+sid.Name()+".conf", text)
}

// observe waits for the observation of one request.
func (h *host) observe(r health.Request) health.Observation {
	h.Examine([]health.Request{r})
	var all []health.Observation
	await.True(h.t, "an observation", func() bool {
		all = h.TakeObservations()
		return len(all) > 0
	})
	require.Len(h.t, all, 1)
	return all[0]
}

// proxmox is a client of the agent like that of qemu-server (QMPClient.pm). It connects for each command,
// sends it with a sync, and takes the two lines after the last 0xFF that it has read. It skips those with
// a lower ID, and fails at a higher one.
type proxmox struct {
	socket string
	calls  atomic.Int64
}

var syncedAnswer = regexp.MustCompile(`(?s)^.*\x{FFFD}([^\n]+})\r?\n([^\n]+})\r?\n(.*)$`) // 0xFF is no UTF-8

func (p *proxmox) call(command string, limit time.Duration) (string, error) {
	deadline := time.Now().Add(limit)
	conn, err := net.Dial("unix", p.socket)
	for errors.Is(err, syscall.EAGAIN) && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
		conn, err = net.Dial("unix", p.socket)
	}
	if err != nil {
		return "", err
	}
	defer conn.Close()
	id, _ := strconv.Atoi(fmt.Sprintf("%d0%d", 300, p.calls.Add(1)))
	_ = conn.SetDeadline(deadline)
	if _, err := fmt.Fprintf(conn, `{"execute":"guest-sync-delimited","arguments":{"id":%d}}`+"\n"+`{"execute":%q,"arguments":{}}`+"\n", id, command); err != nil {
		return "", err
	}
	var input []byte
	for chunk := make([]byte, 4096); ; {
		n, err := conn.Read(chunk)
		if err != nil {
			return "", err
		}
		input = append(input, chunk[:n]...)
		m := syncedAnswer.FindSubmatch(input)
		if m == nil {
			continue
		}
		var sync struct{ Return int }
		if err := json.Unmarshal(m[1], &sync); err != nil || sync.Return == 0 || sync.Return > id {
			return "", fmt.Errorf("got wrong command id in %q", m[1])
		}
		input = m[3]
		if sync.Return < id {
			continue
		}
		if strings.Contains(string(m[2]), `"error"`) {
			return "", errors.New(string(m[2]))
		}
		return string(m[2]), nil
	}
}
