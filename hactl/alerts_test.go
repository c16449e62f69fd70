//go:build prometheus

package hactl

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

const alertsFile = "../packaging/monitoring/alerts.yml"

// trouble begins in the cluster "lab" after five minutes.
type trouble struct {
	name    string
	change  func(watched) // as each node sees it; one that is among Offline is not scraped
	minutes int           // after which all is well again; 0: never
	frozen  string        // an instance whose file is no longer replaced
	alerts  []string      // all that fire: the name, and the label that tells them apart within a cluster
}

func on(node string, change func(watched)) func(watched) {
	return func(c watched) {
		if c.NodeName == node {
			change(c)
		}
	}
}

func container(change func(c watched, s *ha.ServiceStatus)) func(watched) {
	return func(c watched) { change(c, c.manager.ServiceStatus["ct:200"]) }
}

func inState(state ha.ServiceState) func(watched) {
	return container(func(_ watched, s *ha.ServiceStatus) { s.State, s.Running = state, false })
}

func lose(c watched) {
	c.Offline, c.manager.NodeStatus["node2"] = []string{"node2"}, ha.NodeFence
	c.lrm["node2"].Timestamp -= 100
}

// listNodes completes a corosync.conf of which a trouble has given a part.
func listNodes(c watched) {
	if c.Files[store.CorosyncFile] == "" {
		return
	}
	list := ""
	for i, node := range c.NodeNames {
		list += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nring0_addr: %[1]s.example\nring1_addr: 192.0.2.%[2]d\n}\n", node, i+1)
	}
	c.Files[store.CorosyncFile] += "nodelist {\n" + list + "}\n"
}

var troubles = []trouble{
	{name: "healthy", change: func(watched) {}},
	{name: "without resources", change: func(c watched) {
		c.Files[store.ResourcesFile], c.manager.ServiceStatus, c.manager.Timestamp, c.Exports.Fatal = "", nil, 1, "node1"
	}},
	{name: "maintenance", change: func(c watched) {
		c.manager.NodeStatus["node3"], c.lrm["node3"].Mode, c.lrm["node3"].State = ha.NodeMaintenance, ha.ModeMaintenance, ha.LRMMaintenance
	}},
	{name: "a reboot", minutes: 4, change: func(c watched) { lose(c); inState(ha.Freeze)(c); c.Exports.Fatal = "node1" }},
	{name: "a long migration", change: func(c watched) {
		inState(ha.Migrate)(c)
		c.lrm["node2"].Guests = map[ha.SID]ha.Presence{"ct:200": {}}
	}},
	{name: "one restart", change: on("node2", func(c watched) { c.Exports.Daemons[history.LRM].Restarts["ct:200"] = 1 })},
	{name: "an old file with old trouble", frozen: "node3", change: on("node3", inState(ha.Error)), alerts: []string{"MetricsStale node3"}},
	{name: "all are off", change: func(c watched) { c.Offline = c.NodeNames }, alerts: []string{"MetricsAbsent"}},
	{name: "pmxcfs down", change: on("node3", func(c watched) { c.AccessErr = cli.ErrUnreachable }), alerts: []string{"ClusterUnreadable node3"}},
	{name: "damaged", change: damageManager, alerts: []string{"NotProtected", "PartFailed status", "Critical"}},
	{name: "a line that is not understood", change: func(c watched) { c.Files[store.DatacenterFile] = "fencing: perhaps\n" }, alerts: []string{"Warning"}},
	{name: "no quorum", change: func(c watched) { c.HasQuorum, c.manager.Timestamp = false, 1 }, alerts: []string{"NoQuorum"}},
	{name: "a node is cut off, with an old status", alerts: []string{"NodeOffline node/node3"}, change: func(c watched) {
		if c.NodeName == "node3" {
			c.HasQuorum, c.Offline = false, []string{"node1", "node2"}
			inState(ha.Error)(c)
		} else {
			c.Offline, c.lrm["node3"].Timestamp = []string{"node3"}, 1
		}
	}},
	{name: "no master", change: func(c watched) { c.manager.Timestamp -= 99; c.Exports.Fatal = "node1" }, alerts: []string{"NotProtected", "NoMaster"}},
	{name: "disarmed", alerts: []string{"NotProtected", "Disarmed"}, change: container(func(c watched, s *ha.ServiceStatus) {
		c.manager.Disarm, s.State, s.Guarded, c.Exports.Fatal = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed}, ha.Freeze, false, "node1"
		c.lrm["node1"].State, c.lrm["node1"].Mode = ha.LRMWaitForAgentLock, ha.ModeDisarm
	})},
	{name: "a rule", alerts: []string{"RulesIgnored"}, change: func(c watched) {
		c.Files[store.RulesFile] = "node-affinity: a\n\tresources vm:100\n\tnodes node1\n\tnew 1\n"
	}},
	{name: "a clock", change: func(c watched) { c.lrm["node2"].Timestamp += 9 }, alerts: []string{"ClocksDiffer"}},
	{name: "no room", change: func(c watched) { c.Exports.Fatal = "node2" }, alerts: []string{"NotProtected", "WouldNotSurvive node/node2"}},
	{
		name: "a fence", alerts: []string{"NodeFenced node/node2"},
		change: on("node1", func(c watched) { c.Exports.Daemons[history.CRM].Fences["node2"] = map[string]uint64{"promise": 1} }),
	},
	{name: "a dead member", change: etcdMember("down", "ok"), alerts: []string{"MemberDown node/node3"}},
	{name: "accepted: a dead member", change: accepting("member-down node3", etcdMember("down", "ok"))},
	{name: "the disk of a member", change: etcdMember("up", "nearly full"), alerts: []string{"MemberDiskLow node/node3"}},
	{name: "a dead LRM", change: func(c watched) { c.lrm["node2"].Timestamp -= 99 }, alerts: []string{"NotProtected", "LrmSilent node/node2"}},
	{name: "no lock", change: func(c watched) { c.lrm["node2"].State = ha.LRMWaitForAgentLock }, alerts: []string{"WatchdogInactive node/node2"}},
	{name: "slow", change: on("node1", func(c watched) { c.Exports.Daemons[history.CRM].Rounds.Counts[9] = 4 }), alerts: []string{"SlowRounds node1"}},
	{name: "a short stall", change: on("node2", func(c watched) { c.stall(25) })},
	{name: "a near miss", change: on("node2", func(c watched) { c.stall(47) }), alerts: []string{"NearMiss node/node2"}},
	{name: "accepted: a near miss", change: accepting("near-miss node2", on("node2", func(c watched) { c.stall(47) }))},
	{name: "error", change: inState(ha.Error), alerts: []string{"NotProtected", "ServiceInError lxc/200"}},
	{
		name: "waiting", alerts: []string{"NotProtected", "NodeOffline node/node2", "WaitingForProof node2"},
		change: container(func(c watched, s *ha.ServiceStatus) {
			lose(c)
			c.manager.Proofs.Waiting, s.Guarded = []ha.SID{"ct:200"}, false
		}),
	},
	{name: "booted alone", change: bootedAlone, alerts: []string{"NotProtected", "NodeOffline node/node2", "NodeAwaited node/node2"}},
	{name: "with start-alone", minutes: 3, change: func(c watched) { bootedAlone(c); timed(c) }},
	{name: "alone without resources", change: func(c watched) { bootedAlone(c); withoutServices(c) }, alerts: []string{"NodeOffline node/node2"}},
	{name: "a stray", change: listing("-", ha.RoleStray), alerts: []string{"NotProtected", "StrayGuest"}},
	{name: "twice", minutes: 1, change: listing(ha.RoleOwn, ha.RoleStray), alerts: []string{"GuestRunsTwice"}},
	{name: "no node", change: func(c watched) { lose(c); inState(ha.Recovery)(c) }, alerts: []string{"NotProtected", "NodeOffline node/node2", "RecoveryStuck"}},
	{name: "starting", change: inState(ha.Started), alerts: []string{"ProtectionUnknown", "ServiceStuck lxc/200"}},
	{name: "a short wait", minutes: 4, change: waiting(ha.WaitGuest, "vm:100", 200)},
	{name: "a long wait", change: waiting(ha.WaitLock, "backup", ha.LongWait), alerts: []string{"NotProtected", "GuestWaits lxc/200"}},
	{name: "accepted: offline", change: accepting("node-offline node3", offline("node3"))},
	{name: "accepted for another node", change: accepting("node-offline node2", offline("node3")), alerts: []string{"NodeOffline node/node3"}},
	{name: "accepted, but with services", change: accepting("node-offline node2", offline("node2")), alerts: []string{"NotProtected", "NodeOffline node/node2"}},
	{name: "accepted: disarmed", change: accepting("disarmed -", disarmedStack)},
	{name: "accepted: a rule", change: accepting("rule-not-understood -", newerRule)},
	{name: "accepted: a clock", change: accepting("clocks node2", clockAhead)},
	{name: "accepted for another clock", change: accepting("clocks node3", clockAhead), alerts: []string{"ClocksDiffer"}},
	{name: "no guest", change: missingGuest, alerts: []string{"ServiceStuck qemu/999"}},
	{name: "accepted: no guest", change: accepting("no-guest vm:999", missingGuest)},
	{name: "accepted: unguarded", change: accepting("unguarded node2", unprotectedGuest)},
	{name: "accepted: a loss", change: accepting("quorum-margin node2", func(c watched) { c.Exports.Fatal = "node2" })},
	{name: "no link", change: linkDown("node2"), alerts: []string{"NotProtected", "NodeCannotServe node2"}},
	{name: "no link on a standby node", change: linkDown("node3"), alerts: []string{"NodeDegraded node3"}},
	{name: "accepted: a link", change: accepting("standby-no-link node3", linkDown("node3"))},
	{name: "accepted: no link on purpose", change: accepting("no-link node2/vmbr0", linkDown("node2"))},
	{
		name: "accepted for one of two standby nodes", alerts: []string{"NodeDegraded node1"},
		change: accepting("standby-no-link node3/vmbr0", func(c watched) { linkDown("node1")(c); linkDown("node3")(c) }),
	},
	{name: "no storage on a standby node", change: storageLost("node3"), alerts: []string{"NodeDegraded node3"}},
	{name: "io-error", change: inQEMUState("io-error"), alerts: []string{"NotProtected", "GuestHalted qemu/100"}},
	{name: "paused", change: inQEMUState("paused"), alerts: []string{"GuestPaused qemu/100"}},
	{name: "accepted: paused", change: accepting("guest-paused vm:100", inQEMUState("paused"))},
	{name: "replication", change: failingReplication, alerts: []string{"ReplicationFails lxc/200"}},
	{name: "accepted: replication", change: accepting("replication ct:200", failingReplication)},
	{name: "unguarded", change: container(func(_ watched, s *ha.ServiceStatus) { s.Guarded = false }), alerts: []string{"Unguarded"}},
	{
		name: "restarts", alerts: []string{"GuestKeepsEnding lxc/200"},
		change: on("node2", func(c watched) { c.Exports.Daemons[history.LRM].Restarts["ct:200"] = 4 }),
	},
}

// The minutes of a rule test.
const (
	troubleBegins = 5
	troubleEnds   = 40
)

type inputSeries struct {
	Series string `json:"series"`
	Values string `json:"values"`
}

// scrapes returns the series of a node over time, from what the command prints.
func (tr trouble) scrapes(cluster, node string) (input []inputSeries) {
	export := func(change func(watched)) map[string]string {
		m := watchedLab(func(c watched) { counting(c); c.NodeName, c.Exports.Name = node, cluster; change(c); listNodes(c) })
		if slices.Contains(m.Offline, node) || !slices.Contains(m.NodeNames, node) {
			return nil
		}
		return series(m.metrics("--format", "prometheus").stdout)
	}
	well, ill := export(func(watched) {}), export(tr.change)
	all := maps.Clone(well)
	maps.Copy(all, ill)
	for name := range all {
		var values []string
		for minute := range troubleEnds + 1 {
			troubled := minute >= troubleBegins && (tr.minutes == 0 || minute < troubleBegins+tr.minutes)
			value := well[name]
			if troubled {
				value = ill[name]
			}
			switch isTime := strings.HasPrefix(name, "pveha_timestamp_seconds"); {
			case value == "":
				value = "stale"
			case isTime && troubled && tr.frozen == node:
				value = fmt.Sprint(60 * (troubleBegins - 2))
			case isTime:
				value = fmt.Sprint(60 * minute)
			}
			values = append(values, value)
		}
		input = append(input, inputSeries{strings.Replace(name, "{", `{instance="`+cluster+":"+node+`",`, 1), strings.Join(values, " ")})
	}
	return input
}

// everFired has a series for each alert that has fired, and counts those that only differ in other labels.
const everFired = `count by (alertname, cluster, which) (label_replace(label_join(max_over_time(ALERTS{alertstate="firing"}[1h]),` +
	` "which", "", "id", "part", "node", "instance"), "which", "$1", "which", "lab:(.*)"))`

// Each test has a healthy cluster too, with the same nodes and guests.
func TestPrometheusFiresEachAlert(t *testing.T) {
	type object = map[string]any
	var tests []object
	var fired []string
	for _, tr := range troubles {
		var input []inputSeries
		for _, node := range lab().NodeNames {
			input = append(input, tr.scrapes("lab", node)...)
		}
		input = append(input, troubles[0].scrapes("other", "node1")...)
		want := []object{}
		for _, alert := range tr.alerts {
			name, which, reported := strings.Cut(alert, " ")
			labels := `alertname="PveHa` + name + `",cluster="lab"`
			if reported {
				labels += `,which="` + which + `"`
			}
			want, fired = append(want, object{"labels": "{" + labels + "}", "value": 1}), append(fired, "PveHa"+name)
		}
		tests = append(tests, object{
			"name": tr.name, "interval": "1m", "input_series": input,
			"promql_expr_test": []object{{"expr": everFired, "eval_time": fmt.Sprint(troubleEnds, "m"), "exp_samples": want}},
		})
	}
	rules, err := filepath.Abs(alertsFile)
	require.NoError(t, err)
	text, err := json.Marshal(object{"rule_files": []string{rules}, "evaluation_interval": "1m", "tests": tests}) // JSON is YAML
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "tests.yml")
	require.NoError(t, os.WriteFile(file, text, 0o644))
	for _, args := range [][]string{{"check", "rules", rules}, {"test", "rules", file}} {
		out, err := exec.Command("promtool", args...).CombinedOutput()
		require.NoError(t, err, string(out))
	}

	text, err = os.ReadFile(rules)
	require.NoError(t, err)
	for _, alert := range regexp.MustCompile(`alert: *(\S+)`).FindAllStringSubmatch(string(text), -1) {
		require.Contains(t, fired, alert[1], "an alert without a test")
	}
}
