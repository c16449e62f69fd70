//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// leaving is a guest that delays the shutdown of its node.
type leaving struct {
	policy string
	begin  func(c *cluster) // with the guest vm:100 on n1
	verb   string           // systemctl command
	end    func(c *cluster) // after the shutdown of the node
	said   string           // about the guest, in the journal
}

var departures = map[string]leaving{
	"that may go nowhere": {
		policy: "migrate", verb: "reboot",
		begin: func(c *cluster) {
			c.run("n1", "ha-manager", "rules", "add", "node-affinity", "pin", "--resources", "vm:100", "--nodes", "n1", "--strict", "1")
		},
		said: "reboot waits for service 'vm:100': no other node can take it so far",
	},
	"that is locked": {
		policy: "failover", verb: "reboot",
		begin: func(c *cluster) { require.NoError(c.t, c.setLock("n1", "vm:100", "lock: backup\n")) },
		said:  "reboot waits for service 'vm:100': it is locked (backup)",
	},
	"that has just left": {
		policy: "failover", verb: "reboot",
		begin: func(c *cluster) {
			require.NoError(c.t, c.Ledger.SetBehaviour("vm:100", "tail 3"))
			c.run("n1", "ha-manager", "migrate", "vm:100", "n2")
			c.eventually("the guest has left", func() (bool, error) {
				place, err := c.Ledger.Place("vm:100")
				return place == "n2", err
			})
		},
	},
	"while quorum goes": {
		policy: "conditional", verb: "poweroff",
		begin: func(c *cluster) { require.NoError(c.t, c.Cut("n1")) },
		end:   func(c *cluster) { require.NoError(c.t, c.Mend("n1")) },
	},
}

// setLock puts a line at the start of a guest's configuration, and removes an existing
// line of the same kind.
func (c *cluster) setLock(node, guest, line string) error {
	files, err := c.files()
	if err != nil {
		return err
	}
	config, err := files.Read(configOf(node, guest))
	if err != nil {
		return err
	}
	_, rest, locked := strings.Cut(string(config), "\n")
	if !strings.HasPrefix(string(config), "lock:") || !locked {
		rest = string(config)
	}
	return files.Write(configOf(node, guest), []byte(line+rest))
}

// A node shuts down completely, whatever its guest does. The watchdog must not be
// needed, and the guest was shut down.
func TestNodeGoesDownWithAGuest(t *testing.T) {
	t.Parallel()
	for name, d := range departures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n2"}, "ha: shutdown_policy="+d.policy)
			node := c.Node("n1")
			before := node.Leader()
			d.begin(c)
			c.run("n1", "systemctl", "--no-block", d.verb)
			c.eventually("n1 is down", func() (bool, error) { return node.Leader() != before, nil })
			require.True(t, node.WatchdogFired().IsZero(), "it was reset")
			notes, err := c.Ledger.Notes()
			require.NoError(t, err)
			last := ""
			for _, n := range notes {
				if n.Guest == "vm:100" && n.Node == "n1" {
					last = n.What
				}
			}
			require.Contains(t, []string{"stopped", "post-stop", "post-start"}, last, "the guest was not shut down on n1")
			log, err := node.Log()
			require.NoError(t, err)
			require.Contains(t, log, d.said)
			if d.end != nil {
				d.end(c)
				require.NoError(t, c.Boot("n1"))
			}
			c.eventually("n1 is back", func() (bool, error) { return node.On(), nil })
			c.eventually("no lock is left", func() (bool, error) {
				return slices.ContainsFunc(names, func(name string) bool { return c.setLock(name, "vm:100", "") == nil }), nil
			})
			c.settle()
		})
	}
}

// A live migration ends long after its switchover: both nodes have a QEMU process, but
// the guest runs on only one node, which protects it.
func TestMigrationThatEndsSlowly(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	require.NoError(t, c.Ledger.SetBehaviour("vm:100", "tail 20"))
	c.run("n1", "ha-manager", "migrate", "vm:100", "n2")
	c.eventually("the guest runs on n2", func() (bool, error) {
		place, err := c.Ledger.Place("vm:100")
		return place == "n2", err
	})
	require.NotEmpty(t, c.run("n1", "pgrep", "-f", "qemu-system-standin -id 100"))
	require.Contains(t, c.run("n1", "ha-manager", "status"), "lrm n2 (active")
	c.settle()
	require.Equal(t, 1, c.starts()["vm:100"])
}
