package drain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/store"
)

// In these tests, startUnit stands for any start of pve-ha-lrm.service, which wants the unit.
func TestHaltedRunDoesNotContinueByItself(t *testing.T) {
	const longEnough = 3 * time.Minute
	haltAtNode2 := func(c *cluster) {
		g := c.add("vm:100", "node2")
		c.do(func() { g.failure = "abort" })
		c.says(1, "cluster reboot --timeout 100", "halted")
		c.do(func() { g.failure = "" })
	}
	t.Run("when its driver boots late", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			haltAtNode2(c)
			c.do(func() { c.nodes["node2"].staysOff = true })
			c.on("node2", 0, "cluster reboot --resume --detach")
			time.Sleep(longEnough)
			c.says(1, "cluster reboot --status", "is halted", "has not continued within 100 s")
			c.do(func() { c.boot("node2") })
			require.Equal(t, record.Halted, c.settle().State)
			require.Equal(t, []string{"node2"}, c.happened("reboot"))
			require.Len(t, c.notices, 2)
		})
	})
	t.Run("when its driver starts late", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			haltAtNode2(c)
			run := c.stored(store.DrainFile)
			run.State = record.Requested // the command is killed before it has started the unit
			c.do(func() { c.files[store.DrainFile] = string(run.Encode()) })
			time.Sleep(longEnough)
			c.says(1, "cluster reboot --status", "is halted", "has not started")
			c.do(func() { c.startUnit("node1") })
			require.Equal(t, record.Halted, c.settle().State)
			require.Empty(t, c.happened("reboot"))
		})
	})
	t.Run("when its driver was cut off", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.inPhase("node2", record.Verifying, func() { c.nodes["node1"].online = false })
			c.says(0, "cluster reboot --detach")
			time.Sleep(longEnough)
			c.on("node3", 0, "cluster reboot --status", "node1, which drives it, is offline")
			time.Sleep(longEnough)
			c.on("node3", 1, "cluster reboot --status", "is halted")
			c.do(func() { c.nodes["node1"].online = true })
			require.Equal(t, record.Halted, c.settle().State)
			require.Empty(t, c.happened("reboot"))
		})
	})
	t.Run("when an old record comes back", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			haltAtNode2(c)
			var old string
			c.inPhase("node2", record.Rebooting, func() { old = c.files[store.DrainFile] })
			c.on("node2", 0, "cluster reboot --resume --timeout 900 --detach")
			require.Equal(t, record.Done, c.settle().State)
			c.do(func() { c.files[store.DrainFile] = old; c.startUnit("node2") })
			require.Equal(t, record.Halted, c.settle().State)
			require.Len(t, c.happened("reboot"), 3)
		})
	})
}

func TestAdministratorStaysInControl(t *testing.T) {
	t.Run("--step", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			before := c.places()
			c.says(1, "cluster reboot --step", "node2 has had its turn", "Continue with 'ha-manager cluster reboot --resume'")
			require.Equal(t, before, c.places())
			c.says(1, "cluster reboot --status --json", `"paused": true`)
			require.Equal(t, 2, c.stored(store.DrainFile).Version, "release 0.20 would not halt")
			c.says(0, "cluster reboot --resume --step 0")
			require.Equal(t, record.Done, c.settle().State)
			require.Empty(t, c.notices)
		})
	})
	t.Run("--step is recommended for DRBD", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.do(func() { c.files["storage.cfg"] = "drbd: nas\n\tcontent images\n" })
			c.add("vm:100", "node2", "scsi0: nas:a")
			c.says(0, "cluster reboot --dry-run", "Not checked", "--step is recommended")
		})
	})
	for _, phase := range []record.Phase{record.Checking, record.Draining, record.Verifying, record.Rebooting} {
		t.Run("--halt in the phase "+string(phase), func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.addUsual()
				before := c.places()
				c.says(0, "cluster reboot --halt", "no drain or reboot is running")
				c.do(func() {
					c.afterWrite = func(_ int, run *record.Record, _ *process) {
						if run.Turn.Phase == phase {
							c.afterWrite, c.files[store.DrainCancelFile] = nil, run.ID+" halt"
						}
					}
				})
				c.says(1, "cluster reboot --nodes node2", "the administrator has asked for that")
				require.Empty(t, c.happened("reboot"))
				c.says(0, "cluster reboot --resume")
				c.requireClean(before)
			})
		})
	}
	t.Run("an interrupted command says what goes on", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			p := c.newProcess("node1")
			c.after(10*time.Second, p.die)
			require.Contains(t, p.run("cluster reboot").text, "further nodes will be rebooted. 'ha-manager cluster reboot --halt' halts it")
		})
	})
	t.Run("only estimates can be overruled", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addCeph()
			c.do(func() { c.ceph.silent = true })
			c.refuses("node drain node2", "With '--accept ceph:no-answer'")
			c.says(0, "node drain node2 --accept ceph:no-answer", "Accepted - it is not known whether the Ceph daemons")
			c.says(0, "node return node2")
			c.says(1, "node drain node2", "--accept ceph:no-answer")
			for _, name := range []string{"quorum", "no-quorum", "recovering", "memroy", "ceph", "down:100"} {
				c.says(255, "node drain node2 --accept "+name, "is not an objection that can be overruled")
			}
		})
	})
	t.Run("a damaged record can be forgotten", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			const damaged = `{"version": 1, "id`
			c.do(func() { c.files[store.DrainFile] = damaged })
			c.says(255, "node return node2", "go-drain line 1", "--forget")
			c.says(0, "node return node2 --forget", "The damaged record is now /etc/pve/ha/go-drain-last")
			require.Equal(t, damaged, c.state().files[store.LastDrainFile])
			c.says(0, "node drain node2")
		})
	})
}
