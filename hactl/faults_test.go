// These tests use the helpers in metrics_test.go.
//go:build !race

package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

func linkDown(node string) func(watched) { return linkFault(node, "eno1 has no carrier") }

func linkFault(node, fault string) func(watched) {
	return func(c watched) {
		c.Files["nodes/node2/lxc/200.conf"] = "net0: name=eth0,bridge=vmbr0\n"
		c.lrm[node].Conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: fault}}
	}
}

func failingReplication(c watched) {
	c.Files["replication.cfg"] = "local: 200-0\n\ttarget node3\n"
	state := ha.Replica{Failures: 7, Error: "out of space", LastSync: ha.Epoch(testTime.Unix()) - 24*86400}
	c.lrm["node2"].Conditions.Replicas = map[string]map[string]ha.Replica{"200": {"node3": state}}
}

func TestAllReportsAgreeOnAFault(t *testing.T) {
	for check, c := range map[string]struct {
		change      func(watched)
		level, text string
	}{
		"no-link":         {linkDown("node2"), "CRITICAL", "bridge 'vmbr0' has no link (eno1 has no carrier)"},
		"standby-no-link": {linkDown("node3"), "WARNING", "bridge 'vmbr0' has no link (eno1 has no carrier)"},
		"replication":     {failingReplication, "WARNING", "fails (out of space): the replica of ct:200 on node3 is 24 days old"},
	} {
		m := watchedLab(c.change)
		verdict, findings := m.call("status", "--check").stdout, m.call("doctor").stdout
		require.Contains(t, verdict, "HA "+c.level)
		require.Regexp(t, "(?i)"+c.level+" +"+check, findings)
		for _, out := range []string{verdict, findings, m.call("status", "--json").stdout} {
			require.Contains(t, out, c.text)
		}
		require.Regexp(t, `pveha_service_fault\{.*id="lxc/200".*check="`+check+`"`, m.metrics().stdout)

		m.Files[pmxcfsio.RisksFile] = check + " ct:200 Known.\n"
		require.Equal(t, c.level == "WARNING", strings.HasPrefix(m.call("status", "--check").stdout, "HA OK"), check)
	}
	require.Contains(t, watchedLab(failingReplication).metrics().stdout, `id="lxc/200",target="node3"} 2.0736e+06`)
}

func TestAFaultStaysText(t *testing.T) {
	m := watchedLab(linkFault("node2", "a\x1b[2J\nb\"|%s\u009b"))
	for _, out := range []string{m.call("doctor").stdout, m.verdict(), m.metrics().stdout} {
		require.NotRegexp(t, "[\x1b\u009b]|\nb\"|%!", out)
	}
}
