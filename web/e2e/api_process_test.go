//go:build e2e

package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These cases of TestAPICalls replace ha-manager with a script, to see how the routes run it.

// commandLines returns the arguments of all processes on the web node.
func (c *cluster) commandLines() string {
	return c.run(webNode, "sh", "-c", `cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' ' '`)
}

func (c *cluster) testCommandEnvironment(t *testing.T) {
	defer c.replaceProgram(haManager, `#!/bin/sh
echo $(readlink /proc/$$/fd/0) $(tr '\0' ' ' </proc/$$/environ) >/root/environment
exec "$0.real" "$@"
`)()
	require.Equal(t, http.StatusOK, c.client(t, auditor).get(prefix+"/status").Status)
	require.ElementsMatch(t,
		[]string{"/dev/null", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "PVE_HA_USER=auditor@pve"},
		strings.Fields(c.run(webNode, "cat", "/root/environment")))
}

func (c *cluster) testBrokenCommand(t *testing.T) {
	cl := c.client(t, auditor)
	for script, reason := range map[string]string{
		"#!/missing\n":            "cannot run " + haManager,
		"#!/bin/sh\necho '{'\n":   "gave no answer",
		"#!/bin/sh\nkill -9 $$\n": "killed by signal 9",
		"#!/bin/sh\nseq 100000 >&2; echo the reason >&2; exit 255\n": "the reason",
	} {
		restore := c.replaceProgram(haManager, script)
		answer := cl.get(prefix + "/status")
		restore()
		requireRefusal(t, answer, http.StatusInternalServerError, reason)
	}
}

func (c *cluster) testConcurrentCalls(t *testing.T) {
	defer c.replaceProgram(haManager, "#!/bin/sh\nsleep 0.2\nexec \"$0.real\" \"$@\"\n")()
	cl, answers := c.client(t, auditor), make(chan response, 12)
	for range cap(answers) {
		go func() { answers <- cl.get(prefix + "/status") }()
	}
	for range cap(answers) {
		require.True(t, decode[struct{ Quorate bool }](t, <-answers).Quorate)
	}
}

// hungCommand survives SIGTERM, and so does its child. A second child leaves the process group and keeps
// the pipes open, as a process that cannot be killed would.
const hungCommand = `#!/bin/sh
setsid sleep 500 &
trap '' TERM
sleep 654 &
trap 'echo terminated >>/root/hung' TERM
echo started >>/root/hung
wait
wait
`

func (c *cluster) testHungCommands(t *testing.T) {
	restore := c.replaceProgram(haManager, hungCommand)
	count := func(event string) int {
		log, _ := os.ReadFile(c.Node(webNode).Disk("root/hung")) // missing until the first command runs
		return strings.Count(string(log), event)
	}
	cl, hung := c.client(t, auditor), make(chan response, 2)
	for i, route := range []string{"/doctor", "/status"} {
		go func() { hung <- cl.get(prefix + route) }()
		c.eventually("the command runs", func() (bool, error) { return count("started") > i, nil })
	}

	for range 10 {
		requireRefusal(t, cl.get(prefix+"/status"), http.StatusServiceUnavailable, "try again")
	}
	c.client(t, admin)
	require.Empty(t, hung, "the refusals and the login must not wait for the hung commands")

	for range cap(hung) {
		requireRefusal(t, <-hung, http.StatusGatewayTimeout, "was stopped")
	}
	require.Equal(t, cap(hung), count("terminated"), "a command gets the chance to release its lock")
	c.eventually("the children are killed", func() (bool, error) { return !strings.Contains(c.commandLines(), "sleep 654"), nil })
	restore()
	require.Equal(t, http.StatusOK, cl.get(prefix+"/status").Status)
}
