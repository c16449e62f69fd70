package drain_test

import (
	"context"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/fencedrill"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/released"
)

// restore puts a file of a release into the cluster.
func (c *cluster) restore(dir, file string) {
	stored, err := os.ReadFile(filepath.Join(dir, filepath.Base(file)))
	require.NoError(c.t, err)
	c.do(func() { c.files[file] = string(stored) })
}

func TestReleasedRecordsAreWhole(t *testing.T) {
	for _, pattern := range []string{"go-drain-*", "*/go-drain", "*/go-drain-last"} {
		released.Files(t, pattern, func(t *testing.T, stored []byte) {
			run, err := record.Parse(store.DrainFile, stored)
			require.NoError(t, err)
			released.Whole(t, stored, run.Encode())
		})
	}
}

// In the record, the guests of node2 have left it, except for vm:120, which is shut down.
func TestReleasedDrainIsUndone(t *testing.T) {
	released.Dirs(t, "drained", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:102", "node1", "scsi0: shared:a")
			c.add("vm:112", "node1", "scsi0: shared:a")
			c.add("ct:202", "node3")
			stopped := c.add("vm:120", "node2", "hostpci0: 01:00")
			c.addCeph()
			c.do(func() {
				stopped.running = false
				c.ceph.flagged = []int{2}
			})
			c.says(0, "crm-command node-maintenance enable node2")
			c.restore(dir, store.DrainFile)
			c.says(0, "status --json", `"state": "drained"`)
			c.says(0, "node return node2", "node2 has returned")
			c.requireClean(map[ha.SID]string{"vm:102": "node2", "vm:112": "node2", "ct:202": "node2", "vm:120": "node2"})
		})
	})
}

func TestReleasedLastRunIsShown(t *testing.T) {
	released.Dirs(t, "drained", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.restore(dir, store.LastDrainFile)
			c.says(0, "cluster reboot --status", "vm:120 runs again on node2", "node2 has returned")
		})
	})
}

// In the record, node2 has had its turn, and the driver has died during that of node3.
func TestReleasedRebootIsContinued(t *testing.T) {
	released.Files(t, "go-drain-migrating", func(t *testing.T, stored []byte) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:103", "node1", "scsi0: shared:a")
			c.add("ct:203", "node2")
			c.addCeph()
			c.says(0, "crm-command node-maintenance enable node3")
			c.do(func() {
				c.files[store.DrainFile] = string(stored)
				c.startUnit("node1")
			})
			require.Equal(t, record.Halted, c.settle().State)
			c.says(0, "cluster reboot --resume")
			require.Equal(t, record.Done, c.settle().State)
			require.Equal(t, []string{"node3", "node1"}, c.happened("reboot"))
			c.requireClean(map[ha.SID]string{"vm:103": "node3", "ct:203": "node3"})
		})
	})
}

// continueWithRequest restores a run together with the request to cancel or halt it, and starts a driver.
func (c *cluster) continueWithRequest(dir string) {
	c.restore(dir, store.DrainFile)
	c.restore(dir, store.DrainCancelFile)
	run := c.stored(store.DrainFile)
	run.State = record.Requested // so that a new driver takes the place of the one that was running
	c.do(func() {
		c.files[store.DrainFile] = string(run.Encode())
		c.startUnit("node1")
	})
}

func TestReleasedRequestCancelsItsRun(t *testing.T) {
	released.Dirs(t, "canceled-reboot", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			before := c.places()
			c.continueWithRequest(dir)
			require.Equal(t, record.Canceled, c.settle().State)
			require.Empty(t, c.happened("reboot"))
			c.requireClean(before)
		})
	})
}

func TestReleasedRequestHaltsItsRun(t *testing.T) {
	released.Dirs(t, "halting-reboot", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.continueWithRequest(dir)
			run := c.settle()
			require.Equal(t, record.Halted, run.State)
			require.True(t, run.Halt.Paused, run.Waiting)
			require.Empty(t, c.happened("reboot"))
		})
	})
}

// In the record, node2 has had its turn in a run with --step.
func TestReleasedPausedRebootGoesOneStep(t *testing.T) {
	released.Files(t, "go-drain-paused", func(t *testing.T, stored []byte) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.do(func() { c.files[store.DrainFile] = string(stored) })
			c.newProcess("node1").run("cluster reboot --resume")
			require.True(t, c.settle().Halt.Paused)
			require.Equal(t, []string{"node3"}, c.happened("reboot"))
		})
	})
}

// In the record, node2 has come back from its reboot without the two uplinks that it had.
func TestReleasedBaselineStillApplies(t *testing.T) {
	released.Files(t, "go-drain-halted", func(t *testing.T, stored []byte) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.do(func() {
				c.guests["ct:202"].node = "node3"
				c.guests["vm:112"].node = "node1"
				c.nodes["node2"].uplinks = 1
				c.nodes["node2"].boots = 1
			})
			c.says(0, "crm-command node-maintenance enable node2")
			c.do(func() { c.files[store.DrainFile] = string(stored) })
			c.says(1, "cluster reboot --resume --timeout 60", "1 working now, 2 before", "--accept link:node2:vmbr0")
		})
	})
}

// withUpgradedNode2 runs a test with a run that has installed qemu 2 on node2, has rebooted it, and has paused.
func withUpgradedNode2(t *testing.T, test func(c *cluster)) {
	released.Files(t, "go-drain-upgraded", func(t *testing.T, stored []byte) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.do(func() {
				c.offer("qemu", "2")
				c.nodes["node2"].installed["qemu"] = "2"
				c.nodes["node2"].boots = 1
				c.files[store.DrainFile] = string(stored)
			})
			test(c)
		})
	})
}

func TestReleasedUpgradeGoesOneStep(t *testing.T) {
	withUpgradedNode2(t, func(c *cluster) {
		c.newProcess("node1").run("cluster reboot --resume")
		run := c.settle()
		require.True(c.t, run.Halt.Paused, run.Waiting)
		require.Equal(c.t, []string{"node3"}, c.happened("upgrade"))
	})
}

func TestReleasedUpgradedNodeIsStillWatched(t *testing.T) {
	withUpgradedNode2(t, func(c *cluster) {
		c.do(func() { c.nodes["node2"].boots++ })
		c.says(1, "cluster reboot --resume", "before its upgrade, node2 had qemu=1")
		require.Empty(c.t, c.happened("upgrade"))
	})
}

// In the record, apt has failed on node2. The administrator has completed the installation since.
func TestReleasedFailedUpgradeIsResumed(t *testing.T) {
	released.Files(t, "go-drain-failed-upgrade", func(t *testing.T, stored []byte) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			before := c.places()
			c.do(func() {
				c.offer("qemu", "2")
				c.nodes["node2"].installed["qemu"] = "2"
				c.nodes["node2"].needsReboot = true
				c.guests["ct:202"].node = "node3"
				c.guests["vm:112"].node = "node1"
			})
			c.says(0, "crm-command node-maintenance enable node2")
			c.do(func() { c.files[store.DrainFile] = string(stored) })
			c.says(0, "cluster reboot --resume")
			require.Equal(t, record.Done, c.settle().State)
			require.Equal(t, []string{"node3", "node1"}, c.happened("upgrade"))
			require.Equal(t, []string{"node2", "node3", "node1"}, c.happened("reboot"))
			c.requireClean(before)
		})
	})
}

// In the record, vm:104 is down for its move. The flags of earlier releases cannot tell that state.
func TestReleasedStatesOfGuests(t *testing.T) {
	released.Files(t, "go-drain-steered", func(t *testing.T, stored []byte) {
		run, err := record.Parse(store.DrainFile, stored)
		require.NoError(t, err)
		states := map[ha.SID]record.GuestState{}
		for _, g := range run.Turn.Guests {
			states[g.SID] = g.State
		}
		want := map[ha.SID]record.GuestState{"ct:202": record.Up, "vm:102": record.Up, "vm:104": record.Down, "vm:112": record.Up}
		require.Equal(t, want, states)
	})
}

// bmcs are the fence devices of the cluster. The address of each is the name of the node that it switches.
type bmcs struct{ nodeClient }

func (bmcs) Installed() []string { return []string{"fence_bmc"} }

func (bmcs) Describe(_ context.Context, agent string) (*fenceagent.Metadata, error) {
	const text = `<agent><parameters><parameter name="ip"/><parameter name="port_as_ip"/></parameters>` +
		`<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/></actions></agent>`
	meta := &fenceagent.Metadata{Name: agent}
	return meta, xml.Unmarshal([]byte(text), meta)
}

func (b bmcs) Status(ctx context.Context, command hacfg.FenceCommand, _ ha.Seconds) fence.Answer {
	return b.Run(ctx, fence.Call{FenceCommand: command, Action: fence.Status})
}

func (b bmcs) Run(_ context.Context, call fence.Call) (answer fence.Answer) {
	c := b.p.c
	name := strings.TrimPrefix(call.Args[0], "ip=")
	c.do(func() {
		switch {
		case call.Action == fence.Off:
			c.powerOff(name)
		case call.Action == fence.On && !c.nodes[name].online:
			c.boot(name)
		}
		answer.Off = !c.nodes[name].online
	})
	return answer
}

func (b bmcs) PowerOff(_ context.Context, name, _ string) error {
	return b.ask(name, func(*node) { b.p.c.powerOff(name) })
}

// addBMCs connects node1, node2 and so on to the BMCs with these addresses.
func (c *cluster) addBMCs(addresses ...string) {
	c.do(func() {
		c.files[store.DatacenterFile] = "fencing: hardware\n"
		c.files[store.FenceFile] = "device ipmi fence_bmc\n"
		for i, address := range addresses {
			c.files[store.FenceFile] += fmt.Sprintf("connect ipmi node=node%d ip=%s\n", i+1, address)
		}
		c.extendEnv = func(env *cli.Env, p *process) {
			devices := bmcs{nodeClient{p}}
			env.Agents = devices
			env.Drill = &fencedrill.Machine{Files: p, Agents: devices, Nodes: devices}
		}
	})
}

func TestReleasedExitCodes(t *testing.T) {
	var today []string
	note := func(state string, prepare func(c *cluster), calls ...string) {
		withCluster(t, 3, func(c *cluster) {
			prepare(c)
			for i, call := range calls {
				exit := c.newProcess("node1").run(call).exit
				today = append(today, fmt.Sprintf("%s, call %d: %s exits with %d", state, i+1, call, exit))
			}
		})
	}
	note("healthy", (*cluster).addUsual, "node drain node2 --dry-run", "node drain node9", "node drain node2", "node drain node2 --json",
		"node drain node3", "cluster reboot", "node return node3", "node return node2", "node drain node2", "node return node2 --forget")
	note("healthy, for a reboot", (*cluster).addUsual, "cluster reboot --dry-run", "cluster reboot --nodes node2", "cluster reboot --status",
		"cluster reboot --detach", "cluster reboot --cancel")
	note("with a guest on another node", func(c *cluster) { c.addService("vm:100", "node3") }, "simulate --reboot node2")
	note("with a guest that cannot move", func(c *cluster) { c.add("vm:120", "node2", "hostpci0: 01:00") },
		"node drain node2 --dry-run", "node drain node2", "node drain node2 --json", "cluster reboot", "node drain node2 --stop 120")
	note("without a spare vote", func(c *cluster) { c.do(func() { c.powerOff("node3") }) }, "node drain node2", "simulate --reboot node2")
	note("with a migration that fails", func(c *cluster) { c.add("vm:120", "node2").failure = "abort" },
		"cluster reboot --nodes node2", "cluster reboot --status", "cluster reboot --resume", "cluster reboot --cancel")
	note("healthy, in steps", (*cluster).addUsual, "cluster reboot --halt", "cluster reboot --step", "cluster reboot --resume --detach",
		"cluster reboot --halt", "cluster reboot --cancel")
	note("healthy, with a restart", (*cluster).addUsual, "node drain node2 --restart 112", "node return node2 --restart 112")
	note("healthy, for requests", (*cluster).addUsual, "migrate vm:102 node1 --dry-run", "relocate vm:102 node1 --dry-run",
		"migrate vm:102 node9 --dry-run", "node maintenance enable node2 --dry-run", "node maintenance enable node2",
		"node maintenance disable node2 --dry-run", "cluster status")
	note("with a node that boots without a link", func(c *cluster) { c.nodes["node2"].bootsBroken = true },
		"cluster reboot --nodes node2", "cluster reboot --resume --accept link:node2:vmbr0")
	note("with BMCs", func(c *cluster) { c.addBMCs("node1", "node2", "node3") },
		"fence drill node2 --dry-run", "fence drill node2 --yes", "node drain node2", "fence drill node2 --dry-run --json",
		"fence drill node9 --yes", "fence drill node2 --yes", "fence drill node2 --yes --device ipmi --switch-off")
	note("with swapped BMCs", func(c *cluster) { c.addBMCs("node1", "node3", "node2") },
		"node drain node2", "fence drill node2 --yes", "fence device clear ipmi")
	withOffer := func(c *cluster) {
		c.addUsual()
		c.do(func() { c.offer("qemu", "2") })
	}
	note("with an update", withOffer, "cluster reboot --upgrade --dry-run", "cluster reboot --upgrade --dry-run --refresh 0 --json",
		"cluster reboot --resume --upgrade", "cluster reboot --upgrade --settle 30 --nodes node2")
	note("with an update that fails", func(c *cluster) {
		withOffer(c)
		c.badPackage = func(*node) string { return "dpkg: error processing package qemu (--configure)" }
	}, "cluster reboot --upgrade --nodes node2", "cluster reboot --status", "cluster reboot --resume")
	note("with an update that removes Proxmox VE", func(c *cluster) { c.do(func() { c.offer("proxmox-ve", "") }) }, "cluster reboot --upgrade")
	released.Offered(t, "ha-manager-drain-exits.txt", today)
}

// A notification template of the administrator may use these keys.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "drain-json.txt", released.Keys[drain.Notice]("data of a notification"))
}
