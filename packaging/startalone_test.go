//go:build deb

package packaging

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

const pairWithQDevice = `nodelist {
  node {
    name: n1
    nodeid: 1
  }
  node {
    name: n2
    nodeid: 2
  }
}
quorum {
  device {
    model: net
    votes: 1
  }
}
`

const startAlonePrompt = "Set start-alone?"

// onTerminal runs the command $1 on a pseudo-terminal. If that shows $2, it enters the line $3, unless that is empty.
const onTerminal = `cd "$(mktemp -d)"
mkfifo keys
touch screen
script --quiet --return --flush --command "$1" screen <keys &
exec 3>keys
while kill -0 $! 2>/dev/null && ! grep -qF "$2" screen; do sleep 0.2; done
[ -z "$3" ] || echo "$3" >&3
wait $!`

// attend runs a command line on a terminal, answers the question of start-alone, and returns what the terminal has shown.
func (c *cluster) attend(node, line, answer string) string {
	c.t.Helper()
	return c.run(node, "env", "-u", "DEBIAN_FRONTEND", "sh", "-ec", onTerminal, "sh", line, startAlonePrompt, answer)
}

func TestPairIsAskedForStartAlone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, []string{"n1", "n2"}, map[string]string{"vm:100": "n1", "vm:101": "n2"})
	require.NoError(t, c.files().Write(store.CorosyncFile, []byte(pairWithQDevice)))
	install, upgrade := "apt-get install -y "+nativeFile(firstNative), "apt-get install -y "+nativeFile(secondNative)

	shown := c.attend("n1", "DEBIAN_FRONTEND=noninteractive "+install, "")
	require.Contains(t, shown, "a choice is open")
	require.NotContains(t, shown, startAlonePrompt)
	require.NotContains(t, c.shell("n2", "env -u DEBIAN_FRONTEND "+install), startAlonePrompt, "without a terminal")

	shown = c.attend("n1", "pve-ha-switch go", "")
	require.Contains(t, shown, startAlonePrompt)
	require.Contains(t, shown, "start-alone is not set", "nobody has answered")
	require.Regexp(t, `start-alone +0 \(default\)`, c.run("n2", "ha-manager", "fence", "options", "show"))

	shown = c.attend("n1", upgrade, "yes")
	t.Log(shown)
	require.Contains(t, shown, "'start-alone: 1' is recommended")
	require.Regexp(t, `start-alone +1\n`, c.run("n2", "ha-manager", "fence", "options", "show"))

	require.NotContains(t, c.attend("n2", upgrade, ""), "start-alone", "the choice is made")
	c.settle()
	c.judge()
}
