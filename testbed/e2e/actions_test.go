//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// logged waits until the LRM of a node has logged a text.
func (c *cluster) logged(node, text string) {
	c.t.Helper()
	c.eventually(node+" logs "+text, func() (bool, error) {
		out, err := c.Node(node).Run("journalctl", "-t", "pve-ha-lrm", "-o", "cat")
		return strings.Contains(out, text), err
	})
}

// stopped waits until a guest is stopped. It must not go to state error.
func (c *cluster) stopped(guest string) {
	c.t.Helper()
	state := ha.Started
	c.eventually(guest+" is stopped", func() (done bool, err error) {
		state, err = c.state(guest)
		return state == ha.Stopped || state == ha.Error, err
	})
	require.Equal(c.t, ha.Stopped, state)
	require.Empty(c.t, c.place(guest))
}

// arrives waits until a guest runs on a node, and all is in order.
func (c *cluster) arrives(guest, node string) {
	c.t.Helper()
	c.eventually(guest+" runs on "+node, func() (bool, error) { return c.place(guest) == node, nil })
	c.settle()
}

func TestMoveHasOptionsAndACheckedTarget(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "ct:200": "n1"})
	options := func() (taken []string) {
		notes, err := c.Ledger.Notes()
		require.NoError(t, err)
		for _, n := range notes {
			if option, ok := strings.CutPrefix(n.What, bed.NoteOption); ok {
				taken = append(taken, n.Guest+" "+option)
			}
		}
		return taken
	}
	c.run("n1", "ha-manager", "migrate", "vm:100", "n2", "--with-conntrack-state", "1")
	c.arrives("vm:100", "n2")
	require.Equal(t, []string{"vm:100 with-conntrack-state=1"}, options())

	require.NoError(t, c.Ledger.Set(bed.SettingOldNode, "n3"))
	c.run("n1", "ha-manager", "migrate", "ct:200", "n3")
	c.logged("n1", "service ct:200 not moved - node 'n3' runs Proxmox VE 9.2.1")
	c.settle()
	require.Equal(t, "n1", c.place("ct:200"))
	require.Equal(t, 1, c.starts()["ct:200"], "it was never stopped")

	require.NoError(t, c.Ledger.Set(bed.SettingVersion, "9.2"))
	c.run("n1", "ha-manager", "migrate", "vm:100", "n3", "--with-conntrack-state", "1")
	c.arrives("vm:100", "n3")
	c.logged("n2", "migration option 'with-conntrack-state' is left out")
	require.Len(t, options(), 1)
}

func TestStopMeetsAReboot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"ct:200": "n1", "ct:201": "n1"})
	for _, guest := range c.guests {
		require.NoError(t, c.Ledger.SetBehaviour(guest, "linger"))
		send("INT")(c, "n1", guest)
	}
	c.run("n1", "ha-manager", "set", "ct:200", "--state", "stopped")
	c.run("n1", "ha-manager", "relocate", "ct:201", "n2")
	c.stopped("ct:200")
	c.guests = []string{"ct:201"}
	c.arrives("ct:201", "n2")
	c.logged("n1", "service ct:200 was rebooted")
	c.logged("n1", "service ct:201 was rebooted")
}

// The server of actions ends with a reload, a stop and a start of the LRM. Without one, actions
// wait for the end of an upgrade.
func TestActionsWhilePackagesChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n1"})
	c.run("n1", "ha-manager", "set", "vm:100", "--max_restart", "0", "--max_relocate", "0")
	crash := happening{guest: "vm:100", begin: send("KILL")}
	serves := func() bool { _, err := c.Node("n1").Run("pgrep", "-f", "guest-action serve"); return err == nil }
	gone := func() { c.eventually("the server has ended", func() (bool, error) { return !serves(), nil }) }
	reload := func() { c.run("n1", "systemctl", "kill", "--kill-whom=main", "--signal=HUP", "pve-ha-lrm") }
	require.True(t, serves())
	require.NoError(t, c.Ledger.Set(bed.SettingStorage, "acme"))
	require.NoError(t, c.Ledger.SetBehaviour("vm:100", "storage acme"))
	reload()
	c.logged("n1", "received signal HUP")
	c.comesBack("n1", crash)

	require.True(t, serves())
	c.run("n1", "systemctl", "stop", "pve-ha-lrm")
	gone()
	c.run("n1", "sh", "-c", `setsid perl -MIO::Socket::UNIX -e '
		my $s = IO::Socket::UNIX->new(Local => $ARGV[1], Listen => 9) or die; fork and exit;
		open(STDIN, "<&", $s); exec($ARGV[0], "serve", $ARGV[1])' `+
		bed.ActionProgram+` /run/pve-ha-lrm/guests/guest-action.socket >/dev/null 2>&1`) // as an earlier release leaves it
	left := ""
	c.eventually("a server that is left", func() (bool, error) {
		left, _ = c.Node("n1").Run("pgrep", "-f", "guest-action serve")
		return left != "", nil
	})
	c.run("n1", "systemctl", "start", "pve-ha-lrm")
	c.eventually("it has ended", func() (bool, error) {
		_, err := c.Node("n1").Run("test", "-d", "/proc/"+strings.TrimSpace(left))
		return err != nil, nil
	})
	c.settle()

	require.NoError(t, c.Ledger.Set(bed.SettingUnpacking, "yes"))
	reload()
	gone()
	c.run("n1", "ha-manager", "set", "vm:101", "--state", "stopped")
	crash.begin(c, "n1", "vm:100")
	c.logged("n1", "service 'vm:100' waits for the API")
	c.logged("n1", "service 'vm:101' waits for the API")
	require.NoError(t, c.Ledger.Set(bed.SettingUnpacking, ""))
	c.stopped("vm:101")
	c.guests = []string{"vm:100"}
	c.arrives("vm:100", "n1")
}

func TestMoveWaitsForItsTarget(t *testing.T) {
	t.Parallel()
	for name, perlDaemons := range map[string][]string{"own master": nil, "Perl master": {"pve-ha-crm"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			perl := map[string][]string{"n1": perlDaemons, "n2": perlDaemons, "n3": perlDaemons}
			c := newDrainCluster(t, drainSetup{inHA: map[string]string{"vm:100": "n1"}, perl: perl})
			target := other("n1", c.master())
			c.succeeds("n1", "crm-command node-maintenance enable --wait "+target)
			_, err := c.manager("n1", "migrate vm:100 "+target)
			require.ErrorContains(t, err, "it is in maintenance")

			c.succeeds("n1", "crm-command node-maintenance disable "+target)
			c.succeeds("n1", "migrate vm:100 "+target)
			c.arrives("vm:100", target)
			c.judge()
		})
	}
}
