//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
	"pveha/internal/ha"
)

const (
	confirmRoute  = prefix + "/fence/node2/confirm"
	confirmations = 20
	readers       = 4
)

// confirmation is the answer of confirmRoute.
type confirmation struct {
	Done     bool
	Messages []string
	UPID     string
}

// TestConfirmation runs in a cluster in which node2 is off, and node3 accepts ssh and then hangs.
func TestConfirmation(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1"})
	c.Node("node2").PowerCut()
	c.awaitStatus("the loss of node2", func(s *ha.ManagerStatus) bool { return s.NodeStatus["node2"] != ha.NodeOnline })
	c.installFile("node3", "/root/.ssh/rc", "echo login >>/root/logins; sleep 20\n")

	t.Run("API with readers of the history", c.testConfirmationsWithReaders)
	t.Run("browser with readers of the history", c.testConfirmationDialogsWithReaders)
	t.Run("readers share the failure of a peer", c.testReadersShareAFailure)
	t.Run("waiting readers give way", c.testWaitingReadersGiveWay)
	t.Run("slow reads leave a slot", c.testSlowReadsLeaveASlot)
	t.Run("task and cluster log", c.testConfirmationIsRecorded)
	t.Run("dialog", c.testConfirmationDialog)
}

// reloadHistory lets auditors read the history again and again, until stop is called.
func (c *cluster) reloadHistory(t *testing.T) (stop func()) {
	c.run(webNode, "rm", "-f", "/run/pve-ha-go-web/silent-nodes")
	asked := c.loginsOnNode3()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var answered atomic.Int32
	for range readers {
		cl := c.client(t, auditorToken)
		running.Go(func() {
			for ctx.Err() == nil {
				if cl.get(prefix+"/history").Status == http.StatusOK {
					answered.Add(1)
				}
				time.Sleep(200 * time.Millisecond)
			}
		})
	}
	c.eventually("a reader waits for node3", func() (bool, error) { return c.loginsOnNode3() > asked, nil })
	return func() {
		defer running.Wait()
		defer cancel()
		c.eventually("the readers are answered too", func() (bool, error) { return answered.Load() >= readers, nil })
	}
}

func (c *cluster) loginsOnNode3() int {
	log, _ := os.ReadFile(c.Node("node3").Disk("root/logins")) // missing before the first login
	return strings.Count(string(log), "login")
}

func (c *cluster) testConfirmationsWithReaders(t *testing.T) {
	cl := c.client(t, consoleUser)
	defer c.reloadHistory(t)()
	var refusals []string
	var longest time.Duration
	for range confirmations {
		began := time.Now()
		for _, answer := range []response{cl.get(confirmRoute), cl.post(confirmRoute, "confirm=node2")} {
			if answer.Status != http.StatusOK {
				refusals = append(refusals, fmt.Sprint(answer.Status, " ", answer.Message))
			}
		}
		longest = max(longest, time.Since(began))
		time.Sleep(300 * time.Millisecond) // to meet the readers in all phases
	}
	t.Logf("MEASURED the slowest preview and confirmation took %s together; %d calls were refused", longest, len(refusals))
	require.Empty(t, refusals)
}

const openConfirmationJS = `PVEHAGo.confirmNodeIsOff('node2', Ext.emptyFn)`

// countConfirmationsJS counts the previews and confirmations that the page sends, including the repeated ones.
const countConfirmationsJS = `window.testCalls = {GET: 0, POST: 0};
	Ext.Ajax.on('beforerequest', (_, {url, method}) => { if (url.includes('/confirm')) testCalls[method]++ })`

func (c *cluster) testConfirmationDialogsWithReaders(t *testing.T) {
	b := c.browser(t, admin)
	b.do(countConfirmationsJS)
	defer c.reloadHistory(t)()
	for range confirmations {
		b.do(openConfirmationJS)
		b.await(dialog.containing("will run twice"))
		b.fill(field("confirm"), "node2")
		b.submit()
		b.click(button("OK"))
	}
	require.Equal(t, map[string]int{"GET": confirmations, "POST": confirmations}, eval[map[string]int](b, "testCalls"), "no call was repeated")
}

func (c *cluster) testReadersShareAFailure(t *testing.T) {
	c.run(webNode, "rm", "-f", "/run/pve-ha-go-web/silent-nodes")
	asked := c.loginsOnNode3()
	for _, who := range []user{auditor, auditorToken, admin} {
		report := decode[historyquery.Report](t, c.client(t, who).get(prefix+"/history"))
		require.Len(t, report.Unasked, 2)
		require.Contains(t, report.Unasked[1].Reason, "it has not answered")
	}
	require.Equal(t, asked+1, c.loginsOnNode3())
}

// hungDoctor makes doctor wait for as long as /root/hang exists.
const hungDoctor = `#!/bin/sh
while [ "$1" = doctor ] && [ -e /root/hang ]; do sleep 0.1; done
exec "$0.real" "$@"
`

// One read hangs and two wait for it, so that all three workers of pvedaemon are occupied.
func (c *cluster) testWaitingReadersGiveWay(t *testing.T) {
	reader, confirmer := c.client(t, auditor), c.client(t, admin)
	c.run(webNode, "touch", "/root/hang")
	defer c.replaceProgram(haManager, hungDoctor)()
	answers := make(chan response, 3)
	for i := range cap(answers) {
		go func() { answers <- reader.get(prefix + "/doctor") }()
		c.eventually("the read occupies a worker", func() (bool, error) { return c.workersAtASlot() > i, nil })
	}

	require.True(t, decode[confirmation](t, confirmer.post(confirmRoute, "confirm=node2")).Done)
	requireRefusal(t, <-answers, http.StatusServiceUnavailable, "a change is waiting")
	c.run(webNode, "rm", "/root/hang")
	statuses := []int{(<-answers).Status, (<-answers).Status}
	require.Contains(t, statuses, http.StatusOK, "the read that had begun is not disturbed")
}

// The Health tab makes two reads that may hang. The banner, which offers the confirmation, needs the status.
func (c *cluster) testSlowReadsLeaveASlot(t *testing.T) {
	cl := c.client(t, auditor)
	c.run(webNode, "touch", "/root/hang")
	defer c.replaceProgram(haManager, hungDoctor)()
	hung := make(chan response, 1)
	go func() { hung <- cl.get(prefix + "/doctor") }()
	c.eventually("the read runs", func() (bool, error) { return c.workersAtASlot() > 0, nil })

	requireRefusal(t, cl.get(prefix+"/simulate"), http.StatusServiceUnavailable, "still running")
	require.Equal(t, http.StatusOK, cl.get(prefix+"/status").Status)
	require.Equal(t, http.StatusOK, cl.get(prefix+"/history", "local=1").Status)
	c.run(webNode, "rm", "/root/hang")
	require.Equal(t, http.StatusOK, (<-hung).Status)
}

// workersAtASlot counts the processes that hold the first slot or wait for it.
func (c *cluster) workersAtASlot() int {
	return strings.Count(c.run(webNode, "sh", "-c", "ls -l /proc/[0-9]*/fd 2>/dev/null; true"), "/run/pve-ha-go-web/slot1\n")
}

func (c *cluster) testConfirmationIsRecorded(t *testing.T) {
	cl := c.client(t, root)
	answer := decode[confirmation](t, c.client(t, consoleUser).post(confirmRoute, "confirm=node2"))
	require.True(t, answer.Done)
	require.Regexp(t, `^UPID:node1:.*:hafenceconfirm:node2:console@pve:$`, answer.UPID)
	exit, log := cl.awaitTask(answer.UPID)
	require.Equal(t, "OK", exit)
	require.Contains(t, log, "in the name of console@pve")
	require.Contains(t, log, strings.Join(answer.Messages, "\n"))

	type entry struct{ User, Msg string }
	logged := func(wanted func(entry) bool) func() (bool, error) {
		return func() (bool, error) {
			return slices.ContainsFunc(decode[[]entry](t, cl.get("/cluster/log")), wanted), nil
		}
	}
	c.eventually("the entry in the cluster log", logged(func(e entry) bool {
		return e == entry{string(consoleUser), "confirmed that node 'node2' is off"}
	}))

	requireRefusal(t, cl.post(prefix+"/fence/node3/confirm", "confirm=node3"), http.StatusInternalServerError, "is a member")
	exit, _ = cl.awaitTask(c.run(webNode, "find", "/var/log/pve/tasks", "-name", "*:hafenceconfirm:node3:*", "-printf", "%f"))
	require.Contains(t, exit, "is a member", "a refused confirmation is a failed task")

	printed := c.run(webNode, "pvesh", "create", confirmRoute, "--confirm", "node2", "--output-format", "json")
	require.True(t, decode[confirmation](t, response{Status: http.StatusOK, Data: []byte(printed)}).Done, "pvesh prints only the answer")
}

// unreadyManager fails while /root/fail exists. After that it adds "not_yet" to the preview while /root/not-yet exists.
const unreadyManager = `#!/bin/sh
[ ! -e /root/fail ] || { echo 'the command is broken' >&2; exit 1; }
[ -e /root/not-yet ] || exec "$0.real" "$@"
"$0.real" "$@" | sed '1s/^{/{"not_yet":"Wait for the new master.",/'
`

func (c *cluster) testConfirmationDialog(t *testing.T) {
	b := c.browser(t, admin)
	b.do(countConfirmationsJS)
	c.run(webNode, "touch", "/root/fail", "/root/not-yet")
	defer c.replaceProgram(haManager, unreadyManager)()
	b.do(openConfirmationJS)
	b.await(notice("critical", "the command is broken"))
	b.fill(field("confirm"), "node2"+kb.Enter)

	c.run(webNode, "rm", "/root/fail")
	b.await(dialog.containing("will run twice"))
	b.press(kb.Enter)
	require.True(t, b.isDisabled(submitButton), "the master would not accept it yet")

	c.run(webNode, "rm", "/root/not-yet")
	b.pointAt(submitButton)
	require.Equal(t, "node2", b.text(field("confirm")))
	for _, wrong := range []string{"", "node", "node3", "Node2"} {
		b.fill(field("confirm"), wrong+kb.Enter)
	}
	require.Zero(t, eval[int](b, "testCalls.POST"))

	c.run(webNode, "touch", "/root/fail")
	b.fill(field("confirm"), "node2")
	b.pointAt(submitButton)
	b.press(kb.Enter)
	b.await(notice("critical", "the command is broken"))
	c.run(webNode, "rm", "/root/fail")
	b.screenshot("confirm-refused")
	b.click(submitButton)
	b.awaitText("node2 is confirmed off")
	require.Equal(t, 2, eval[int](b, "testCalls.POST"))
}
