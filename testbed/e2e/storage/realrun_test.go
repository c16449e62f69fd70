//go:build e2e && real

package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// scenario runs a subtest on the cluster, and leaves it without guests, a run or a maintenance.
func (c *cluster) scenario(name string, test func(*cluster)) {
	c.t.Run(name, func(t *testing.T) {
		own := &cluster{Cluster: c.Cluster, t: t, server: c.server}
		require.NoError(t, os.RemoveAll(c.Shared("notifications")))
		t.Cleanup(func() {
			if t.Failed() {
				own.abandonRun()
			}
			own.removeGuests()
		})
		test(own)
		own.requireNoReset()
	})
}

func (c *cluster) abandonRun() {
	c.t.Log(c.ask(spare, "status"))
	c.run(spare, "systemctl", "stop", "pve-ha-drain")
	for _, node := range names {
		c.ask(spare, "node", "return", node, "--forget")
		c.ask(spare, "crm-command", "node-maintenance", "disable", node)
	}
}

// command runs ha-manager on the spare node, and logs what it prints.
func (c *cluster) command(args ...string) (string, error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*lab.Patience()) // for a drain, a reboot and a return
	defer cancel()
	out, err := c.Node(spare).RunContext(ctx, append([]string{"ha-manager"}, args...)...)
	c.t.Logf("ha-manager %s\n%s", strings.Join(args, " "), out)
	return out, err
}

// succeeds runs a command that must exit with 0.
func (c *cluster) succeeds(args ...string) {
	c.t.Helper()
	_, err := c.command(args...)
	require.NoError(c.t, err)
}

// fails runs a command that must exit with 1, and returns its output.
func (c *cluster) fails(args ...string) string {
	c.t.Helper()
	out, err := c.command(args...)
	require.ErrorContains(c.t, err, ": exit status 1:")
	return out
}

// runReport is the key "run" of cluster reboot --status.
type runReport struct {
	State, Node   string
	Reasons, Down []string
}

func (r runReport) why() string { return strings.Join(r.Reasons, "\n") }

func (c *cluster) runReport() runReport {
	c.t.Helper()
	out := c.run(spare, "sh", "-c", "ha-manager cluster reboot --status --json 2>/dev/null || true")
	var answer struct{ Run runReport }
	require.NoError(c.t, json.Unmarshal([]byte(out), &answer), out)
	return answer.Run
}

// halts runs a command whose run must halt. The timeout of a run is longer than the patience of a test, so it has to
// halt for a cause.
func (c *cluster) halts(args ...string) runReport {
	c.t.Helper()
	c.fails(append(args, "--timeout", "2h")...)
	report := c.runReport()
	require.Equal(c.t, "halted", report.State)
	return report
}

// awaitRun waits until the report is as wanted. Until then, the run must be running.
func (c *cluster) awaitRun(what string, wanted func(runReport) bool) {
	c.t.Helper()
	c.eventually(what, func() (bool, error) {
		report := c.runReport()
		if wanted(report) {
			c.t.Logf("%+v", report)
			return true, nil
		}
		require.Equal(c.t, "running", report.State, "before %s: %s", what, report.why())
		time.Sleep(time.Second)
		return false, fmt.Errorf("the report is %+v", report)
	})
}

func (c *cluster) awaitState(state string) {
	c.t.Helper()
	c.awaitRun("the run is "+state, func(r runReport) bool { return r.State == state })
	c.succeeds("cluster", "reboot", "--status")
}

// awaitWaiting waits until the run says that it waits for something that matches the pattern.
func (c *cluster) awaitWaiting(pattern string) {
	c.t.Helper()
	reason := regexp.MustCompile(pattern)
	c.awaitRun("the run waits for "+pattern, func(r runReport) bool { return r.State == "running" && reason.MatchString(r.why()) })
}

// keepsWaiting checks for some time that the run neither ends nor halts.
func (c *cluster) keepsWaiting(duration time.Duration) {
	c.t.Helper()
	end := time.Now().Add(duration)
	c.awaitRun("the end of the wait", func(r runReport) bool { return r.State == "running" && time.Now().After(end) })
}

// awaitNotification waits for a notification that contains the text.
func (c *cluster) awaitNotification(text string) {
	c.t.Helper()
	c.eventually("a notification about "+text, func() (bool, error) {
		return strings.Contains(strings.Join(c.notifications(), ""), text), nil
	})
}

// awaitHold waits until a node runs "hold NAME", and returns a function that lets it continue.
func (c *cluster) awaitHold(name string) (release func()) {
	c.t.Helper()
	c.eventually("the hold of "+name, func() (bool, error) {
		_, err := os.Stat(c.Shared(name))
		return true, err
	})
	release = func() { require.NoError(c.t, os.RemoveAll(c.Shared(name))) }
	c.t.Cleanup(release)
	return release
}

// lastTask returns the latest task of Proxmox VE of that type for a guest.
func (c *cluster) lastTask(kind string, g *guest) span {
	c.t.Helper()
	upid := fmt.Sprintf(` task (UPID:\S+:%s:%d:)`, kind, g.id)
	tasks := c.spans(regexp.MustCompile("> starting"+upid), regexp.MustCompile("> end"+upid))
	require.NotEmpty(c.t, tasks, "the tasks %s of %s", kind, g.sid())
	return tasks[len(tasks)-1]
}

// awaitBoots waits until each journal shows the end of the latest boot. A run without guests does not wait for that.
func (c *cluster) awaitBoots() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.eventually("the boot of "+n.Name, func() (bool, error) {
			journal, err := n.Log()
			return strings.LastIndex(journal, "Startup finished") > strings.LastIndex(journal, "Stopped target multi-user"), err
		})
	}
}

// rebooted returns the nodes that have rebooted, in that order.
func (c *cluster) rebooted() (nodes []string) {
	c.t.Helper()
	c.awaitBoots()
	for _, reboot := range c.spans(rebootBegins, rebootEnds) {
		nodes = append(nodes, reboot.subject)
	}
	return nodes
}

// requireNoReset checks that no watchdog has fired.
func (c *cluster) requireNoReset() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		require.Zero(c.t, n.WatchdogFired(), "%s was reset", n.Name)
	}
}

// idList returns the value of an option such as --stop.
func idList(guests ...*guest) string {
	var ids []string
	for _, g := range guests {
		ids = append(ids, g.vmid())
	}
	return strings.Join(ids, ",")
}
