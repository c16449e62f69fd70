package drain_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/sample"
)

func TestClusterReboot(t *testing.T) {
	t.Run("reboots each node once, its own last", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.addCeph()
			before, resources := c.places(), c.state().files[store.ResourcesFile]
			c.on("node2", 0, "cluster reboot", "node1 has booted", "node3 has returned", "This node reboots now")
			require.Equal(t, record.Done, c.settle().State)
			require.Equal(t, []string{"node1", "node3", "node2"}, c.happened("reboot"))
			c.requireClean(before)
			require.Equal(t, resources, c.state().files[store.ResourcesFile])
			require.Empty(t, c.notices)
			for sid, g := range c.state().guests {
				require.Zero(t, g.starts, sid)
			}
			require.Subset(t, c.history, []string{
				"root begins the reboot of the cluster", "the OSDs of node1 have the flag noout", "node2 is being rebooted", "the reboot of the cluster is done",
			})
			c.says(0, "cluster reboot --status", "vm:112 has moved from node2 to", "Now the reboot of the cluster is done.")
		})
	})
	t.Run("a stopped guest is down only during the turn of its node", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node3", "hostpci0: 01:00")
			c.add("vm:110", "node3", "hostpci0: 02:00")
			c.add("vm:120", "node3", "hostpci0: 03:00", "onboot: 1")
			before := c.places()
			c.do(func() {
				c.afterWrite = func(_ int, run *record.Record, _ *process) {
					if run.Turn.Node != "node3" && len(c.runningOn("node3")) != 3 {
						t.Errorf("only %v run during the turn of %s", c.runningOn("node3"), run.Turn.Node)
					}
				}
			})
			c.says(0, "cluster reboot --stop 100,vm:110,120")
			require.Equal(t, record.Done, c.settle().State)
			c.requireClean(before)
			for sid, g := range c.state().guests {
				require.Equal(t, 1, g.starts, sid)
			}
		})
	})
	t.Run("restores the entries of stopped services", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			const entries = "vm: 100\n\nvm: 101\n\tstate started\n\n"
			c.addService("vm:100", "node2")
			c.addService("vm:101", "node2")
			c.do(func() { c.files[store.ResourcesFile] = entries })
			before := c.places()
			c.says(0, "cluster reboot --nodes node2 --stop 100,101")
			c.requireClean(before)
			require.Equal(t, entries, c.state().files[store.ResourcesFile])
		})
	})
	t.Run("leaves out a node that is off", func(t *testing.T) {
		withCluster(t, 5, func(c *cluster) {
			c.do(func() { c.powerOff("node4"); c.nodes["node4"].staysOff = true })
			c.says(1, "cluster reboot --nodes node4,node2", "node4 is offline")
			c.says(0, "cluster reboot", "Offline, and so left out: node4.")
			require.Equal(t, record.Done, c.settle().State)
			require.Equal(t, []string{"node2", "node3", "node5", "node1"}, c.happened("reboot"))
		})
	})
	t.Run("keeps what the administrator has set", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node1")
			c.addCeph()
			c.do(func() { c.ceph.flagged, c.status.NodeRequest["node3"] = []int{2}, ha.NodeRequest{Maintenance: true} })
			time.Sleep(2 * time.Second)
			c.says(0, "cluster reboot --nodes node3,node2 --json", `"ok": true`, `"state": "done"`, `"nodes_done": [ "node3", "node2" ]`)
			require.Equal(t, []int{2}, c.ceph.flagged)
			require.True(t, c.state().requests["node3"].Maintenance)
		})
	})
	t.Run("runs max_workers tasks at a time", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			for i := range 6 {
				c.add(ha.SID(fmt.Sprint("vm:", 100+i)), "node2")
			}
			c.do(func() { c.files[store.DatacenterFile] = "max_workers: 2\n" })
			c.says(0, "node drain node2")
			active, most := 0, 0
			for _, event := range c.events {
				active += map[string]int{"begin": 1, "end": -1}[strings.Fields(event)[0]]
				most = max(most, active)
			}
			require.Equal(t, 2, most)
			require.Len(t, c.runningOn("node1"), 3, "the moves under way count for the choice of a target")
		})
	})
}

func TestHalt(t *testing.T) {
	failing := func(sid ha.SID, failure string) func(c *cluster) {
		return func(c *cluster) { c.guests[sid].failure = failure }
	}
	repairNode6 := func(c *cluster) {
		c.boot("node6")
		c.start("vm:112") // the drain has moved it there
	}
	for name, test := range map[string]struct {
		phase       record.Phase
		cause, cure func(c *cluster)
		want        string
		reboots     int
	}{
		"a migration is aborted": {
			record.Draining, failing("vm:112", "abort"), failing("vm:112", ""), "(online migrate failure)", 0,
		},
		"a migration fails silently":     {record.Draining, failing("vm:112", "silent"), failing("vm:112", ""), "the migration of vm:112 has failed", 0},
		"a migration ends with problems": {record.Draining, failing("vm:112", "problems"), failing("vm:112", ""), "its task has reported an error", 0},
		"a guest does not run on its target": {
			record.Draining, failing("ct:202", "crash"), func(c *cluster) { c.guests["ct:202"].failure, c.guests["ct:202"].running = "", true },
			"the migration of ct:202 has failed: it does not run on", 0,
		},
		"the master repeats a failed migration": {record.Draining, failing("vm:102", "abort"), failing("vm:102", ""), "a migration of vm:102 has failed", 0},
		"a backup holds a lock": {
			record.Draining, func(c *cluster) { c.guests["vm:112"].lock = "backup" }, func(c *cluster) { c.guests["vm:112"].lock = "" }, "vm:112: is locked (backup)", 0,
		},
		"a guest is started on the drained node": {
			record.Verifying, func(c *cluster) { c.guests["vm:300"].running = true }, func(c *cluster) { c.guests["vm:300"].running = false }, "vm:300 runs on node2", 0,
		},
		"another node dies": {
			record.Verifying, func(c *cluster) { c.powerOff("node6") }, repairNode6, "node6 has gone offline", 0,
		},
		"another node dies as the reboot is noted": {
			record.Rebooting, func(c *cluster) { c.powerOff("node6") }, repairNode6, "node6 has gone offline", 0,
		},
		"the maintenance is ended": {
			record.Verifying, func(c *cluster) { delete(c.status.NodeRequest, "node2"); c.round() }, func(*cluster) {}, "node2 is not in maintenance", 0,
		},
		"Ceph refuses": {
			record.Verifying, func(c *cluster) { c.ceph.refusal = "osd.3 is down" }, func(c *cluster) { c.ceph.refusal = "" }, "osd.3 is down", 0,
		},
		"Ceph is silent": {record.Verifying, func(c *cluster) { c.ceph.silent = true }, func(c *cluster) { c.ceph.silent = false }, "ceph has not answered", 0},
		"HA is disarmed": {
			record.Draining, func(c *cluster) { c.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming} },
			func(c *cluster) { c.status.Disarm = nil }, "HA is disarmed", 0,
		},
		"the cluster is shut down": {
			record.Draining, func(c *cluster) { c.status.Proofs.Cluster = &ha.Cluster{Phase: ha.ClusterStopping} },
			func(c *cluster) { c.status.Proofs.Cluster = nil }, "the cluster shuts down", 0,
		},
		"the node ignores the order": {
			record.Verifying, func(c *cluster) { c.nodes["node2"].ignoresReboot = true }, func(c *cluster) { c.nodes["node2"].ignoresReboot = false },
			"node2 has not begun to reboot", 0,
		},
		"the node does not come back": {
			record.Verifying, func(c *cluster) { c.nodes["node2"].staysOff = true }, func(c *cluster) { c.boot("node2") }, "node2 is rebooting", 1,
		},
		"a storage does not come back": {
			record.Verifying, func(c *cluster) { c.nodes["node2"].inactive = "nas" }, func(c *cluster) { c.nodes["node2"].inactive = "" },
			"storage 'nas' is not active on node2", 1,
		},
		"an OSD does not come back": {
			record.Rebooting, func(c *cluster) { c.ceph.down = "node2" }, func(c *cluster) { c.ceph.down = "" }, "Ceph is still without osd.2", 1,
		},
		"a guest cannot move back":   {record.Verifying, failing("vm:112", "abort"), failing("vm:112", ""), "the migration of vm:112 has failed", 1},
		"a service cannot move back": {record.Verifying, failing("vm:102", "abort"), failing("vm:102", ""), "the migration of vm:102 back to node2 has failed", 1},
	} {
		for _, next := range []string{"resume", "cancel"} {
			t.Run(name+", then "+next, func(t *testing.T) {
				withSampledStack(t, 6, func(c *cluster) {
					c.addUsual()
					c.addCeph()
					c.add("vm:300", "node2").running = false
					before := c.places()
					c.inPhase("node2", test.phase, func() { test.cause(c) })
					c.says(1, "cluster reboot --nodes node2,node3 --timeout 60 --settle 10", test.want, "is halted at node2 (1 of 2)", "--resume")
					time.Sleep(2 * time.Minute)
					require.Len(t, c.happened("reboot"), test.reboots)
					require.Len(t, c.notices, 1)
					require.Contains(t, c.notices[0].Text, test.want)
					c.says(0, "status", "drain node2 (the reboot of the cluster is halted", test.want, "remedy Remove the cause")
					c.says(1, "cluster reboot --status --json", `"state": "halted"`)
					c.says(255, "node drain node3", "is halted")

					c.do(func() { test.cure(c) })
					time.Sleep(time.Minute)
					c.on("node4", 0, "cluster reboot --"+next)
					want := map[string][]string{"resume": {"node2", "node3"}, "cancel": slices.Repeat([]string{"node2"}, test.reboots)}[next]
					require.ElementsMatch(t, want, c.happened("reboot"))
					c.requireClean(before)
					require.Len(t, c.notices, 1)
				})
			})
		}
	}
}

func TestShutdownOfAnotherNode(t *testing.T) {
	withCluster(t, 3, func(c *cluster) {
		c.inPhase("node2", record.Rebooting, func() { c.nodes["node3"].stopping = true })
		c.says(1, "cluster reboot --timeout 30", "node3 is not counted, because it may be shutting down")
		require.Empty(t, c.happened("reboot"))
	})
}

// The vote of a node counts as soon as it has joined, also if it was offline when the run was resumed.
func TestShutdownOfANodeThatHasJoined(t *testing.T) {
	withCluster(t, 3, func(c *cluster) {
		c.inPhase("node2", record.Verifying, func() { c.powerOff("node3") })
		c.says(1, "cluster reboot --nodes node2 --timeout 30", "halted at node2")
		c.after(10*time.Second, func() {
			c.boot("node3")
			c.nodes["node3"].stopping = true
		})
		c.says(1, "cluster reboot --resume", "node3 is not counted, because it may be shutting down")
		require.Empty(t, c.happened("reboot"))
	})
}

func TestCancel(t *testing.T) {
	for phase, reboots := range map[record.Phase]int{record.Checking: 0, record.Draining: 0, record.Verifying: 0, record.Rebooting: 0, record.Returning: 1} {
		t.Run("in the phase "+string(phase), func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.addUsual()
				c.addCeph()
				before := c.places()
				c.do(func() {
					c.afterWrite = func(_ int, run *record.Record, _ *process) {
						if run.Turn.Phase == phase {
							c.afterWrite, c.files[store.DrainCancelFile] = nil, run.ID
						}
					}
				})
				c.says(1, "cluster reboot", "the reboot of the cluster is canceled", "Another command has ended")
				require.Len(t, c.happened("reboot"), reboots)
				c.requireClean(before)
				require.Empty(t, c.notices)
			})
		})
	}
	for name, delay := range map[string]time.Duration{"a migration": 14 * time.Second, "a reboot": 40 * time.Second} {
		t.Run("waits for "+name, func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.addUsual()
				before := c.places()
				c.says(0, "cluster reboot --detach", "runs on node1")
				time.Sleep(delay)
				c.says(0, "status", map[string]string{"a migration": "is moving from node2", "a reboot": "node2 is rebooting"}[name])
				c.on("node3", 0, "cluster reboot --cancel", "node2 has returned")
				require.NotContains(t, c.happened("reboot"), "node3")
				c.requireClean(before)
			})
		})
	}
}

// The driver is killed after each of its writes. The command after that runs on another node.
func TestDriverDies(t *testing.T) {
	prepare := func(c *cluster) {
		c.addCeph()
		c.addService("vm:100", "node2")
		c.addService("vm:101", "node2")
		c.add("vm:110", "node2")
		c.add("vm:111", "node2")
		c.add("ct:112", "node1")
	}
	const command = "cluster reboot --nodes node2,node1 --stop 101,111 --settle 0 --detach"
	writes := 0
	withCluster(t, 3, func(c *cluster) {
		prepare(c)
		c.says(0, command)
		require.Equal(t, record.Done, c.settle().State)
		writes = max(writes, c.writes)
	})
	require.Greater(t, writes, 30)
	for n := 1; n <= writes; n += writes / sample.Size(writes) {
		for _, next := range []string{"resume", "cancel"} {
			// A death within a call falls between the write and its action, and a later one falls after the action.
			for _, delay := range []time.Duration{0, time.Millisecond} {
				t.Run(fmt.Sprintf("write %d and %v, then %s", n, delay, next), func(t *testing.T) {
					withSampledStack(t, 3, func(c *cluster) {
						prepare(c)
						before := c.places()
						c.do(func() {
							c.afterWrite = func(count int, _ *record.Record, p *process) {
								if count == n && delay == 0 {
									p.die()
								} else if count == n {
									c.after(delay, p.die)
								}
							}
						})
						c.says(0, command)
						if c.settle().State == record.Halted {
							require.Len(t, c.notices, 1)
							c.on("node3", 0, "cluster reboot --"+next)
						}
						reboots := c.happened("reboot")
						require.Subset(t, []string{"", "node2", "node2 node1"}, []string{strings.Join(reboots, " ")})
						require.True(t, next == "cancel" || len(reboots) == 2, reboots)
						c.requireClean(before)
					})
				})
			}
		}
	}
}

// The task of a shutdown outlives its driver. Proxmox VE passes it on to HA if that manages the guest again, and the
// Perl stack then uses force.
func TestDriverDiesBeforeTheShutdownOfAnIgnoredGuestHasBegun(t *testing.T) {
	const isPerl = true
	withStack(t, 3, isPerl, func(c *cluster) {
		c.addService("vm:101", "node2")
		before := c.places()
		c.do(func() {
			c.afterWrite = func(_ int, r *record.Record, p *process) {
				if r.State == record.Running && r.Turn.Task("vm:101") != nil {
					c.after(time.Millisecond, p.die)
					c.afterWrite = nil
				}
			}
		})
		c.says(0, "cluster reboot --nodes node2 --stop 101 --settle 0 --detach")
		require.Equal(c.t, record.Halted, c.settle().State)
		c.on("node3", 0, "cluster reboot --cancel")
		c.requireClean(before)
		require.Contains(c.t, c.happened("begin"), "vm:101")
	})
}

func TestDriverNodeFails(t *testing.T) {
	t.Run("another node resumes, and the old driver stays out", func(t *testing.T) {
		withCluster(t, 5, func(c *cluster) {
			c.add("vm:100", "node2")
			c.inPhase("node2", record.Verifying, func() { c.powerOff("node1"); c.nodes["node1"].staysOff = true })
			c.says(0, "cluster reboot --nodes node2,node3 --detach")
			time.Sleep(5 * time.Minute)
			require.Empty(t, c.happened("reboot"))
			c.on("node4", 1, "cluster reboot --status", "node1, which drives it, is offline")
			c.after(5*time.Second, func() { c.boot("node1") })
			c.on("node4", 1, "cluster reboot --resume", "vm:100 ran before, and does not run on node1 now")
			c.do(func() { c.start("vm:100") })
			c.on("node4", 0, "cluster reboot --resume")
			require.Equal(t, []string{"node2", "node3"}, c.happened("reboot"))
			require.Len(t, c.notices, 1)
		})
	})
	t.Run("a boot that the run has not ordered does not continue it", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.inPhase("node2", record.Verifying, func() {
				c.powerOff("node1")
				c.after(time.Minute, func() { c.boot("node1") })
			})
			c.says(0, "cluster reboot --detach")
			require.Equal(t, record.Halted, c.settle().State)
			require.Empty(t, c.happened("reboot"))
			require.Len(t, c.notices, 1)
			require.Contains(t, c.notices[0].Text, "node1 was interrupted")
		})
	})
	t.Run("its own reboot does not end", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.do(func() { c.nodes["node1"].staysOff = true })
			c.says(0, "cluster reboot --nodes node1 --timeout 300")
			time.Sleep(200 * time.Second)
			c.on("node2", 0, "cluster reboot --status", "phase 'reboot'")
			time.Sleep(200 * time.Second)
			c.on("node2", 1, "cluster reboot --status", "node1, which drives it, has not continued within 300 s of its reboot")
		})
	})
}
