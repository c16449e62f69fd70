//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// All faults are in the life of one cluster. Its watch fails the test if an address or the disk is ever on two nodes.
func TestRecipesOutliveEveryFault(t *testing.T) {
	t.Parallel()
	c := machines(t)
	require.NoError(t, c.AddDisk(256<<20))
	c.everywhere("mkdir /etc/systemd/system/srv-db.mount.d; : >/etc/systemd/system/srv-db.mount.d/keep.conf") // as on a real machine, a shutdown unmounts it
	require.LessOrEqual(t, c.follow(webRecipe, t.Logf), 10)
	c.follow(databaseRecipe, t.Logf)
	s := c.watch(site, database)
	node := s.settled()
	s.relocate(node)
	for line, want := range map[string]string{
		"doctor; echo exit $?": "exit 0", "status --check": "5 of 5 services started", "simulate --each": node + ": survived, with 5 recovered",
		"metrics": `id="ip/10.99.0.100/24"`, "history --local ip:10.99.0.100/24": "ip:10.99.0.100/24", "lint; echo exit $?": "exit 0",
	} {
		out := c.run(node, "set +e; ha-manager "+line+"; true")
		assert.Contains(t, out, want, line)
	}
	step := func(name string, fault func()) {
		t.Logf("%s: no answer from nginx and PostgreSQL for %v", name, s.outage(fault))
	}

	step("relocation", func() {
		node = c.other(node)
		s.relocate(node)
	})
	step("deleted addresses", func() {
		c.run(node, "ip addr del 10.99.0.100/24 dev eth0; ip addr del 10.99.0.101/24 dev eth0")
		require.Equal(t, node, s.on("back", func(string) bool { return true }))
	})
	step("starts on a wrong node", func() { s.wrongNode(c.other(node)) })
	step("hung servers", func() { s.hang(node) })
	step("a disk that is in use", func() {
		c.run(node, "systemd-run --unit=shell --working-directory=/ sh -c 'cd /srv/db; exec sleep inf'; ha-manager relocate unit:srv-db.mount "+c.other(node))
		c.eventually("the move fails", func() bool { return c.logged(node, "srv-db.mount not moved") })
		s.on("back", func(other string) bool { return other == node })
		c.run(node, "systemctl stop shell")
	})
	step("maintenance", func() {
		c.run(node, "ha-manager crm-command node-maintenance enable "+node)
		s.awayFrom(node)
		c.run(node, "ha-manager crm-command node-maintenance disable "+node)
		s.backOn(node)
	})
	c.put(store.DatacenterFile, "ha: shutdown_policy=migrate\n")
	node = s.settled()
	s.relocate(node)
	step("reboot", func() {
		first := c.Node(node).Leader()
		c.run(node, "systemd-run --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot")
		s.awayFrom(node)
		c.eventually(node+" has rebooted", func() bool { return !slices.Contains([]int{0, first}, c.Node(node).Leader()) })
		s.backOn(node)
		require.Zero(t, c.Node(node).WatchdogFired())
	})
	for name, harm := range map[string]func(*cluster, string) error{"power cut": powerCut, "network cut": networkCut} {
		node = s.settled()
		s.relocate(node)
		step(name, func() { s.lose(node, harm) })
		s.welcome(node)
	}

	s.mu.Lock()
	confirmed := slices.Clone(s.rows)
	s.mu.Unlock()
	stored, err := s.sql("select n from rows")
	require.NoError(t, err, stored)
	require.Subset(t, strings.Fields(stored), confirmed)
	t.Logf("all %d confirmed rows are there", len(confirmed))
	require.False(t, c.loggedAnywhere("unable to start service"))
	node = s.settled()
	c.run(node, "ha-manager together set db --state stopped")
	c.eventually("the disk is free", func() bool { return c.status().ServiceStatus[database.sids[0]].State == ha.Stopped })
	require.Empty(t, s.holdersOf(database.address))
}

// A restart does not help, because the pages are gone on that node.
func TestLastingHealthFailureEndsInAFailover(t *testing.T) {
	t.Parallel()
	c := machines(t)
	c.follow(webRecipe, t.Logf)
	c.run("node1", "ha-manager policy set health web-alive --silence 5")
	s := c.watch(site)
	node := s.settled()
	c.eventually("nginx is well", func() bool {
		return strings.Contains(c.run(node, "ha-manager explain unit:nginx.service"), "health: well")
	})
	gaps := s.outage(func() {
		c.run(node, "mv /var/www/html /var/www/gone")
		s.awayFrom(node)
	})
	t.Logf("no page for %v", gaps[0])
}

// wrongNode starts on a node what runs on another.
func (s *served) wrongNode(node string) {
	excuse := func(on bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.byHand = on
	}
	excuse(true)
	s.run(node, "systemctl start nginx || true; ip addr add 10.99.0.100/24 dev eth0")
	s.refused(node, "systemctl start postgresql@15-main") // it has no data
	s.eventually("both are gone", func() bool {
		return !slices.Contains(s.holdersOf(site.address), node) && s.run(node, "systemctl show -P ActiveState nginx") == "inactive\n"
	})
	excuse(false)
}

// hang freezes both servers, and waits until the health checks have replaced them.
func (s *served) hang(node string) {
	units := []string{"nginx.service", "postgresql@15-main.service"}
	pids := func() []string {
		return strings.Fields(s.run(node, "systemctl show -P MainPID "+strings.Join(units, " ")))
	}
	for _, unit := range units {
		s.eventually(unit+" is well", func() bool { return strings.Contains(s.run(node, "ha-manager explain unit:"+unit), "health: well") })
	}
	before := pids()
	s.run(node, "systemctl kill -s STOP "+strings.Join(units, " "))
	s.eventually("doctor says so", func() bool {
		return strings.Contains(s.run(node, "ha-manager doctor || true"), "fails its health check")
	})
	s.eventually("both are replaced", func() bool {
		return !slices.ContainsFunc(pids(), func(pid string) bool { return pid == "0" || slices.Contains(before, pid) })
	})
}

// These are units as people write them, on real systemd.
func TestUnitsAndAddressesThatMisbehave(t *testing.T) {
	t.Parallel()
	c := bare(t)
	for name, text := range map[string]string{
		"vip.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=ip addr replace 10.99.0.50/24 dev eth0\nExecStartPost=sleep 3\n" +
			"ExecStop=sh -c '[ ! -e /run/stuck ] && ip addr del 10.99.0.50/24 dev eth0'\n",
		"app.service":  "[Service]\nExecStart=sh -c '[ %H = node1 ] && { sleep 3; exit 1; }; exec sleep inf'\n",
		"job.service":  "[Service]\nExecStart=sh -c '[ %H = node1 ] && { sleep 3; exit 1; }; exec sleep inf'\nRestart=always\n",
		"part.service": "[Unit]\nPartOf=site.target\n[Service]\nExecStart=sleep inf\n",
		"site.target":  "[Unit]\nWants=part.service\n",
	} {
		c.everywhere("cat >/etc/systemd/system/" + name + " <<'END'\n" + text + "END")
	}
	c.run("node2", "rm /etc/systemd/system/app.service /run/systemd/private") // its LRM takes the system bus
	s := c.found("").watch()
	place := func(sid ha.SID) string {
		if e := c.status().ServiceStatus[sid]; e != nil && e.State == ha.Started && e.Running {
			return e.Node
		}
		return ""
	}
	runs := func(sid ha.SID, node string) {
		c.eventually(string(sid)+" runs on "+node, func() bool { return place(sid) == node })
	}
	const six = "ip:fd00::10/64%eth0"
	for _, sid := range []string{"unit:app.service", "unit:job.service", "unit:vip.service", "unit:site.target", "unit:" + web, six} {
		c.run("node1", "ha-manager add "+sid)
	}
	require.Contains(t, c.refused("node1", "ha-manager add ip:10.99.0.2/24"), "is the address of node node2")
	require.Contains(t, c.refused("node1", "ha-manager policy add health none --resources unit:app.service"), "can have no effect")

	c.run("node1", "ha-manager together add six --resources "+six+",unit:"+web)
	for _, node := range []string{"node1", "node2"} {
		c.run("node1", "ha-manager relocate "+six+" "+node)
		runs("unit:"+web, node)
		c.eventually("the IPv6 address answers", func() bool { return s.fetch("[fd00::10]") })
		require.Contains(t, c.run(node, "ip -6 addr show deprecated"), "fd00::10/64")
	}
	require.Contains(t, c.run("node1", "ha-manager explain "+six), "node2")

	runs("unit:site.target", "node1")
	part := c.run("node1", "systemctl show -P MainPID part; systemctl kill part")
	c.eventually("the part of the target is started again", func() bool {
		return !slices.Contains([]string{part, "0\n"}, c.run("node1", "systemctl show -P MainPID part"))
	})

	runs("unit:vip.service", "node1")
	c.run("node2", "systemctl start --no-block vip")
	c.eventually("the stray unit has given up its address", func() bool {
		return c.logged("node2", "Stopped vip.service") && slices.Equal(s.holdersOf("10.99.0.50"), []string{"node1"})
	})
	c.run("node1", "touch /run/stuck; ha-manager relocate unit:vip.service node3")
	c.eventually("the move fails", func() bool { return c.logged("node1", "vip.service has not stopped cleanly") })
	runs("unit:vip.service", "node1")
	require.Equal(t, []string{"node1"}, s.holdersOf("10.99.0.50"))

	runs("unit:app.service", "node3") // past node2, which lacks it
	require.False(t, c.loggedAnywhere("app.service not moved"))
	require.Contains(t, c.run("node1", "ha-manager explain unit:app.service"), "app.service does not exist")
	c.eventually("the unit that systemd restarts moves on", func() bool { return !slices.Contains([]string{"", "node1"}, place("unit:job.service")) })
}
