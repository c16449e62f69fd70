package ha

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProtectionKeysRoundTrip(t *testing.T) {
	const manager = `{"node_status":{},"proofs":{"confirmed":{"n2":{"by":"root@n1","time":7}},"waiting":["vm:2"]},` +
		`"service_status":{"vm:1":{"guarded":1,"node":"n1","state":"started"},"vm:2":{"node":"n2","state":"started"}}}`
	m, err := ParseManagerStatus("m", []byte(manager))
	require.NoError(t, err)
	require.Equal(t, manager, string(m.Clone().Encode()))
	require.Equal(t, []bool{true, false, false}, []bool{m.IsProtected("vm:1"), m.IsProtected("vm:2"), m.IsProtected("vm:3")})
	require.Equal(t, []bool{false, true}, []bool{m.AwaitsConfirmation("vm:1"), m.AwaitsConfirmation("vm:2")})

	for _, lrm := range []string{`{"guards":[],"results":{}}`, `{"guards":["a","b"],"results":{}}`, `{"results":{}}`} {
		l, err := ParseLRMStatus("l", []byte(lrm))
		require.NoError(t, err)
		require.Equal(t, lrm, string(l.Clone().Encode()))
	}
}

// A form that this version does not know costs the protection, and not the entry.
func TestMalformedProtectionIsIgnored(t *testing.T) {
	for _, c := range []struct{ proofs, flag string }{
		{`{}`, `0`}, {`{}`, `"n1"`}, {`{}`, `{"by":"n1"}`}, {`{}`, `null`}, {`null`, `1`}, {`[]`, `1`}, {`{"waiting":7}`, `1`},
	} {
		m, err := ParseManagerStatus("m", []byte(`{"proofs":`+c.proofs+`,"service_status":{"vm:1":{"guarded":`+c.flag+`,"node":"n1"}}}`))
		require.NoError(t, err, c)
		require.False(t, m.IsProtected("vm:1"), c)
		require.Equal(t, "n1", m.ServiceStatus["vm:1"].Node, c)
	}
	l, err := ParseLRMStatus("l", []byte(`{"guards":["a",{}],"state":"active"}`))
	require.NoError(t, err)
	require.Equal(t, &LRMStatus{State: LRMActive}, l)
}

func TestConfirmCommand(t *testing.T) {
	want := Command{Kind: CommandConfirm, Node: "n2", Confirmation: Confirmation{By: "root@n1", Time: 7}}
	got, err := ParseCommand(want.String())
	require.NoError(t, err)
	require.Equal(t, want, got)
	for _, line := range []string{"fence-confirm n2", "fence-confirm n2 root@n1", "fence-confirm n2 root@n1 now", "fence-confirm n2 root@n1 -1"} {
		_, err := ParseCommand(line)
		require.Error(t, err, line)
	}
}
