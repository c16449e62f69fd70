package drain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// The drain and both predictions give the same answer.
func TestGate(t *testing.T) {
	for name, test := range map[string]struct {
		size  int
		cause func(c *cluster)
		want  string // "": the gate is open
	}{
		"a healthy cluster":        {3, func(*cluster) {}, ""},
		"two nodes":                {2, func(*cluster) {}, "1 of the 2 votes for a quorum would be left"},
		"one of three off":         {3, func(c *cluster) { c.powerOff("node3") }, "1 of the 2 votes for a quorum would be left"},
		"one of five off":          {5, func(c *cluster) { c.powerOff("node3") }, ""},
		"a node shuts down":        {3, func(c *cluster) { c.shutsDown("node3") }, "node3 is not counted, because it may be shutting down"},
		"HA is disarmed":           {3, func(c *cluster) { c.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed} }, "HA is disarmed"},
		"a node being fenced":      {5, func(c *cluster) { c.powerOff("node3"); c.status.NodeStatus["node3"] = ha.NodeFence }, "node3 is being fenced"},
		"a service on a lost node": {5, func(c *cluster) { c.lose("vm:103", ha.Started) }, "vm:103: has to be recovered from node3"},
		"a recovery":               {5, func(c *cluster) { c.lose("vm:103", ha.Recovery) }, "vm:103: is being recovered from node3"},
		"a recovery without a target": {5, func(c *cluster) {
			c.lose("vm:103", ha.Recovery)
			c.files[store.RulesFile] = "node-affinity: bound\n\tnodes node3\n\tresources vm:103\n\tstrict 1\n"
		}, ""},
		"it serves a storage":  {3, func(c *cluster) { c.useNAS(true) }, "vm:300: loses storage 'nas': its server is node2"},
		"that storage is idle": {3, func(c *cluster) { c.useNAS(false) }, ""},
		"Ceph agrees":          {3, func(c *cluster) { c.files["ceph.conf"] = "" }, ""},
		"Ceph refuses":         {3, func(c *cluster) { c.files["ceph.conf"], c.ceph.refusal = "", "osd.3 is down" }, "osd.3 is down"},
		"Ceph is silent":       {3, func(c *cluster) { c.files["ceph.conf"], c.ceph.silent = "", true }, "ceph has not answered"},
		"there is no Ceph":     {3, func(c *cluster) { c.ceph.silent = true }, ""},
		"the node has no Ceph daemon": {3, func(c *cluster) {
			c.files["ceph.conf"], c.ceph.silent = "", true
			for _, kind := range []string{"osd", "mon", "mds", "mgr"} {
				c.files["kv/node2/ceph-"+kind] = "{}\x00"
			}
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, test.size, func(c *cluster) {
				c.addService("vm:101", "node1")
				time.Sleep(time.Second / 2) // between two rounds
				c.do(func() {
					test.cause(c)
					c.files[store.ManagerStatusFile] = string(c.status.Encode())
				})
				maintenance := c.newProcess("node1").run("simulate --maintenance node2 --json").text
				if test.want == "" {
					require.Contains(t, maintenance, `"allowed": true`)
					require.Contains(t, c.newProcess("node1").run("simulate --reboot node2").text, "The rest of the cluster can do without node2 now.")
					c.says(0, "node drain node2 --dry-run")
					return
				}
				require.Contains(t, maintenance, `"allowed": false`)
				require.Contains(t, maintenance, "node2 must not be switched off.")
				require.Contains(t, maintenance, test.want)
				c.says(1, "simulate --reboot node2", test.want, "node2 must not go down now.")
				c.says(1, "node drain node2", test.want, "Nothing was changed")
			})
		})
	}
	t.Run("another node is drained", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.says(0, "node drain node3")
			c.says(1, "simulate --reboot node2", "node3 may go down at any moment, because of the drain of node3")
			c.says(0, "simulate --reboot node3")
		})
	})
}

func (c *cluster) shutsDown(name string) {
	lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeShutdown, Timestamp: c.status.Timestamp}
	c.files[store.LRMStatusFile(name)] = string(lrm.Encode())
}

// lose switches node3 off, with a service in some state.
func (c *cluster) lose(sid ha.SID, state ha.ServiceState) {
	c.guests[sid] = &guest{node: "node3"}
	c.powerOff("node3")
	c.manage(sid)
	c.status.ServiceStatus[sid].State = state
}

// useNAS adds a guest outside HA on node3, whose disk is on a storage that node2 serves.
func (c *cluster) useNAS(running bool) {
	c.files["storage.cfg"] += "\nnfs: nas\n\tserver node2\n\texport /srv\n"
	c.guests["vm:300"] = &guest{node: "node3", running: running, config: "scsi0: nas:300/vm-300-disk-0.raw\n"}
}

func TestWhetherMaintenanceLetsANodeBeSwitchedOff(t *testing.T) {
	for name, test := range map[string]struct {
		guests func(c *cluster)
		want   string
	}{
		"no guest":       {func(*cluster) {}, "node2 can be switched off."},
		"a guest in HA":  {func(c *cluster) { c.addService("vm:102", "node2") }, "node2 can be switched off once its guests have left."},
		"one outside HA": {func(c *cluster) { c.add("vm:102", "node2") }, "node2 must not be switched off - still running there, outside HA: vm:102"},
		"a stopped one":  {func(c *cluster) { c.add("vm:102", "node2").running = false }, "node2 can be switched off."},
		"a guest that is bound": {func(c *cluster) {
			c.addService("vm:102", "node2")
			c.do(func() {
				c.files[store.RulesFile] = "node-affinity: bound\n\tnodes node2\n\tresources vm:102\n\tstrict 1\n"
			})
		}, "node2 must not be switched off - HA does not move vm:102"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.addService("vm:101", "node1")
				test.guests(c)
				time.Sleep(2 * time.Second)
				require.Contains(t, c.newProcess("node1").run("simulate --maintenance node2").text, test.want)
			})
		})
	}
}

func TestPreviewsDoNotWaitLongForCeph(t *testing.T) {
	withCluster(t, 3, func(c *cluster) {
		c.do(func() { c.files["ceph.conf"], c.ceph.hangs = "", true })
		for _, call := range []string{"simulate --maintenance node2", "node drain node2 --dry-run"} {
			answer := c.newProcess("node1").run(call).text
			require.Contains(t, answer, "it is not known whether the Ceph daemons of node2 may stop")
			require.Contains(t, answer, "a preview waits 12s for Ceph", "%s has waited for the limit of the call", call)
		}
	})
}
