package hactl

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/version"
	"pveha/testbed/kit/golden"
)

func utf8Locale(name string) string { return map[string]string{"LANG": "C.UTF-8"}[name] }

func TestAcceptingWarnings(t *testing.T) {
	m := soundLab()
	m.Files[store.ResourcesFile] = "vm: 100\n\tgroup old\n\nvm: 101\n\tgroup old\n"
	m.Files[store.RisksFile] = "# by hand\r\n"
	var session strings.Builder
	for _, call := range []string{
		"doctor", "risk accept group-names 100 --reason Later.", "doctor",
		"risk accept group-names --reason \x1b[2Jtest\u00a0guest", "doctor", "doctor --all --skip other-stack", "risk list", "risk list --output-format json",
		"risk accept group-names --reason again", "risk accept group-names node9 --reason x", "risk accept group-names vm:9 --reason x",
		"risk accept runs-twice 100 --reason x", "risk accept group-nams 100 --reason x", "risk accept group-names 100 --reason \u00a0",
		"risk accept group-names VM:100 --reason x", "risk accept group-names ct:100 --reason x",
		"risk remove group-names vm:101", "risk accept group-names node1 --reason x", "doctor", "risk remove group-names", "risk remove group-names",
	} {
		a := m.callIn(t.Context(), Stdio{Getenv: utf8Locale}, strings.Split(call, " ")...)
		fmt.Fprintf(&session, "$ ha-manager %+q\n%s[error]\n%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
	}
	golden.Golden(t, "testdata/risks.txt", []byte(strings.ReplaceAll(session.String(), version.Number, "VERSION")))
	require.Equal(t, "# by hand\r\n", m.Files[store.RisksFile])
}

func TestAcceptRisk(t *testing.T) {
	t.Run("subjects of a finding accept and withdraw it", func(t *testing.T) {
		m := soundLab()
		m.Files[store.ResourcesFile] = "vm: 100\n\tgroup old\n\nvm: 101\n\tgroup old\n"
		subjects := func(want doctor.Severity) string {
			var report doctor.Report
			require.NoError(t, json.Unmarshal([]byte(m.call("doctor", "--json").stdout), &report))
			require.Equal(t, want, report.Result)
			var all []string
			for _, f := range report.Findings {
				require.Equal(t, f.Check == "group-names" || f.Check == "not-examined", f.Subjects != nil, f.Check)
				if f.Check == "group-names" {
					all = append(all, f.Subjects...)
				}
			}
			return strings.Join(all, ",")
		}
		require.Equal(t, answer{}, m.call("risk", "accept", "group-names", subjects(doctor.Warning), "--reason", "Later."))
		require.Equal(t, answer{}, m.call("risk", "remove", "group-names", subjects(doctor.Healthy)))
		require.Equal(t, "vm:100,vm:101", subjects(doctor.Warning))

		require.NotZero(t, m.call("risk", "accept", "group-names", "vm:100,vm:9", "--reason", "x").exit)
		require.Empty(t, m.Files[store.RisksFile], "one unknown subject refuses the whole list")
		a := m.call("risk", "accept", "group-names", "vm:100,node1", "--reason", "x", "--output-format", "json")
		require.Contains(t, a.stdout, `"warnings":["'doctor' has no warning 'group-names' about 'node1'`)
	})

	t.Run("accepted warning hides no other", func(t *testing.T) {
		for want, change := range map[string]func(watched){
			"WARNING - offline: node3":  accepting("node-offline node2", offline("node3")),
			"CRITICAL - offline: node2": accepting("node-offline node2", offline("node2")),
			"WARNING - not covered by the watchdog: ct:200; health check fails (accepted): ct:200": accepting("ailing ct:200", func(c watched) {
				deadInside(c)
				unprotectedGuest(c)
			}),
		} {
			text, _, _ := strings.Cut(watchedLab(change).call("status", "--check").stdout, " | ")
			require.Equal(t, "HA "+want, text)
		}
	})
}

func TestAcknowledgedBootHidesNoLaterOne(t *testing.T) {
	const oldLine = "unplanned-boot node2 Written by 0.21.\n"
	for _, subject := range [][]string{nil, {"node2"}} {
		lab := func(risksFile string, bootedAgo ha.Epoch) *Memory {
			return watchedLab(func(c watched) {
				status := c.lrm["node2"]
				status.UnplannedBoot = ha.UnplannedBoot{Time: status.Timestamp - bootedAgo, Cause: "the watchdog expired"}
				c.Files[store.RisksFile] = risksFile
			})
		}
		m := lab(oldLine, 600)
		require.Contains(t, m.call("doctor").stdout, "applies only to releases before 0.22")
		require.NotContains(t, m.call("doctor").stdout, "risks-file")

		require.Zero(t, m.call(slices.Concat([]string{"risk", "accept", "unplanned-boot"}, subject, []string{"--reason", "Power."})...).exit)
		accepted := m.Files[store.RisksFile]
		require.Regexp(t, "^"+oldLine+`#since-0\.22 unplanned-boot node2/[-0-9]+T[:0-9]+Z Power\.\n$`, accepted)
		require.NotRegexp(t, "unplanned-boot|risks-file", m.call("doctor").stdout)
		require.Contains(t, lab(accepted, 60).call("doctor").stdout, "warning unplanned-boot")

		boot := strings.Fields(strings.TrimPrefix(accepted, oldLine))[2] // the web interface names it
		byName := lab(oldLine, 600)
		require.Zero(t, byName.call("risk", "accept", "unplanned-boot", boot, "--reason", "Power.").exit)
		require.Equal(t, accepted, byName.Files[store.RisksFile])

		require.Contains(t, m.call("risk", "accept", "unplanned-boot", "node3", "--reason", "x").stderr, "no unplanned boot of 'node3'")
		require.Zero(t, m.call("risk", "remove", "unplanned-boot", "node2").exit)
		require.Empty(t, m.Files[store.RisksFile])
	}
}

// accepting returns a change after which a risk, given as its check and subject, is accepted.
func accepting(risk string, change func(watched)) func(watched) {
	return func(c watched) {
		change(c)
		c.Files[store.RisksFile] += risk + " Known.\n"
	}
}

func offline(nodes ...string) func(watched) { return func(c watched) { c.Offline = nodes } }

func disarmedStack(c watched) {
	c.manager.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed}
}

func newerRule(c watched) {
	c.Files[store.RulesFile] = "node-affinity: pin\n\tresources vm:100\n\tnodes node1\n\tnew 1\n"
}

func clockAhead(c watched) { c.lrm["node2"].Timestamp += 9 }

func missingGuest(c watched) { c.Files[store.ResourcesFile] += "vm: 999\n" }

func unprotectedGuest(c watched) { c.manager.ServiceStatus["ct:200"].Guarded = false }

func deadInside(c watched) {
	c.lrm["node2"].Health = map[ha.SID]ha.GuestHealth{"ct:200": {Verdict: ha.VerdictDead}}
}

// After a public report: three voters, and two nodes without a vote that are off to save power.
func TestStandbyNodesThatAreOffCanBeAccepted(t *testing.T) {
	corosync, err := os.ReadFile("testdata/standby-nodes.conf")
	require.NoError(t, err)
	m := watchedLab(func(c watched) {
		c.Files[store.CorosyncFile] = string(corosync)
		c.Offline = []string{"node4", "node5"}
		for _, node := range c.Offline {
			c.NodeNames = append(c.NodeNames, node)
			c.manager.NodeStatus[node] = ha.NodeUnknown
			c.lrm[node] = &ha.LRMStatus{State: ha.LRMWaitForAgentLock, Mode: ha.ModeShutdown, Timestamp: c.manager.Timestamp - 3600}
		}
	})
	require.Equal(t, 1, m.call("status", "--check").exit)
	require.Equal(t, answer{}, m.call("risk", "accept", "node-offline", "--reason", "Off to save power."))
	require.Regexp(t, "^healthy: .*2 accepted warnings", m.call("doctor").stdout)
	require.Regexp(t, `^HA OK - 3 of 5 nodes online, .*; offline \(accepted\): node4, node5 \| nodes_online=3;`, m.call("status", "--check").stdout)

	m.Offline = append(m.Offline, "node3")
	require.Regexp(t, "^HA WARNING - offline: node3; ", m.call("status", "--check").stdout)
}

func TestSubjectKeepsItsCaseExceptForTheType(t *testing.T) {
	m := soundLab()
	const boot = "node2/2026-03-01T04:10:00Z"
	require.Zero(t, m.call("risk", "accept", "unplanned-boot", boot, "--reason", "Known.").exit)
	require.Zero(t, m.call("risk", "accept", "guest-paused", "node2/VM:100", "--reason", "Known.").exit)
	require.Contains(t, m.Files[store.RisksFile], boot)
	require.Contains(t, m.Files[store.RisksFile], "node2/vm:100")
	require.Contains(t, m.call("risk", "accept", "unplanned-boot", "node2/yesterday", "--reason", "Known.").stderr, "not the time of a boot")
	require.Contains(t, m.call("risk", "accept", "start-unknown", "vm:100", "--reason", "Known.").stderr, "later ones cannot be accepted")
}
