package notify

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/testbed/kit/golden"
)

// helperProgram returns the program that the package installs.
func helperProgram(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("perl"); err != nil {
		t.Skip("there is no perl here")
	}
	path, err := filepath.Abs("helper/notify")
	require.NoError(t, err)
	return path
}

// sample is the message of the CRM when it fences a node.
var sample = message(fencing)

var fencing = nodestate.FenceNotification{
	Prefix: "FENCE", Subject: "Try to fence node 'node3'", FailedNode: "node3", MasterNode: "node1", Timestamp: 1795295841,
	Nodes: []nodestate.NodeEntry{{Node: "node1", Status: ha.NodeOnline}, {Node: "node3", Status: ha.NodeFence}},
	Resources: []nodestate.ServiceEntry{
		{SID: "vm:100", State: ha.Started, Node: "node1", Running: true},
		{SID: "vm:101", State: ha.Fence, Node: "node3"},
	},
}

func message(n nodestate.FenceNotification) Message {
	return Message{
		Template: nodestate.NotificationTemplate, Severity: "error", Data: n, Fields: n.Fields(),
		Node: n.FailedNode, Summary: n.Prefix + ": " + n.Subject,
	}
}

// queueFor returns a queue whose program finds the modules of the tests.
func queueFor(t *testing.T, lines *fake.Journal, mode string) (q *Queue, out string) {
	t.Helper()
	program := helperProgram(t)
	out = filepath.Join(t.TempDir(), "out")
	modules, err := filepath.Abs("testdata/perl")
	require.NoError(t, err)
	t.Setenv("NOTIFY_OUT", out)
	t.Setenv("NOTIFY_TEST", mode)
	q = New(Config{Program: []string{"perl", "-I", modules, program}}, lines.Log)
	t.Cleanup(q.Close)
	return q, out
}

// sent waits until every message was sent or dropped. Close only waits a few seconds,
// in which a slow machine has not even started Perl.
func sent(t *testing.T, q *Queue) {
	t.Helper()
	await.True(t, "every message is sent", func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		return !q.working
	})
}

func TestHelperIsPerl(t *testing.T) {
	out, err := exec.Command("perl", "-wc", helperProgram(t)).CombinedOutput()
	require.NoError(t, err, string(out))
	require.Contains(t, string(out), "syntax OK")
}

func TestNotify(t *testing.T) {
	// The notification system receives the same as from the Perl stack: the data for the
	// template, including those of the cluster, and the fields for the rules.
	t.Run("notification reaches the notification system", func(t *testing.T) {
		var lines fake.Journal
		q, out := queueFor(t, &lines, "")
		q.Send(sample)
		done := fencing
		done.Prefix, done.Success = "SUCCEED", true
		done.Nodes, done.Resources = []nodestate.NodeEntry{}, []nodestate.ServiceEntry{}
		q.Send(message(done))
		sent(t, q)
		require.Empty(t, lines.Entries())
		got, err := os.ReadFile(out)
		require.NoError(t, err)
		golden.Golden(t, "testdata/notification.golden", got)
	})

	t.Run("notification that fails is a warning", func(t *testing.T) {
		var lines fake.Journal
		q, _ := queueFor(t, &lines, "fail")
		q.Send(sample)
		sent(t, q)
		require.Equal(t, []ha.Entry{{
			Level: ha.LevelWarning, Node: "node3",
			Text: "could not notify: target 'mail' failed:; connection refused (FENCE: Try to fence node 'node3')",
		}}, lines.Entries())
	})

	t.Run("notification that hangs is ended with its children", func(t *testing.T) {
		var lines fake.Journal
		seconds := strconv.Itoa(600_000 + os.Getpid()) // identifies the child process
		q, _ := queueFor(t, &lines, "hang for "+seconds+" s")
		hangs := func() bool {
			commands, err := filepath.Glob("/proc/[0-9]*/cmdline")
			require.NoError(t, err)
			return slices.ContainsFunc(commands, func(name string) bool {
				args, _ := os.ReadFile(name)
				return string(args) == "sleep\x00"+seconds+"\x00"
			})
		}
		q.Send(sample)
		await.True(t, "the program hangs", hangs)
		require.Empty(t, lines.Entries(), "the master has not waited for it")
		q.cancel()
		sent(t, q)
		require.True(t, lines.Has("could not notify: the notification system had not answered when the daemon ended"), lines.Texts())
		await.True(t, "the child of the program is gone", func() bool { return !hangs() })
	})

	t.Run("notification that takes too long is a warning", func(t *testing.T) {
		var lines fake.Journal
		q := New(Config{Program: []string{"sleep", "1000"}, Timeout: 10 * time.Millisecond}, lines.Log)
		t.Cleanup(q.Close)
		q.Send(sample)
		sent(t, q)
		require.True(t, lines.Has("could not notify: the notification system did not answer within 10ms"), lines.Texts())
	})

	t.Run("missing notification program is a warning", func(t *testing.T) {
		var lines fake.Journal
		q := New(Config{Program: []string{"/nowhere/notify"}}, lines.Log)
		q.Send(sample)
		q.Close()
		require.True(t, lines.Has("could not notify: the program '/nowhere/notify' is missing, so fenced nodes are not reported"), lines.Texts())
		require.Equal(t, DefaultProgram, New(Config{}, lines.Log).config.Program[0])
	})

	t.Run("missing notification system is a warning", func(t *testing.T) {
		program := helperProgram(t)
		if exec.Command("perl", "-MPVE::Notify", "-e", "1").Run() == nil {
			t.Skip("there is a notification system here")
		}
		var lines fake.Journal
		q := New(Config{Program: []string{"perl", program}}, lines.Log)
		t.Cleanup(q.Close)
		q.Send(sample)
		sent(t, q)
		require.True(t, lines.Has("could not notify: notification system of Proxmox VE cannot be loaded: Can't locate PVE/Cluster.pm"), lines.Texts())
	})

	t.Run("hook is optional", func(t *testing.T) {
		hook := filepath.Join(t.TempDir(), "hook")
		send := func() {
			var lines fake.Journal
			q := New(Config{Program: []string{hook}, Optional: true}, lines.Log)
			q.Send(sample)
			await.True(t, "the end of the work", func() bool {
				q.mu.Lock()
				defer q.mu.Unlock()
				return !q.working
			})
			q.Close()
			require.Equal(t, []string{"notification: FENCE: Try to fence node 'node3'"}, lines.Texts())
		}
		send()
		require.NoError(t, os.WriteFile(hook, []byte("#!/bin/sh\ncat >\"$0.got\"\n"), 0o700))
		send()
		got, err := os.ReadFile(hook + ".got")
		require.NoError(t, err)
		require.Contains(t, string(got), `"severity":"error"`)
	})
}

func TestHelperRefusesWhatIsNoMessage(t *testing.T) {
	program := helperProgram(t)
	for input, want := range map[string]string{
		"": "message cannot be read", "{": "message cannot be read", "[]": "message cannot be read",
		`{"severity":"error"}`:                 "message has no template",
		`{"template":"x"}`:                     "message has no known severity",
		`{"template":"x","severity":"error!"}`: "message has no known severity",
	} {
		cmd := exec.Command("perl", program)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		var exit *exec.ExitError
		require.ErrorAs(t, err, &exit, input)
		require.Equal(t, 1, exit.ExitCode(), input)
		require.Contains(t, string(out), want, input)
	}
}

func TestNotificationsBeyondTheQueueAreDropped(t *testing.T) {
	var lines fake.Journal
	q := New(Config{Program: []string{"sleep", "1000"}}, lines.Log)
	for range maxQueue + 10 {
		q.Send(sample)
	}
	require.True(t, lines.Has("could not notify: too many notifications wait to be sent"))
	q.cancel()
	q.Close()
	q.Send(sample)
	require.True(t, lines.Has("too many"), "after the end")
}
