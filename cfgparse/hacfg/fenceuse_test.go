package hacfg

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestStrictFenceKeepsWholeNames(t *testing.T) {
	f, err := ParseFenceStrictly("f", []byte("device pdu-a fence_apc ip=1\r\n\r\nconnect pdu-a node=pve-1 plug=1\r\nconnect pdu-a:01 node=pve-2 plug=2\r\n"))
	require.NoError(t, err)
	require.Empty(t, f.Levels("pve"))
	require.Equal(t, []FenceLevel{{"pdu-a", []FenceCommand{{"fence_apc", "1", []string{"ip=1", "plug=2"}}}}}, f.Levels("pve-2"))
	require.Equal(t, 4, f.Devices["pdu-a"].Parts["1"].Line("pve-2"))
}

func TestStrictFenceSkipsNoLine(t *testing.T) {
	for _, line := range []string{
		"conect a node=n p=secret", "connect a node=n 0", "connect a", `connect a node=n p="secret`, "connect a node=n,m p=secret",
		"connect a p=secret node=n", "connect a:x node=n p=secret", "device b p=secret ip=1", "p=secret",
	} {
		f, err := ParseFenceStrictly("f", []byte("device a fence_a ip=1\n"+line+"\n"))
		require.Nil(t, f, line)
		require.ErrorContains(t, err, "line 2: ")
		require.NotContains(t, err.Error(), "secret")
	}
}

func TestFenceOptions(t *testing.T) {
	o, problems := ParseFenceOptions("f", []byte("# ours\ndelay: 0\ntimeout: 9\nretries: 1\npower-on: no\nboot-delay: 7\npromises: 0\nstart-alone: 1\n"+
		"on-isolation: stop\nisolation-stop-time: 15\nisolation-reset-minutes: 2\n"))
	require.Empty(t, problems)
	isolation := ha.IsolationPolicy{Stop: true, StopTime: 15, ResetAfter: 120}
	require.Equal(t, FenceOptions{DelayGiven: true, Timeout: 9, Retries: 1, BootDelay: 7, StartAlone: true, StartAloneGiven: true, Isolation: isolation}, o)

	o, problems = ParseFenceOptions("f", []byte("delay: -1\ntimeout: 0\nretries: 1.5\npower-on: perhaps\ndealy: 1\nboot-delay:\n"))
	require.Len(t, problems, 6)
	require.Equal(t, DefaultFenceOptions(), o)
}
