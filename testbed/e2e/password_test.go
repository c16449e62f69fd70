//go:build e2e

package e2e

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/recorder"
	"pveha/testbed/e2e/bed"
)

// newPassword returns a password that is in no program, with characters that need quotes.
func newPassword() string { return rand.Text()[:10] + "$=;" }

// requireNoPassword ends every test with devices. It searches the journals, the manager
// status, and every file that the nodes have written, whoever may read it. The database
// of pmxcfs is left out: it is where fence.cfg is stored.
func (c *fenced) requireNoPassword() {
	secret := []byte(c.password[:10])
	status, err := c.status()
	require.NoError(c.t, err)
	require.NotContains(c.t, string(status.Encode()), string(secret))
	searched := 0
	for _, n := range c.Nodes() {
		for _, root := range n.Written() {
			_ = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
				if err == nil && e.Type().IsRegular() && !strings.HasPrefix(e.Name(), "config.db") {
					data, _ := os.ReadFile(path) // files come and go
					require.False(c.t, bytes.Contains(data, secret), "%s has the password", path)
					searched++
				}
				return nil
			})
		}
	}
	require.Greater(c.t, searched, len(names))
}

// spy takes the place of ipmitool. At the worst moment, before the real one can overwrite
// its arguments, it saves what /proc shows of all processes, and what another user can read
// through the descriptors of the agent.
const spy = `#!/bin/sh
{
	cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ
	setpriv --reuid=65534 --regid=65534 --clear-groups sh -c "cat /proc/$PPID/fd/3 /proc/$PPID/fd/4"
	echo "core limit $(ulimit -H -c), filter $(cat /proc/self/coredump_filter)"
} >>/var/tmp/spy 2>&1
exec /usr/bin/ipmitool.real "$@"
`

func TestDevicePasswordStaysSecret(t *testing.T) {
	t.Parallel()
	c := newFenced(t, "hardware", leaveOff, func(c *fenced) string { return strings.Replace(oneBMC(c), "lanplus", "lanplus verbose", 1) })
	master, node := c.master(), c.victim(false)
	c.run(master, "sh", "-ec", `cd /usr/bin; mv ipmitool ipmitool.real; printf %s "$0" >ipmitool; chmod +x ipmitool`, spy)

	require.Equal(t, "ipmi: on\n", c.run(master, "sh", "-c", "ha-manager fence test "+node+" 2>/dev/null"))
	cut := time.Now()
	c.recovers(node, (*cluster).Cut, fence.ByDevice)

	seen := c.run(master, "cat", "/var/tmp/spy")
	require.Contains(t, seen, "chassis\x00power\x00off", "the spy has seen the arguments")
	require.NotContains(t, seen, c.password)
	require.NotContains(t, seen, bed.BMCKey)
	// The agents inherit both settings from the CRM, and from ha-manager.
	require.Equal(t, strings.Count(seen, "core limit"), strings.Count(seen, "core limit 0, filter 00000000"))
	require.Equal(t, "00000000\n", c.run(master, "cat", "/proc/"+c.pid(master, "pve-ha-crm")+"/coredump_filter"))
	require.Equal(t, "640\n", c.run(master, "stat", "-c", "%a", "/etc/pve/"+store.FenceFile))

	// The search at the end has the recorder's files, which know of a change of the devices and of
	// their steps. What is read from them is searched here, in case they are encoded.
	require.NoError(t, c.Node(master).Files().Write(store.FenceFile, []byte(oneBMC(c))))
	c.eventually("the record of the change", func() (bool, error) {
		return slices.ContainsFunc(c.history(master), func(l timeline.Line) bool {
			return l.What == timeline.Config && strings.Contains(l.Text, "fence.cfg") && l.Time.After(cut)
		}), nil
	})
	for _, name := range []string{master, other(master, node)} {
		c.run(name, "ha-manager", "history", "--export", "/var/tmp/export")
		file, err := os.Open(c.Node(name).Disk("var/tmp/export"))
		require.NoError(t, err)
		events, err := recorder.Decode(file, recorder.Filter{})
		require.NoError(t, errors.Join(err, file.Close()))
		text, err := json.Marshal(events)
		require.NoError(t, err)
		require.Contains(t, string(text), ha.FenceOff)
		require.NotContains(t, string(text), c.password[:10])
		require.NotContains(t, string(text), bed.BMCKey)
	}
}
