//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

func TestUnitsThatSystemdOrPeopleStart(t *testing.T) {
	t.Parallel()
	c := bare(t).found("")
	require.Contains(t, c.refused("node1", "ha-manager add unit:web"), "'web.service'")
	require.Contains(t, c.refused("node1", "ha-manager add unit:none.service"), "no node has a unit none.service")

	c.run("node3", "systemctl enable --now "+web)
	require.Contains(t, c.refused("node1", "ha-manager add unit:"+web), "on node3, web.service is enabled at boot: run 'systemctl disable web.service'")
	c.run("node3", "systemctl disable "+web)
	c.run("node1", "ha-manager add unit:"+web)
	require.Equal(t, "node3", c.protected(web), "it stays where it runs")
	require.Equal(t, 1, c.starts(web))

	c.run("node3", "systemctl kill -s KILL "+web)
	c.eventually("it is restarted", func() bool { return c.starts(web) == 2 })
	c.protected(web)

	c.run("node1", "ha-manager set unit:"+web+" --state stopped")
	c.eventually("it is stopped", func() bool { return c.status().ServiceStatus["unit:"+web].State == ha.Stopped })
	c.run("node2", "systemctl start "+web)
	c.eventually("it is stopped on the wrong node", func() bool {
		out, _ := c.Node("node2").Run("systemctl", "is-active", web)
		return out == "inactive\n"
	})
	require.Contains(t, c.run("node2", "journalctl -u pve-ha-lrm | grep "+web), "node3")

	c.run("node2", "systemctl enable "+web)
	require.Contains(t, c.refused("node2", "ha-manager doctor"), "web.service is enabled at boot")
}

func TestCommands(t *testing.T) {
	t.Parallel()
	c, node := serving(t, false)
	sid := "unit:" + web
	c.eventually("the master has learnt of both starts", func() bool {
		return strings.Contains(c.run(node, "ha-manager status --check || true"), "2 of 2 services started")
	})
	for line, want := range map[string]string{
		"status":               "service " + sid + " (" + node + ", started)",
		"status --check":       "OK",
		"config --type unit":   sid,
		"explain " + sid:       node,
		"simulate --each":      node + ": survived, with 1 recovered",
		"fence status":         "self-fencing timeout: the master",
		"history --local":      sid,
		"metrics":              `id="unit/` + web + `"`,
		"doctor; echo exit $?": "exit 0",
	} {
		out := c.run(node, "set +e; ha-manager "+line)
		t.Logf("%s\n%s", line, out)
		require.Contains(t, out, want, line)
	}

	target := c.other(node)
	c.run(node, "ha-manager rules add node-affinity home --resources "+sid+" --nodes "+target)
	c.eventually("the rule moves it", func() bool { return c.place(web) == target })
	c.run(node, "ha-manager crm-command node-maintenance enable "+target)
	c.eventually("maintenance moves it", func() bool { return c.place(web) != target && c.place(web) != "" })
	c.run(node, "ha-manager crm-command node-maintenance disable "+target)
	c.eventually("it returns", func() bool { return c.place(web) == target })

	c.run(node, "ha-manager policy add order shop --services "+sid+" --after unit:"+db)
	c.run(node, "ha-manager set "+sid+" --state stopped; ha-manager set unit:"+db+" --state stopped")
	c.eventually("both are stopped", func() bool { return c.place(web)+c.place(db) == "" })
	c.everywhere("mkdir /etc/systemd/system/db@.service.d; printf '[Service]\\nExecStartPre=sleep 5\\n' >/etc/systemd/system/db@.service.d/slow.conf; systemctl daemon-reload")
	c.run(node, "ha-manager set unit:"+db+" --state started; ha-manager set "+sid+" --state started")
	c.protected(web)
	c.protected(db)
	require.True(t, c.noted(web, "started").After(c.noted(db, "started").Add(-time.Second)), "web waits for the slow one")
}

func TestShutdownMovesTheUnitsAway(t *testing.T) {
	t.Parallel()
	c, node := serving(t, false)
	c.put(store.DatacenterFile, "ha: shutdown_policy=migrate\n")
	c.run(node, "systemd-run --on-active=1 --timer-property=AccuracySec=10ms systemctl poweroff")
	require.NoError(t, c.Node(node).WaitOff(lab.Patience()))
	c.gone[node] = true
	require.NotEqual(t, node, c.protected(web))
	require.Zero(t, c.Node(node).WatchdogFired())
	require.False(t, c.loggedAnywhere("before it expired (by "), "nothing had to be fenced")
}

// No policy lets a unit fail or the node be reset. With "freeze" it waits for its node.
func TestRebootWithEachPolicy(t *testing.T) {
	t.Parallel()
	c, _ := serving(t, false)
	for _, policy := range []string{"conditional", "freeze", "failover", "migrate"} {
		c.put(store.DatacenterFile, "ha: shutdown_policy="+policy+"\n")
		node, before := c.protected(web), c.starts(web)
		first := c.Node(node).Leader()
		c.run(node, "systemd-run --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot")
		c.eventually(node+" has rebooted, and web was started again", func() bool {
			return c.Node(node).Leader() != first && c.starts(web) > before &&
				strings.Count(c.anywhere("pve-ha-etcd status"), " online\n") == len(names)
		})
		if policy == "migrate" {
			c.eventually("web returns", func() bool { return c.place(web) == node })
		}
		if now := c.protected(web); policy != "failover" {
			require.Equal(t, node, now, policy)
		}
		c.protected(db)
	}
	require.False(t, c.loggedAnywhere("unable to start service"))
}

func TestUpgradeAndALeaveStopNothing(t *testing.T) {
	t.Parallel()
	c, node := serving(t, false)
	for _, name := range names {
		c.run(name, "dpkg -i "+debInside)
	}
	c.outlast()
	require.Equal(t, 2, c.starts(web)+c.starts(db))

	require.Contains(t, c.refused(node, "pve-ha-etcd leave"), web)
	c.moves(c.protected(db))
	require.Contains(t, c.refused(node, "systemctl restart watchdog-mux"), "Operation refused")
	c.run(node, "pve-ha-etcd leave")
	c.eventually("watchdog-mux has ended in good order", func() bool {
		return strings.TrimSpace(c.run(node, "systemctl show --property ActiveState --value watchdog-mux")) == "inactive"
	})
	c.run(node, "systemctl enable --now pve-ha-metrics.timer; dpkg --purge pve-ha-go-etcd")
	require.Empty(t, c.run(node, "systemctl list-units --all --no-legend 'pve-ha-metrics.timer'; find /etc/systemd -name 'pve-ha-*'"))
	c.gone[node] = true
	c.outlast()
	require.Zero(t, c.Node(node).WatchdogFired())
	require.NotContains(t, c.anywhere("pve-ha-etcd status"), node)
}

func TestClientWithoutACertificateIsRefused(t *testing.T) {
	t.Parallel()
	c := bare(t).found("")
	var ports []string
	for line := range strings.Lines(c.run("node1", "ss -Hltnp | grep pve-ha-etcd")) {
		address := strings.Fields(line)[3]
		ports = append(ports, address[strings.LastIndex(address, ":"):])
	}
	require.Subset(t, ports, []string{":2379", ":2380"})
	for _, port := range ports {
		require.Contains(t, c.refused("node2", bed.StandIns+"fetch https://node1"+port+"/version"), "certificate", port)
		require.NotContains(t, c.refused("node2", bed.StandIns+"fetch http://node1"+port+"/version"), "etcdserver", port)
	}
}
