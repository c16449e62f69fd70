package ha

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSelfFenceTimeoutsAndRecordsOnTheWire(t *testing.T) {
	const manager = `{"fencing":{"b":{"by":"a","device":"ipmi","error":"x","step":"failed","time":7}},"node_status":{},"promise":92,"service_status":{}}`
	m, err := ParseManagerStatus("", []byte(manager))
	require.NoError(t, err)
	require.Nil(t, m.Extra)
	require.Equal(t, manager, string(m.Encode()))

	const lrm = `{"hardware_fencing":1,"mode":"active","promise":25,"results":{}}`
	l, err := ParseLRMStatus("", []byte(lrm))
	require.NoError(t, err)
	require.Nil(t, l.Extra)
	require.Equal(t, lrm, string(l.Encode()))
}

func TestMalformedTimeoutIsIgnored(t *testing.T) {
	for _, value := range []string{`"soon"`, `-3`, `[25]`, `{"a":25}`, `null`} {
		m, err := ParseManagerStatus("", []byte(`{"promise":`+value+`,"fencing":`+value+`,"master_node":"a"}`))
		require.NoError(t, err)
		require.Equal(t, &ManagerStatus{MasterNode: "a"}, m, value)
	}
}
