// These tests use the helpers in metrics_test.go.
//go:build !race

package hactl

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

func storageLost(node string) func(watched) {
	return func(c watched) {
		c.Files["storage.cfg"] = "rbd: ceph\n"
		c.Files["nodes/node2/lxc/200.conf"] = "rootfs: ceph:vm-200-disk-0\n"
		for _, other := range c.NodeNames {
			c.Rows["pve-storage-9.0/"+other+"/ceph"] = c.Rows["pve-storage-9.0/"+other+"/local"]
		}
		c.lrm[node].Conditions.Storages = map[string]ha.Condition{"ceph": {Fault: "it hangs"}}
	}
}

// faultyLink gives ct:200 a device with a VLAN tag, and a fault to one entry of its node's links.
func faultyLink(key string) func(watched) {
	return func(c watched) {
		c.Files["nodes/node2/lxc/200.conf"] = "net1: name=eth0,bridge=vmbr0,tag=30\n"
		c.lrm["node2"].Conditions.Links[key] = ha.Condition{Fault: "it is down"}
	}
}

func failingReplication(c watched) {
	c.Files["replication.cfg"] = "local: 200-0\n\ttarget node3\n"
	state := ha.Replica{Failures: 7, Error: "out of space", LastSync: ha.Epoch(testTime.Unix()) - 24*86400}
	c.lrm["node2"].Conditions.Replicas = map[string]map[string]ha.Replica{"200": {"node3": state}}
}

func TestFaultReports(t *testing.T) {
	t.Run("all reports agree on a fault", func(t *testing.T) {
		const noCarrier = "bridge 'vmbr0' has no link (eno1 has no carrier)"
		damaged := func(c watched) {
			failingReplication(c)
			c.lrm["node2"].Conditions = ha.Conditions{ReplicationFault: "its state is damaged"}
		}
		for _, c := range []struct {
			check, sid  string
			change      func(watched)
			level, text string
		}{
			{"no-link", "ct:200", linkDown("node2"), "CRITICAL", noCarrier},
			{"no-link", "ct:200", faultyLink("200/net1"), "CRITICAL", "the network device net1 is detached from bridge 'vmbr0'"},
			{"no-link", "ct:200", faultyLink("vmbr0v30"), "CRITICAL", "bridge 'vmbr0v30' has no link (it is down)"},
			{"standby-no-link", "ct:200", linkDown("node3"), "WARNING", noCarrier},
			{"standby-no-storage", "ct:200", storageLost("node3"), "WARNING", "storage 'ceph' has failed (it hangs)"},
			{"replication", "ct:200", failingReplication, "WARNING", "fails (out of space): the replica of ct:200 on node3 is 24 days old"},
			{"replication", "ct:200", damaged, "WARNING", "cannot run (its state is damaged)"},
			{"guest-halted", "vm:100", inQEMUState("io-error"), "CRITICAL", "QEMU is in the state 'io-error'"},
			{"guest-halted", "vm:100", inQEMUState("internal-error"), "CRITICAL", "QEMU is in the state 'internal-error'"},
			{"guest-paused", "vm:100", inQEMUState("prelaunch"), "WARNING", "QEMU is in the state 'prelaunch'"},
			{"guest-paused", "vm:100", leftByAMigration, "WARNING", "QEMU is in the state 'postmigrate'"},
		} {
			m := watchedLab(c.change)
			verdict, findings := m.call("status", "--check").stdout, m.call("doctor").stdout
			require.Contains(t, verdict, "HA "+c.level)
			require.Regexp(t, "(?i)"+c.level+" +"+c.check, findings)
			for _, out := range []string{verdict, findings, m.call("status", "--json").stdout} {
				require.Contains(t, out, c.text)
			}
			require.Regexp(t, `pveha_service_fault\{.*id="\w+/`+c.sid[3:]+`".*check="`+c.check+`"`, m.metrics().stdout)

			m.Files[store.RisksFile] = c.check + " " + c.sid + " Known.\n"
			require.Equal(t, c.level == "WARNING", strings.HasPrefix(m.call("status", "--check").stdout, "HA OK"), c.check)
		}
		require.Contains(t, watchedLab(failingReplication).metrics().stdout, `id="lxc/200",target="node3"} 2.0736e+06`)
	})

	t.Run("what is no fault of a guest", func(t *testing.T) {
		for name, change := range map[string]func(watched){
			"another tag":    faultyLink("vmbr0v31"),
			"another device": faultyLink("200/net0"),
			"paused by a backup": func(c watched) {
				inQEMUState("paused")(c)
				c.Files["nodes/node1/qemu-server/100.conf"] = "lock: backup\n"
			},
			"a strict rule keeps it off the node": func(c watched) {
				linkDown("node3")(c)
				c.Files[store.RulesFile] = "node-affinity: pair\n\tnodes node1,node2\n\tresources ct:200\n\tstrict 1\n"
			},
			"a restricted group does": func(c watched) {
				storageLost("node3")(c)
				c.Files[store.GroupsFile] = "group: pair\n\tnodes node1,node2\n\trestricted 1\n"
				c.Files[store.ResourcesFile] = "vm: 100\n\nct: 200\n\tgroup pair\n"
			},
			"its disk does": func(c watched) {
				linkDown("node3")(c)
				c.Files["nodes/node2/lxc/200.conf"] += "rootfs: local:200/vm-200-disk-0.raw\n"
			},
		} {
			m := watchedLab(change)
			require.NotContains(t, m.call("status", "--json").stdout, `"faults"`, name)
			require.NotRegexp(t, "no-link|standby|guest-paused", m.call("doctor").stdout, name)
		}
	})

	t.Run("standby fault is worded as one", func(t *testing.T) {
		require.Contains(t, requireCheck(t, watchedLab(linkDown("node3")), "WARNING"),
			"would not work after a failover to node3, where bridge 'vmbr0' has no link (eno1 has no carrier): ct:200")
	})

	t.Run("health check shows an IO error without pvestatd", func(t *testing.T) {
		m := watchedLab(func(c watched) {
			clear(c.Rows)
			c.lrm["node1"].Health = map[ha.SID]ha.GuestHealth{"vm:100": {Verdict: ha.VerdictIOError}}
		})
		require.Contains(t, requireCheck(t, m, "CRITICAL"), "io-error")
	})

	t.Run("link that no node has can be accepted", func(t *testing.T) {
		m := watchedLab(func(c watched) {
			c.Files["nodes/node2/lxc/200.conf"] = "net0: name=eth0,bridge=vmbr2\n"
			c.Files["nodes/node1/qemu-server/100.conf"] = "net0: virtio,bridge=vmbr0\n"
			for _, lrm := range c.lrm {
				lrm.Conditions.Links["vmbr2"] = ha.Condition{Fault: "eno3 has no carrier"}
			}
		})
		require.NotContains(t, requireCheck(t, m, "CRITICAL"), "failover", "no node is better than another")
		require.NotContains(t, m.call("doctor").stdout, "move-after")

		require.Zero(t, m.call("risk", "accept", "no-link", "--reason", "Internal.").exit)
		require.Equal(t, 3, strings.Count(m.Files[store.RisksFile], "/vmbr2 Internal."))
		requireCheck(t, m, "OK")
		require.NotRegexp(t, "no-link|risks-file", m.call("doctor").stdout)
		require.NotRegexp(t, `"critical": ?true`, m.call("status", "--json").stdout)

		setLink(t, m, "node1", "vmbr0", "eno1 has no carrier")
		require.Contains(t, requireCheck(t, m, "CRITICAL"), "CRITICAL - on node1 bridge 'vmbr0'")
		require.Zero(t, m.call("risk", "accept", "no-link", "100", "--reason", "Repair.").exit)
		require.Contains(t, m.Files[store.RisksFile], "no-link node1/vmbr0 Repair.")
		require.Zero(t, m.call("risk", "remove", "no-link", "node2/vmbr2").exit)
		require.Contains(t, requireCheck(t, m, "CRITICAL"), "CRITICAL - on node2 bridge 'vmbr2'")
	})

	t.Run("subject that can accept nothing is refused", func(t *testing.T) {
		for call, want := range map[string]string{
			"no-link node3":             "only for a bridge on a node",
			"no-link node9/vmbr0":       "there is no node 'node9'",
			"no-link node3/":            "does not name a node and something on it",
			"guest-paused node1/vm:999": "vm:999",
			"one-link node1/vmbr0":      "for a resource or for a node",
			"storage-failed node1/ceph": "is critical",
			"guest-halted node1/vm:100": "is critical",
		} {
			m := watchedLab(nil)
			a := m.call(append([]string{"risk", "accept", "--reason", "Known."}, strings.Fields(call)...)...)
			require.Contains(t, a.stderr, want, call)
			require.NotContains(t, m.Files, store.RisksFile, call)
		}
	})

	t.Run("what was not checked says so", func(t *testing.T) {
		require.NotContains(t, watchedLab(nil).verdict(), "not checked")
		for _, c := range []struct {
			kind, question string
			change         func(watched)
		}{
			{"links", "whether all network links on node2 work", func(c watched) {
				c.Files["nodes/node2/lxc/200.conf"] = "net0: name=eth0,bridge=vmbr0\n"
				c.lrm["node2"].Conditions.Links = nil
			}},
			{"storages", "whether all storages on node2 work", func(c watched) {
				c.Files["nodes/node2/lxc/200.conf"] = "rootfs: local:200/vm-200-disk-0.raw\n"
				delete(c.Rows, "pve-storage-9.0/node2/local")
			}},
			{"run-state", "whether a VM on node1 is paused", func(c watched) { delete(c.Rows, "pve-vm-9.0/100") }},
			{"run-state", "whether a VM on node1 is paused", inQEMUState("colo")},
			{"replication", "whether the replication from node2 works", func(c watched) {
				failingReplication(c)
				c.lrm["node2"].Conditions.Replicas = nil
			}},
			{"schedule", "whether the replication from node2 keeps its schedule", func(c watched) {
				c.Files["replication.cfg"] = "local: 200-0\n\ttarget node3\n\tschedule *-*~1\n"
				c.lrm["node2"].Conditions.Replicas = map[string]map[string]ha.Replica{"200": {"node3": {LastSync: 1}}}
			}},
		} {
			m := watchedLab(c.change)
			require.Contains(t, requireCheck(t, m, "OK"), "not checked "+c.question)
			report := m.call("doctor")
			require.Regexp(t, "not checked: .*"+c.question, report.stdout+report.stderr)
			require.Regexp(t, `"kind": ?"`+c.kind+`"`, m.call("status", "--json").stdout)
			require.Regexp(t, `pveha_not_checked\{.*kind="`+c.kind+`"`, m.metrics().stdout)
		}
	})

	t.Run("check that runs out of time is not OK", func(t *testing.T) {
		m := watchedLab(func(c watched) {
			for _, lrm := range c.lrm {
				lrm.Conditions.Links["vmbr9"] = ha.Condition{Fault: "eno4 has no carrier"}
			}
		})
		requireCheck(t, m, "OK")
		env := m.Env()
		env.Cluster = slowGuests{m}
		var out strings.Builder
		require.Equal(t, 3, Run(t.Context(), env, Stdio{Out: &out, Err: &out}, []string{"status", "--check"}))
		require.Contains(t, out.String(), "HA UNKNOWN - not checked whether more guests on node1 are affected")
	})

	t.Run("fault stays text", func(t *testing.T) {
		m := watchedLab(linkFault("node2", "a\x1b[2J\nb\"|%s\u009b"))
		for _, out := range []string{m.call("doctor").stdout, m.verdict(), m.metrics().stdout} {
			require.NotRegexp(t, "[\x1b\u009b]|\nb\"|%!", out)
		}
	})
}

// requireCheck asserts the level of "status --check", and returns its line.
func requireCheck(t *testing.T, m *Memory, level string) string {
	t.Helper()
	line := m.call("status", "--check").stdout
	require.True(t, strings.HasPrefix(line, "HA "+level), line)
	return line
}

func setLink(t *testing.T, m *Memory, node, bridge, fault string) {
	t.Helper()
	name := store.LRMStatusFile(node)
	lrm, err := ha.ParseLRMStatus(name, []byte(m.Files[name]))
	require.NoError(t, err)
	lrm.Conditions.Links[bridge] = ha.Condition{Fault: fault}
	m.Files[name] = string(lrm.Encode())
}

func TestAcceptingAFaultOfOneNodeHidesNoOther(t *testing.T) {
	m := watchedLab(linkDown("node3"))
	accepted := m.call("risk", "accept", "standby-no-link", "--reason", "No cable.")
	require.Zero(t, accepted.exit, accepted.stderr)
	require.Contains(t, accepted.stderr, "node1, node2, node3 seems to be older than 0.20")
	require.Equal(t, "#since-0.20 standby-no-link node3/vmbr0 No cable.\n", m.Files[store.RisksFile])
	requireCheck(t, m, "OK")

	setLink(t, m, "node1", "vmbr0", "eno1 has no carrier")
	require.Contains(t, requireCheck(t, m, "WARNING"), "WARNING - would not work after a failover to node1")
	require.Regexp(t, "warning standby-no-link: ct:200 would be unreachable on node1", m.call("doctor").stdout)

	m.Files[store.RisksFile] = "standby-no-link ct:200 As 0.19 has stored it.\n"
	requireCheck(t, m, "OK")
}

// slowGuests is a cluster in which reading the file of a guest takes a minute of its clock.
type slowGuests struct{ *Memory }

func (s slowGuests) Read(ctx context.Context, name string) ([]byte, error) {
	if strings.HasSuffix(name, ".conf") && strings.HasPrefix(name, "nodes/") {
		s.Time = s.Time.Add(time.Minute)
	}
	return s.Memory.Read(ctx, name)
}

// leftByAMigration is a VM whose migration has broken off after the transfer.
func leftByAMigration(c watched) {
	inQEMUState("postmigrate")(c)
	c.Files["nodes/node1/qemu-server/100.conf"] = "lock: migrate\n"
}
