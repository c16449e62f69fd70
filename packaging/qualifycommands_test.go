//go:build deb

package packaging

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// hostCommand is a command on pvehost, and the action of the test bed for it. The pattern captures the VMID.
type hostCommand struct {
	pattern string
	action  func(h *bed.Host, vmid string) error
}

var hostCommands = []hostCommand{
	{`qm stop (\d+)`, (*bed.Host).Stop},
	{`qm start (\d+)`, (*bed.Host).Start},
	{`ip link set tap(\d+)i0 down`, (*bed.Host).TapDown},
	{`ip link set tap(\d+)i0 up`, (*bed.Host).TapUp},
}

// nodeCommand is a command on a node, and how the reader of the page uses it.
type nodeCommand struct {
	pattern string
	use     func(c *nestedCluster, node string, command *pageCommand)
}

// logCommands also show what has happened in earlier steps.
const logCommands = `ha-manager history node\d|journalctl -b -u pve-ha-lrm --no-pager`

var nodeCommands = []nodeCommand{
	{logCommands, (*nestedCluster).repeat},
	{`pve-ha-switch status`, (*nestedCluster).repeat},
	{`ha-manager (status|watchdog status|cluster reboot --status)`, (*nestedCluster).repeat},

	{`apt (install|purge) -y \S+`, (*nestedCluster).once},
	{`pve-ha-switch perl`, (*nestedCluster).once},
	{`ha-manager cluster reboot --dry-run`, (*nestedCluster).once},
	{`ha-manager node (drain|return) node\d`, (*nestedCluster).once},
	{`ha-manager fence (device test \w+|drill node\d --yes)`, (*nestedCluster).once},
	{`ha-manager migrate vm:\d+ node\d`, (*nestedCluster).once},
	{`systemctl kill .* pve-ha-lrm`, (*nestedCluster).once},
	{`sleep \d+`, (*nestedCluster).once},

	{`ha-manager fence device add .* password=- .*`, (*nestedCluster).withPassword},
	{`ha-manager (cluster reboot --settle 30|watchdog drill --yes)`, (*nestedCluster).untilNodeGoesDown},
	{`ha-manager doctor`, (*nestedCluster).showWarnings},
	{`ha-manager report \S+`, (*nestedCluster).saveReport},
}

// submatches returns nil unless a pattern matches the whole command.
func (c *pageCommand) submatches(pattern string) []string {
	return regexp.MustCompile("^(?:" + pattern + ")$").FindStringSubmatch(c.line)
}

// nodes returns those that the prompt names.
func (c *pageCommand) nodes() []string {
	if c.prompt == "each" {
		return nestedNodes
	}
	if slices.Contains(nestedNodes, c.prompt) {
		return []string{c.prompt}
	}
	return nil
}

// translate returns what the test does for a command.
func translate(command *pageCommand) (func(*nestedCluster), error) {
	for _, known := range hostCommands {
		match := command.submatches(known.pattern)
		if match != nil && command.prompt == bed.HostName && command.expected == nil {
			return func(c *nestedCluster) {
				c.t.Logf("%s# %s", command.prompt, command.line)
				require.NoError(c.t, known.action(c.host, match[1]))
			}, nil
		}
	}
	for _, known := range nodeCommands {
		if command.submatches(known.pattern) != nil && command.nodes() != nil {
			return func(c *nestedCluster) {
				for _, node := range command.nodes() {
					c.awaitBoot(node)
					known.use(c, node, command)
				}
			}, nil
		}
	}
	return nil, fmt.Errorf("the test does not understand %s# %s", command.prompt, command.line)
}

// inTerminal gets a command line and the keys to type. The terminal is wide enough for every line, and has no pager.
const inTerminal = `cd /root; printf %s "$1" | HOME=/root SHELL=/bin/bash TERM=dumb script -qec "stty cols 500 rows 50; $0" /dev/null`

// overwritten matches what a terminal does not keep of a line.
var overwritten = regexp.MustCompile(`(?m)^.*\r`)

// enter runs a command line in a terminal of root.
func (c *nestedCluster) enter(node, line, keys string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lab.Patience())
	defer cancel()
	out, err := c.Node(node).RunContext(ctx, "sh", "-c", inTerminal, line, keys)
	out = strings.ReplaceAll(out, "\r\n", "\n")
	return overwritten.ReplaceAllString(out, ""), err
}

func (c *nestedCluster) show(node string, command *pageCommand, out string) {
	c.t.Logf("%s %s# %s\n%s", time.Now().Format(time.TimeOnly), node, command.line, out)
}

func (c *nestedCluster) awaitBoot(node string) {
	c.eventually("the boot of "+node, func() (bool, error) {
		state, _ := c.Node(node).Run("systemctl", "is-system-running", "--wait") // it fails for "degraded"
		return state == "running\n" || state == "degraded\n", nil
	})
}

// repeatPause is the time between two uses of a command that only shows something.
const repeatPause = 2 * time.Second

func (c *nestedCluster) repeat(node string, command *pageCommand) {
	require.NotEmpty(c.t, command.expected, "the page does not say what %q has to show", command.line)
	c.eventually(command.line, func() (bool, error) {
		out, err := c.enter(node, command.line, "")
		if missing := command.missingFrom(out); err == nil && missing != nil {
			err = fmt.Errorf("%q is missing from:\n%s", missing, out)
		}
		if err != nil {
			time.Sleep(repeatPause)
			return false, err
		}
		c.show(node, command, out)
		return true, nil
	})
}

func (c *nestedCluster) once(node string, command *pageCommand) { c.succeed(node, command, "") }

func (c *nestedCluster) withPassword(node string, command *pageCommand) {
	c.succeed(node, command, c.password+"\n")
}

func (c *nestedCluster) succeed(node string, command *pageCommand, keys string) {
	out, err := c.enter(node, command.line, keys)
	c.show(node, command, out)
	require.NoError(c.t, err)
	require.Empty(c.t, command.missingFrom(out), "missing from the output")
}

// untilNodeGoesDown is for a command that may be cut off before it has an exit status. The test then gets no output.
func (c *nestedCluster) untilNodeGoesDown(node string, command *pageCommand) {
	require.Empty(c.t, command.expected, "the test cannot see the output of %q", command.line)
	boot := c.Node(node).Leader()
	out, err := c.enter(node, command.line, "")
	c.show(node, command, out)
	require.NotContains(c.t, fmt.Sprint(err), "exit status")
	c.eventually(node+" goes down", func() (bool, error) { return c.Node(node).Leader() != boot, nil })
}

// showWarnings expects the exit status of doctor for warnings, without a critical finding.
func (c *nestedCluster) showWarnings(node string, command *pageCommand) {
	out, err := c.enter(node, command.line, "")
	c.show(node, command, out)
	require.ErrorContains(c.t, err, "exit status 1:")
}

// saveReport checks that the report has the parts that show how the steps went.
func (c *nestedCluster) saveReport(node string, command *pageCommand) {
	c.once(node, command)
	file := "/root/" + command.submatches(`.* (\S+)`)[1]
	for _, member := range []string{"cluster.history", "doctor.txt", "pveversion.txt", "journal.txt"} {
		require.NotEmpty(c.t, c.run(node, "bash", "-c", "tar -xzOf "+file+" "+member), member)
	}
}
