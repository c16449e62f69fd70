//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/node/notify"
)

// The installed daemons restart a VM that has panicked and a container whose command fails, and say so.
func TestDeadGuestsAreRestarted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "ct:200": "n1"})
	n := c.Node("n1")
	for name, script := range map[string]string{
		"/usr/bin/lxc-attach": `shift 4; exec "$@"`,
		notify.DefaultProgram: `(cat; echo) >>/run/notified`,
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(n.Disk(name)), 0o755))
		require.NoError(t, os.WriteFile(n.Disk(name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	require.NoError(t, n.Files().Write("ha/go-policies.cfg", []byte("health: alive\n\tall 1\n\tcommand test ! -e /run/broken\n")))
	c.eventually("the command has succeeded", func() (bool, error) {
		return strings.Contains(c.run("n2", "cat", "/etc/pve/nodes/n1/lrm_status"), "its command succeeds"), nil
	})

	send("USR1")(c, "n1", "vm:100") // its kernel panics
	c.run("n1", "touch", "/run/broken")
	for _, guest := range []string{"vm:100", "ct:200"} {
		c.eventually(guest+" is restarted", func() (bool, error) {
			starts, err := c.Ledger.Starts(guest)
			return starts == 2, err
		})
	}
	c.settle()
	c.historyShows("n1", "vm:100", "health vm:100")
	c.historyShows("n1", "ct:200", "health ct:200")
	notified := c.run("n1", "cat", "/run/notified")
	require.Contains(t, notified, "vm:100 on n1 is dead and is restarted: QEMU reports the state 'guest-panicked'.")
	require.Contains(t, notified, "ct:200 on n1 is dead and is restarted: its command has failed for 120 s (exit status 1).")
	require.Contains(t, c.run("n2", "cat", "/etc/pve/.clusterlog"), "vm:100 on n1 is dead and is restarted")

	// The notification system leaves out a value that it does not have.
	var m struct {
		Template string
		Data     map[string]string
	}
	require.NoError(t, json.NewDecoder(strings.NewReader(notified)).Decode(&m))
	m.Data["cluster-name"] = "added by the helper"
	for _, part := range []string{"subject.txt", "body.txt", "body.html"} {
		text, err := os.ReadFile("../../node/notify/templates/" + m.Template + "-" + part + ".hbs")
		require.NoError(t, err)
		for _, name := range regexp.MustCompile(`{{(.*?)}}`).FindAllStringSubmatch(string(text), -1) {
			require.NotEmpty(t, m.Data[name[1]], "%s in %s", name[1], part)
		}
	}
	c.judge()
}
