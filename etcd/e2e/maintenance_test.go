//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestMaintenanceOfGroups(t *testing.T) {
	t.Parallel()
	const node = "node1"
	c := machines(t)
	require.NoError(t, c.AddDisk(256<<20))
	c.follow(webRecipe, t.Logf)
	c.follow(databaseRecipe, t.Logf)
	s := c.watch(database, site)
	s.settled()
	s.relocate(node)
	home := func(other string) bool { return other == node }

	c.run(node, "cd /usr/lib/postgresql/15/bin; cp -p postgres new; mv new postgres")
	require.Contains(t, c.refused(node, "ha-manager doctor"), "unit-outdated")
	// The installed version is made to look older than that of the mirror.
	c.run(node, "sed -i '/^Package: postgresql-15$/,/^$/s/^Version: .*/&~/' /var/lib/dpkg/status")
	c.follow(upgradeRecipe, t.Logf)
	require.Contains(t, c.run(node, "cat /var/log/dpkg.log"), " upgrade postgresql-15")
	s.on("back after the maintenance", home)
	require.NotContains(t, c.run(node, "ha-manager doctor || true"), "unit-outdated")

	gaps := s.outage(func() {
		c.run(node, "systemd-run --unit=shell --working-directory=/ sh -c 'cd /srv/db; exec sleep inf'")
		c.run(node, "ha-manager crm-command node-maintenance enable "+node)
		c.eventually("the journal names the process", func() bool { return c.logged(node, `/srv/db is in use by "sleep" (PID `) })
		require.Equal(t, node, s.settled(), "the group is back at its disk")
	})
	t.Logf("a busy mount in maintenance: no answer from PostgreSQL for %v", gaps[0])
	require.Equal(t, ha.NodeMaintenance, c.status().NodeStatus[node])
	require.Equal(t, "1\n", c.run(node, "journalctl -u pve-ha-lrm | grep -c 'srv-db.mount not moved'"), "it came back after the first failure")
	c.run(node, "systemctl stop shell")
	s.awayFrom(node)
	c.run(node, "ha-manager crm-command node-maintenance disable "+node)
	s.on("back after the second maintenance", home)
}

func TestGroupFormsWhereItsUnitRuns(t *testing.T) {
	t.Parallel()
	const address = "ip:10.99.0.100/24"
	c := bare(t).found("")
	c.run("node3", "systemctl start "+web)
	c.run("node1", "ha-manager together add site --resources "+address+",unit:"+web)
	c.eventually("the address is up", func() bool { return c.status().IsProtected(address) })
	require.Equal(t, "node3", c.protected(web))
	require.Regexp(t, `(?s)`+address+`\W+node3.*`+web+`\W+node3`, c.run("node2", "ha-manager together list"))
	require.Equal(t, 1, c.starts(web))

	c.run("node1", "ha-manager relocate site node2 --wait")
	require.Equal(t, "node2", c.protected(web))
	c.run("node1", "ha-manager together remove site; ha-manager set "+address+" --state stopped")
	c.eventually("the address is stopped", func() bool { return c.status().ServiceStatus[address].State == ha.Stopped })
	c.run("node1", "ha-manager remove "+address)
	c.eventually("the address is removed", func() bool { return c.status().ServiceStatus[address] == nil })
	require.NotContains(t, c.run("node1", "ha-manager history"), "failed to")
}
