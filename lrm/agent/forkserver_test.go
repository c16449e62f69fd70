package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pveha/testbed/kit/await"

	"github.com/stretchr/testify/require"
)

// bursts is a fork server, the clock of which stands still.
type bursts struct {
	*ForkServer
	now    time.Time
	log    *journal
	starts string // a file: a line for every start
}

// newBursts returns one whose program does what a script says after it has noted
// its start.
func newBursts(t *testing.T, script string) *bursts {
	t.Helper()
	b := &bursts{now: time.Unix(1000, 0), log: &journal{}, starts: filepath.Join(t.TempDir(), "starts")}
	b.ForkServer = NewForkServer(ForkServerConfig{
		Action: []string{"sh", "-c", `echo "$0 $1" >>` + b.starts + "; " + script}, Socket: socketName(t), Log: b.log.log,
		Now: func() time.Time { return b.now },
	})
	b.patience = await.Limit
	return b
}

// announce announces an action some time after the last one, waits until the check of the
// server has ended, and returns how often the server was started so far.
func (b *bursts) announce(t *testing.T, after time.Duration) int {
	t.Helper()
	b.now = b.now.Add(after)
	b.Announce()
	b.settle(t)
	return b.started(t)
}

func (b *bursts) settle(t *testing.T) {
	t.Helper()
	await.True(t, "nobody looks after the server", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return !b.busy
	})
}

func (b *bursts) started(t *testing.T) int {
	t.Helper()
	text, err := os.ReadFile(b.starts)
	if !os.IsNotExist(err) {
		require.NoError(t, err)
	}
	require.Equal(t, strings.Repeat("serve "+b.cfg.Socket+"\n", strings.Count(string(text), "\n")), string(text))
	return strings.Count(string(text), "\n")
}

func TestForkServerIsStartedForTheFirstAction(t *testing.T) {
	b := newBursts(t, "exit 0")
	require.Equal(t, 1, b.announce(t, 0))
	require.Equal(t, 1, b.announce(t, time.Second), "it was there just now")
	require.Equal(t, 2, b.announce(t, 9*time.Second), "and has ended")
	require.Equal(t, 3, b.announce(t, time.Hour))
	require.Empty(t, b.log.text())
}

func TestForkServerThatRunsIsNotStartedAgain(t *testing.T) {
	gate := fifo(t)
	b := newBursts(t, "read x <"+gate)
	for range 10 {
		b.now = b.now.Add(50 * time.Second)
		b.Announce() // and it waits for nothing
	}
	open(t, gate)
	b.settle(t)
	require.Equal(t, 1, b.started(t))
}

func TestForkServerThatFailsIsLeftAlone(t *testing.T) {
	b := newBursts(t, "echo 'no modules here' >&2; exit 3")
	require.Equal(t, 1, b.announce(t, 0))
	require.Equal(t, []string{"info actions take longer, sh serve: no modules here (exit status 3)"}, b.log.text())
	for i, pause := range []int{10, 20, 40, 80, 160, 320, 600, 600} {
		require.Equal(t, i+1, b.announce(t, time.Duration(pause-1)*time.Second))
		require.Equal(t, i+2, b.announce(t, time.Second))
	}
	b.Retire()
	require.Equal(t, 10, b.announce(t, 0), "a reload ends the pause")

	b = newBursts(t, "")
	b.cfg.Action = []string{"/no/program"}
	b.announce(t, 0)
	require.Equal(t, []string{"info actions take longer, program serve: fork/exec /no/program: no such file or directory"}, b.log.text())

	b = newBursts(t, "")
	b.cfg.Socket = "/no/folder/socket"
	b.Announce()
	require.Len(t, b.log.text(), 1)
}

func TestForkServerLoading(t *testing.T) {
	// An action that comes while the API is loaded waits for that, and does not load
	// it once more.
	t.Run("action waits for the fork server to load", func(t *testing.T) {
		a := newAPI(t, executing, nil)
		b := newBursts(t, "")
		gate := fifo(t)
		b.cfg.Action = []string{"sh", "-c", "read x <" + gate + "; exec " + strings.Join(a.program, " ") + ` "$@"`, "guest-action"}
		b.Announce()
		a.agent.cfg.Action, a.agent.cfg.ForkServer = []string{"false"}, b.cfg.Socket
		result := make(chan error, 1)
		go func() { result <- a.agent.Start("vm:100", false) }()
		open(t, gate)
		require.NoError(t, <-result)
		require.NoError(t, os.Remove(b.cfg.Socket)) // it ends
	})

	// No action waits for a server that cannot load the API.
	t.Run("action is executed when the fork server fails to load", func(t *testing.T) {
		a := newAPI(t, executing, nil)
		b := newBursts(t, "")
		gate := fifo(t)
		b.cfg.Action = []string{"sh", "-c", "read x <" + gate + "; exit 3"}
		b.Announce()
		a.agent.cfg.ForkServer = b.cfg.Socket
		result := make(chan error, 1)
		go func() { result <- a.agent.Start("vm:100", false) }()
		open(t, gate)
		require.NoError(t, <-result)
		require.Equal(t, []string{"Qemu vm_start node=node1 vmid=100"}, a.calls(t))
		b.settle(t)
	})
}

func TestForkServerWithALotToSay(t *testing.T) {
	b := newBursts(t, "head -c 3000000 /dev/zero | tr '\\0' x >&2; exit 3")
	b.announce(t, 0)
	require.Equal(t, []string{"info actions take longer, sh serve: " + strings.Repeat("x", maxStderr) + " (exit status 3)"}, b.log.text())
}

// The successor of a server is no child of the daemon.
func TestForkServerOfAnotherIsUsed(t *testing.T) {
	a := newAPI(t, executing, nil)
	b := newBursts(t, "exit 9")
	b.cfg.Socket = serve(t, a.program).socket
	for range 10 {
		require.Zero(t, b.announce(t, 20*time.Second))
	}
	require.Empty(t, b.log.text())
}

func TestForkServerOfTheDaemonServes(t *testing.T) {
	a := newAPI(t, executing, nil)
	b := newBursts(t, "")
	b.cfg.Action = a.program
	b.Announce()
	a.agent.cfg.Action, a.agent.cfg.ForkServer = []string{"false"}, b.cfg.Socket
	require.NoError(t, a.agent.Start("vm:100", false))
	b.Retire()
	b.settle(t)
	require.Empty(t, b.log.text())
}

func TestForkServerHasASessionOfItsOwn(t *testing.T) {
	b := newBursts(t, "")
	b.cfg.Action[2] = `cat /proc/$$/stat >&2; pwd >&2; exit 3`
	b.announce(t, 0)
	text := b.log.text()[0]
	fields := strings.Fields(text[strings.Index(text, "serve: ")+len("serve: "):])
	require.Equal(t, fields[0], fields[5], "it leads its session: %s", text)
	require.Contains(t, text, "\n/ (")
}
