//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

// shownTask returns the UPID of the task whose window is open.
func (b *browser) shownTask() string {
	b.t.Helper()
	b.await(taskWindow)
	return eval[string](b, `Ext.ComponentQuery.query('proxmoxTaskViewer')[0].upid`)
}

// requireLogWithoutCommands waits for the end of the task whose window is open.
func (b *browser) requireLogWithoutCommands(cl *client) {
	b.t.Helper()
	_, log := cl.awaitTask(b.shownTask())
	require.NotContains(b.t, log, "ha-manager")
}

// requireEnterIsHarmless checks a dialog that has just opened. It presses Enter in a field while the dialog could be submitted.
func (b *browser) requireEnterIsHarmless(name, text string) {
	b.t.Helper()
	b.waitFor("document.activeElement === " + cancelButton.js())
	b.fill(field(name), text)
	b.awaitGone(disabled(submitButton))
	b.do(`window.submitted = false; Ext.ComponentQuery.query('hagoDialog #submit')[0].on('click', () => { window.submitted = true; })`)
	b.press(kb.Enter)
	b.click(css(".x-window-header-title"))
	require.False(b.t, eval[bool](b, "window.submitted"))
}

func TestPanelsHaltAReboot(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t)
	cl := c.client(t, admin)
	b := c.browser(t, admin)
	halted, running := notice("warning", "halted"), notice("busy", "reboot of the cluster")
	require.NoError(t, c.Ledger.SetBehaviour("vm:300", "slow 15"))

	// Stop halts the run.
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.await(rows("nodes", "node2"))
	b.click(button("Cluster"))
	b.click(button("Reboot node by node"))
	b.await(notice("good", "Nothing blocks this plan"))
	b.requireEnterIsHarmless("stop", "typo")
	b.click(field("step"))
	b.submit()
	upid := b.shownTask()
	b.await(running)
	require.Equal(t, http.StatusOK, cl.delete("/nodes/"+webNode+"/tasks/"+upid).Status)
	b.await(taskWindow.containing("TASK ERROR: stopped: a run that has begun halts"))
	b.screenshot("reboot-stopped")
	b.closeTask("")
	b.open("summary")
	b.await(halted)
	require.Empty(t, c.reboots())

	// A restart of pvedaemon does not, so the run reaches the halt after its first node.
	b.click(action("Resume"))
	b.fill(field("settle"), "0")
	b.screenshot("reboot-resume")
	b.submit()
	upid = b.shownTask()
	b.closeTask("")
	b.await(running)
	b.screenshot("reboot-banner")
	b.open("hago-maintenance") // Proxmox's own Summary throws an exception while pvedaemon is away
	c.run(webNode, "systemctl", "restart", "pvedaemon")
	exitStatus, log := cl.awaitTask(upid)
	require.Equal(t, "WARNINGS: 1", exitStatus, log)
	require.Contains(t, log, "continues without this task")
	c.eventually("the reboot of node2", func() (bool, error) { return len(c.reboots()) > 0, nil })
	b.await(halted)
	require.Equal(t, []string{"node2"}, c.reboots())
	require.Equal(t, "node2", c.place("vm:300"))

	// The banner halts it too.
	require.NoError(t, c.Ledger.SetBehaviour("vm:102", "slow 30"))
	b.open("ha")
	b.click(action("Resume"))
	b.click(field("step"))
	b.submit()
	upid = b.shownTask()
	b.closeTask("")
	b.click(action("Halt"))
	b.submit()
	b.closeTask("TASK OK")
	b.await(halted)
	b.screenshot("reboot-paused")
	exitStatus, log = cl.awaitTask(upid)
	require.Equal(t, "WARNINGS: 1", exitStatus, "a pause is no error\n%s", log)
	require.False(t, decode[struct{ Run struct{ Step bool } }](t, cl.get(prefix+"/drain")).Run.Step)
	require.NoError(t, c.Ledger.SetBehaviour("vm:102", ""))
	b.click(action("Cancel"))
	b.submit()
	b.closeTask("TASK OK")
	require.Equal(t, []string{"node2"}, c.reboots())
}

// node2 has a process of Ceph, but no node has the program that could ask Ceph.
func TestPanelsAcceptAnObjection(t *testing.T) {
	t.Parallel()
	const objection = "ceph:no-answer"
	c := newDrainCluster(t)
	c.run("node2", "sh", "-ec", "cp /usr/bin/sleep /usr/local/bin/ceph-mon; systemd-run /usr/local/bin/ceph-mon infinity")
	addCeph := func() { c.run(webNode, "sh", "-c", "echo '[global]' >/etc/pve/ceph.conf") }
	addCeph()
	b := c.browser(t, admin)
	b.selectResource("node/node2")
	b.open("hago-node")
	b.await(property("Status").containing("Online"))
	b.click(button("Drain"))
	b.await(action("Accept " + objection))
	require.True(t, b.isDisabled(submitButton))
	b.screenshot("drain-objection")
	b.click(action("Accept " + objection))
	b.await(notice("warning", "accepted ("+objection+")"))
	b.choose("restart", "vm:300")
	b.await(rows("plan", "vm:300", "Restart on the other node"))
	b.screenshot("drain-accepted")
	b.submit()
	b.closeTask("TASK OK")
	b.await(property("Status").containing("Drained"))
	b.click(button("Return"))
	b.screenshot("return")
	b.submit()
	b.closeTask("TASK OK")
	require.Equal(t, "node2", c.place("vm:300"))

	// The same objection comes up after the plan.
	c.run(webNode, "rm", "/etc/pve/ceph.conf")
	c.run(webNode, "ha-manager", "node", "drain", "node2", "--detach", "--timeout", "20")
	addCeph()
	b.await(notice("critical", "Ceph"))
	b.click(action("Resume"))
	b.choose("accept", objection)
	b.screenshot("resume-accepted")
	b.submit()
	b.closeTask("TASK OK")
}
