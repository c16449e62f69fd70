package ha_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestCommandsForTheCluster(t *testing.T) {
	for line, want := range map[string]ha.Command{
		"cluster-shutdown 1798315183":                 {Kind: ha.CommandClusterShutdown, Deadline: 1798315183},
		"cluster-shutdown 1798315183 start-at-boot 0": {Kind: ha.CommandClusterShutdown, Deadline: 1798315183, AtBoot: true},
		"cluster-start 300":                           {Kind: ha.CommandClusterStart, Wait: 300},
	} {
		got, err := ha.ParseCommand(line)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, line, got.String())
	}
	for _, line := range []string{
		"cluster-shutdown", "cluster-shutdown -1", "cluster-shutdown 99999999999999999999", "cluster-shutdown 1 later 2", "cluster-start", "cluster-start soon",
	} {
		_, err := ha.ParseCommand(line)
		require.Error(t, err, line)
	}
}

func TestKeysOfOrderAndShutdownAreWrittenAsTheyWereRead(t *testing.T) {
	const manager = `{"node_status":{},"proofs":{"cluster":{"at_boot":true,"awaits":["node n3"],"boots":{"n1":"1a2b3c4d"},"deadline":9,"next":2,` +
		`"phase":"waiting","ready":8,"since":7,"wait":300}},"service_status":{}}`
	m, err := ha.ParseManagerStatus("", []byte(manager))
	require.NoError(t, err)
	other := m.Clone()
	other.Cluster().Boots["n1"], other.Cluster().Awaits[0], other.Cluster().Next = "", "", 0
	require.Equal(t, manager, string(m.Encode()))

	const lrm = `{"boot":"1a2b3c4d","order":{"vm:101":{"for":"vm:100","stage":"waiting"}},"results":{}}`
	l, err := ha.ParseLRMStatus("", []byte(lrm))
	require.NoError(t, err)
	require.Equal(t, lrm, string(l.Encode()))

	l, err = ha.ParseLRMStatus("", []byte(`{"boot":[1],"order":{"vm:101":7},"results":{}}`))
	require.NoError(t, err)
	require.JSONEq(t, `{"results":{}}`, string(l.Encode()), "an unknown shape costs only its key")
}
