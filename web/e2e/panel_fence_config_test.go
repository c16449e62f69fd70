//go:build e2e

package e2e

import (
	"bytes"
	"crypto/rand"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

const (
	fenceConfig   = prefix + "/fence-config"
	storedBMCFile = "priv/ha-fence/ipmi.1.password"
)

const processSpy = `#!/bin/sh
cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ >>/var/tmp/processes 2>/dev/null
exec "$0.real" "$@"
`

// bmcCluster has a BMC for each node, and a spare one that does not answer.
type bmcCluster struct {
	*cluster
	bmcs   map[string]*bed.BMC
	silent *bed.BMC
	// secret is the beginning of every password that the test types, whether right or wrong.
	secret string
}

// password has characters that need quotes in a shell and in fence.cfg. ipmi_sim takes no spaces.
func (c *bmcCluster) password() string { return c.secret + "$'=;" }

func newBMCCluster(t *testing.T) *bmcCluster {
	t.Helper()
	guests := map[string]string{"vm:100": "node1", "vm:101": "node2", "ct:200": "node2"}
	c := &bmcCluster{cluster: newCluster(t, guests), bmcs: map[string]*bed.BMC{}, secret: rand.Text()[:10]}
	var err error
	for _, node := range nodeNames {
		c.bmcs[node], err = c.AddBMCWithAddress(node, c.password())
		require.NoError(t, err)
	}
	c.silent, err = c.AddBMCWithAddress("node3", c.password())
	require.NoError(t, err)
	require.NoError(t, c.silent.Unplug())

	// Both programs save the arguments and the environments of all processes while they run.
	c.replaceProgram(haManager, processSpy)
	c.replaceProgram("/usr/bin/ipmitool", processSpy)
	return c
}

func (c *bmcCluster) file(name string) string {
	data, _ := c.Node(webNode).Files().Read(name) // a missing file counts as empty
	return string(data)
}

// recordAnswers keeps the text of every answer that the page receives from now on.
func (b *browser) recordAnswers() {
	b.t.Helper()
	b.do(`window.answers = '';
		Ext.Ajax.on('requestcomplete', (_connection, response) => { answers += response.responseText; });
		Ext.Ajax.on('requestexception', (_connection, response) => { answers += response.responseText; });`)
}

// holdRequests delays the page's API calls, as a slow network does, until release is called.
func (b *browser) holdRequests() (release func()) {
	b.t.Helper()
	b.do(`const send = Proxmox.Utils.API2Request;
		const held = [];
		Proxmox.Utils.API2Request = (options) => held.push(options);
		window.releaseRequests = () => {
			Proxmox.Utils.API2Request = send;
			held.forEach((options) => Proxmox.Utils.API2Request(options));
		};`)
	return func() { b.do("releaseRequests()") }
}

func (b *browser) openFencingTab(title string) {
	b.t.Helper()
	b.selectDatacenter()
	b.open("ha-fencing")
	b.click(tab(title))
}

// requireFits checks that the open dialog is entirely within the window.
func (b *browser) requireFits() {
	b.t.Helper()
	b.waitFor(`(box => box.top >= 0 && box.bottom <= innerHeight)(` + dialog.js() + `.getBoundingClientRect())`)
}

func TestPanelsConfigureFencing(t *testing.T) {
	t.Parallel()
	c := newBMCCluster(t)
	b := c.browser(t, root)
	b.recordAnswers()

	// Each step builds on the one before it.
	c.refuseModeWithoutDevice(b)
	c.addDevice(b)
	c.editDevice(b)
	c.switchToHardware(b)
	t.Run("an administrator who is not root", c.testAdministrator)
	c.recoverByDevice(b)
	t.Run("an agent that prints a stored password", c.testTalkativeAgent)
	c.requireNoPassword(b)
	c.addPowerSwitch(b)
	c.showMarkupAsText(b)
	c.removeDevice(b)
}

func (c *bmcCluster) refuseModeWithoutDevice(b *browser) {
	b.openFencingTab("Options")
	b.doubleClick(rows("options", "Fencing mode", "Default (watchdog)"))
	b.choose("mode", "hardware")
	b.click(submitButton)
	b.await(notice("critical", "Fencing mode: no node has a usable fence device"))
	b.click(cancelButton)
}

func (c *bmcCluster) addDevice(b *browser) {
	b.openFencingTab("Devices")
	b.awaitText("There are no fence devices.")
	b.click(button("Add"))
	b.await(field("ip-of-node3"))
	require.Contains(c.t, b.text(field("agent")), "fence_ipmilan")
	require.False(c.t, b.visible(field("cipher")), "an advanced setting")
	require.True(c.t, b.isDisabled(button("Test")), "without a name")

	b.fill(field("device"), "ipmi")
	b.fill(field("username"), bed.BMCUser)
	b.fill(field("password"), c.password())
	b.fill(field("ip-of-node1"), c.bmcs["node1"].Address)
	b.fill(field("ip-of-node2"), c.bmcs["node1"].Address)
	b.screenshot("fence-device-add")
	b.click(field("show-advanced"))
	b.fill(field("cipher"), "3")
	b.fill(field("hexadecimal_kg"), bed.BMCKey)
	b.choose("privlvl", "administrator")
	b.requireFits()
	b.screenshot("fence-device-advanced")
	b.click(field("show-advanced"))

	b.click(button("Test"))
	b.await(notice("critical", "BMC address of node2: 'node2' has the same BMC or outlet as 'node1'"))
	b.await(field("ip-of-node2") + `.filter(e => e.matches('.x-form-invalid-field'))`)

	b.fill(field("ip-of-node2"), "10.99.0.300")
	b.click(submitButton)
	b.await(notice("critical", "BMC address of node2: ").containing("from 0 to 255"))

	b.fill(field("ip-of-node2"), c.bmcs["node2"].Address)
	b.fill(field("password-of-node2"), c.secret+"wrong")
	b.fill(field("ip-of-node3"), c.silent.Address)
	b.click(button("Test"))
	b.await(notice("good", "node1: The power is on."))
	b.await(notice("critical", "node2: fence_ipmilan"))
	b.await(notice("critical", "node3: fence_ipmilan"))
	b.await(notice("critical", "The test has failed for node2, node3"))
	b.requireFits()
	b.screenshot("fence-device-test-failed")

	b.fill(field("password-of-node2"), "")
	b.awaitGone(css(".hago-notice.hago-good")) // the result is for other settings, and the fields move up when it goes
	b.fill(field("ip-of-node3"), c.bmcs["node3"].Address)
	b.click(button("Test"))
	b.await(notice("good", "node1, node2, node3: The power is on."))
	require.Empty(c.t, c.file(store.FenceFile), "a test saves nothing")

	b.click(field("device"))
	b.press(kb.Enter)
	b.awaitGone(dialog)
	b.await(rows("devices", "ipmi", "fence_ipmilan", "lanplus=1", "privlvl=administrator", "password=(hidden)"))
	b.await(rows("devices", "node3", "ip="+c.bmcs["node3"].Address))
	b.await(notice("warning", "'hexadecimal_kg' is stored in fence.cfg"))
	b.await(notice("note", "not used while the fencing mode is 'watchdog'"))
	b.screenshot("fence-devices")
	require.Equal(c.t, c.password()+"\n", c.file(storedBMCFile))
}

// editDevice changes the device and its connections without typing the password again.
func (c *bmcCluster) editDevice(b *browser) {
	b.doubleClick(rows("devices", "fence_ipmilan"))
	require.Equal(c.t, bed.BMCUser, b.text(field("username")))
	require.Empty(c.t, b.text(field("password")))
	b.screenshot("fence-device-edit")
	b.fill(field("ip-of-node3"), "")
	b.submit()
	b.awaitGone(rows("devices", "node3"))

	b.click(rows("devices", "fence_ipmilan"))
	b.click(button("Connect node"))
	b.click(button("node3"))
	b.fill(field("ip-of-node3"), c.bmcs["node3"].Address)
	b.screenshot("fence-connection")
	b.submit()

	b.click(rows("devices", "node3", "ip="+c.bmcs["node3"].Address))
	b.click(button("Test"))
	b.await(notice("good", "node1, node2, node3: The power is on. Asked from node1, node2, node3."))
	b.screenshot("fence-device-test")
	b.click(cancelButton)
	b.await(rows("devices", "node3", "Working", "Not proven"))
	require.Equal(c.t, "ipmi: on\n", c.run("node3", "ha-manager", "fence", "test", "node2", "--local"), "another node has the password too")
}

func (c *bmcCluster) switchToHardware(b *browser) {
	b.openFencingTab("Options")
	b.doubleClick(rows("options", "Fencing mode"))
	b.await(css(".hago-caution").containing("wired to the wrong machine"))
	b.choose("mode", "hardware")
	b.screenshot("fence-mode")
	b.submit()
	b.await(rows("options", "Fencing mode", "hardware"))

	b.doubleClick(rows("options", "Power on again", "Default (Yes)"))
	b.choose("power-on", "No")
	b.submit()
	b.await(rows("options", "Power on again", "No"))
	require.Contains(c.t, c.file(store.DatacenterFile), "fencing: hardware\n")
	require.Empty(c.t, c.run(webNode, "ha-manager", "lint"))
}

func (c *bmcCluster) testAdministrator(t *testing.T) {
	b := c.browser(t, admin)
	before := c.file(store.FenceFile)

	b.openFencingTab("Devices")
	b.click(rows("devices", "fence_ipmilan"))
	for _, text := range []string{"Add", "Edit", "Remove", "Connect node"} {
		require.True(t, b.isDisabled(button(text)), text)
	}
	b.awaitText("Changes need root@pam.")
	b.click(button("Test"))
	b.await(notice("good", "The power is on."))
	b.click(cancelButton)

	cl := c.client(t, admin)
	newAddress := "settings=node=node1\nip=" + c.silent.Address
	for name, answer := range map[string]response{
		"add":    cl.post(fenceConfig+"/devices", "device=other", "agent=fence_ipmilan"),
		"change": cl.put(fenceConfig+"/devices/ipmi", newAddress),
		"test":   cl.post(fenceConfig+"/test", "device=ipmi", newAddress),
		"remove": cl.delete(fenceConfig + "/devices/ipmi"),
	} {
		require.Equal(t, http.StatusForbidden, answer.Status, name)
	}
	require.Equal(t, http.StatusBadRequest, cl.post(fenceConfig+"/devices/ipmi/test", newAddress).Status)
	require.Equal(t, before, c.file(store.FenceFile))

	b.openFencingTab("Options")
	b.doubleClick(rows("options", "On isolation", "Default (reset)"))
	b.await(css(".hago-caution").containing("kills its HA guests"))
	b.choose("on-isolation", "stop")
	b.submit()
	b.await(notice("warning", "in spite of 'on-isolation: stop'"))
	b.await(rows("options", "On isolation", "stop")) // a reload between two clicks would undo a double click

	b.doubleClick(rows("options", "Reset after the stop"))
	b.fill(field("isolation-reset-minutes"), "5000")
	b.await(css(".x-form-invalid-field"))
	b.await(disabled(submitButton))
	b.fill(field("isolation-reset-minutes"), "10")
	b.submit()
	b.await(rows("options", "Reset after the stop", "10 minutes"))
	b.screenshot("fence-options")
	require.Equal(t, "power-on: 0\non-isolation: stop\nisolation-reset-minutes: 10\n", c.file(store.FenceOptionsFile))

	b.doubleClick(rows("options", "Reset after the stop"))
	b.fill(field("isolation-reset-minutes"), "")
	b.submit()
	b.await(rows("options", "Reset after the stop", "Default (never)"))
	require.Contains(t, cl.issuedEvents(), "fence-options.cfg changed (on-isolation stop) by "+string(admin))
}

// recoverByDevice cuts the network of a node that keeps running, so that only its BMC can stop its guests in time.
func (c *bmcCluster) recoverByDevice(b *browser) {
	b.openFencingTab("Status")
	b.await(rows("nodes", "node2", "ipmi, not proven: last resort only"))
	c.run(webNode, "ha-manager", "fence", "device", "trust", "ipmi", "--yes")
	b.await(rows("nodes", "node2", "Fence device", "ipmi, trusted"))
	b.screenshot("fence-status")

	require.NoError(c.t, c.Cut("node2"))
	c.awaitPlace("vm:101", "node1", "node3")
	c.awaitPlace("ct:200", "node1", "node3")
	for node, bmc := range c.bmcs {
		require.Equal(c.t, node == "node2", bmc.Offs.Load() > 0, "%s was switched off", node)
	}
	require.False(c.t, c.Node("node2").On())
	require.Zero(c.t, c.Node("node2").WatchdogFired())

	b.await(notedRows("nodes", "node2", "Last result of ipmi"))
	b.open("hago-history")
	b.await(rows("events", "vm:101", "recovered from node2"))
	b.await(rows("events", "node2", "fence device"))
	b.await(rows("events", "fence.cfg: ipmi added by "+string(root)))
	b.screenshot("fence-history")
}

// testTalkativeAgent uses an agent that reads the stored password by itself, and has it in its error message.
func (c *bmcCluster) testTalkativeAgent(t *testing.T) {
	require.NoError(t, c.Node(webNode).Layer().Write("/usr/local/sbin/fence_bmc", c.source("hactl/testdata/agents/fence_bmc"), 0o755))
	cl := c.client(t, root)
	settings := "settings=password=" + c.password() + "\nnode=node3\nip=unused"
	require.Equal(t, http.StatusOK, cl.post(fenceConfig+"/devices", "device=talks:1", "agent=fence_bmc", settings).Status)
	_, log := cl.awaitTask(decode[string](t, cl.post(fenceConfig+"/devices/talks:1/test")))
	require.Contains(t, log, "login with *** was refused")
	require.Equal(t, http.StatusOK, cl.delete(fenceConfig+"/devices/talks:1").Status)
}

// requireNoPassword searches the answers that the browser has received, and all that the nodes have written: journals,
// access logs, task logs, the history, and the arguments that newBMCCluster saves. Only the database of pmxcfs is left out.
func (c *bmcCluster) requireNoPassword(b *browser) {
	answers := eval[string](b, "answers")
	require.Contains(c.t, answers, "the test has failed for node2")
	require.NotContains(c.t, answers, c.secret)
	require.NotContains(c.t, answers, bed.BMCKey)
	require.NotContains(c.t, c.file(store.FenceFile), c.secret)

	// Each of these shows that one kind of file was searched.
	unseen := map[string]bool{
		"fence\x00device\x00add": true, "chassis\x00power\x00off": true, "the test has failed for node2": true, "switching off node 'node2'": true,
	}
	search := func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || strings.HasPrefix(entry.Name(), "config.db") {
			return nil //nolint:nilerr // files come and go
		}
		data, _ := os.ReadFile(path) // as above
		require.False(c.t, bytes.Contains(data, []byte(c.secret)), "%s has the password", path)
		for text := range unseen {
			if bytes.Contains(data, []byte(text)) {
				delete(unseen, text)
			}
		}
		return nil
	}
	for _, n := range c.Nodes() {
		for _, root := range n.Written() {
			require.NoError(c.t, filepath.WalkDir(root, search))
		}
	}
	require.Empty(c.t, unseen)
}

// addPowerSwitch adds a second device, with another agent, and removes it again. The device is never queried.
func (c *bmcCluster) addPowerSwitch(b *browser) {
	require.NoError(c.t, c.Node(webNode).Layer().Write("/usr/local/sbin/fence_test", c.source("crm/fenceagent/testdata/fence_test"), 0o755))
	b.openFencingTab("Devices")
	b.click(button("Add"))
	b.await(field("ip-of-node1"))
	b.choose("agent", "fence_test")
	b.fill(field("plug-of-node1"), "7")
	require.False(c.t, b.visible(field("ip-of-node1")), "a field of the former agent")
	b.fill(field("device"), "pdu")
	require.True(c.t, b.isDisabled(submitButton), "without the required address")
	b.fill(field("ip"), "switch")
	b.fill(field("password"), "unused")
	b.screenshot("fence-switch")
	b.submit()

	b.doubleClick(rows("devices", "pdu", "password=(hidden)"))
	b.click(css(".x-window .x-form-clear-trigger"))
	b.submit()
	b.awaitGone(rows("devices", "pdu", "password"))

	b.click(rows("devices", "pdu"))
	b.click(button("Try first"))
	b.submit()
	b.waitFor(string(rows("devices")) + `[0].innerText.includes('pdu')`)
	require.Regexp(c.t, "^device pdu fence_test ip=switch\nconnect pdu node=node1 plug=7\ndevice ipmi ", c.file(store.FenceFile))

	b.click(button("Remove"))
	b.submit()
	b.awaitGone(rows("devices", "pdu"))
}

func (c *bmcCluster) showMarkupAsText(b *browser) {
	// The command would refuse so long a user name.
	edited := strings.Replace(c.file(store.FenceFile), "username="+bed.BMCUser, "username='"+injected+"'", 1)
	require.NoError(c.t, c.Node(webNode).Files().Write(store.FenceFile, []byte(edited)))
	b.openFencingTab("Status")
	b.openFencingTab("Devices")
	b.requireInert(rows("devices"))
	for _, shown := range []struct{ row, field, property string }{
		{"fence_ipmilan", "username", "value"},
		{"node3", "username-of-node3", "placeholder"},
	} {
		b.doubleClick(rows("devices", shown.row))
		b.await(field(shown.field))
		require.Equal(c.t, injected, eval[string](b, field(shown.field).js()+"."+shown.property))
		b.requireInert(rows("devices"))
		b.click(cancelButton)
	}
}

func (c *bmcCluster) removeDevice(b *browser) {
	b.click(rows("devices", "node3"))
	b.click(button("Remove"))
	b.await(notice("warning", "'node3' has no device: only its watchdog fences it"))
	b.screenshot("fence-disconnect")
	b.submit()
	b.awaitGone(rows("devices", "node3"))

	b.click(rows("devices", "fence_ipmilan"))
	release := b.holdRequests()
	b.click(button("Remove"))
	require.True(c.t, b.isDisabled(submitButton), "before the warnings are known")
	release()
	b.await(notice("warning", "there is no device: only watchdogs fence"))
	b.submit()
	b.awaitText("There are no fence devices.")
	require.Empty(c.t, c.file(store.FenceFile))
	require.Empty(c.t, c.file(storedBMCFile))
}
