// These tests use the helpers in metrics_test.go.
//go:build !race

package hactl

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// etcdMember sets the condition of the member on node3.
func etcdMember(state, disk string) func(watched) {
	return func(c watched) {
		c.Files[store.CorosyncFile] += "store {\nmember {\nname: node3\nstate: " + state + "\ndisk: " + disk + "\n}\n}\n"
	}
}

func TestCheckAndTheMetricsReportMembers(t *testing.T) {
	for _, test := range []struct {
		change                func(watched)
		check, up, low, votes string
	}{
		{etcdMember("up", "ok"), "HA OK", "1.0", "0.0", "3.0"},
		{etcdMember("", ""), "HA OK", "", "", "3.0"},
		{etcdMember("up", "nearly full"), "HA WARNING - disk of etcd member is nearly full: node3", "1.0", "1.0", "3.0"},
		{etcdMember("down", "full"), "HA WARNING - etcd member is down: node3; disk of etcd member is full: node3", "0.0", "1.0", "2.0"},
		{accepting("member-down node3", etcdMember("down", "ok")), "started; etcd member is down (accepted): node3", "0.0", "0.0", "2.0"},
	} {
		m := watchedLab(test.change)
		m.Exports.Name = "lab"
		require.Contains(t, m.call("status", "--check").stdout, test.check)
		samples := series(m.metrics().stdout)
		require.Equal(t, test.up, samples[`pveha_member_up{cluster="lab",id="node/node3"}`])
		require.Equal(t, test.low, samples[`pveha_member_disk_low{cluster="lab",id="node/node3"}`])
		require.Equal(t, test.votes, samples[`pveha_votes{cluster="lab"}`])
	}
}

func TestOnEtcdANodeThatHasLeftIsShownOnlyWhileItHasServices(t *testing.T) {
	m := watchedLab(nil)
	m.Files[store.CorosyncFile] = "nodelist {\nnode {\nname: node1\n}\n}\n"
	require.Contains(t, m.call("status").stdout, "lrm node3", "as in the Perl stack")
	m.Files[store.CorosyncFile] += "store {\nagreed: 1\n}\n"
	status := m.call("status").stdout
	require.Contains(t, status, "lrm node2")
	require.NotContains(t, status, "node3")
}
