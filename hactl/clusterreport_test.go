package hactl

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
)

func TestReportsAfterAClusterShutdown(t *testing.T) {
	o := newOutageLab()
	report := func() *commands.ClusterReport {
		var status commands.StatusReport
		require.NoError(t, json.Unmarshal([]byte(o.call("status", "--json").stdout), &status))
		return status.Cluster
	}
	o.play(map[int]func(){1: o.step(ha.ClusterOff, ha.Stopped, ha.Freeze)})
	o.call("cluster", "shutdown", "--timeout", "30")
	require.False(t, report().MaySwitchOff, "two watchdogs are open")

	o.lrms(ha.LRMWaitForAgentLock, "node1", "node2")
	require.True(t, report().MaySwitchOff)

	require.Empty(t, report().By, "the master shows another shutdown")
	o.status.Proofs.Cluster.Deadline = ha.Epoch(testTime.Unix() + 30)
	o.write()
	require.NotEmpty(t, report().By)
}

func TestGuestThatAShutdownHasNotStoppedIsNamed(t *testing.T) {
	o := newOutageLab()
	o.step(ha.ClusterOff, ha.Stopped, ha.Stopped)()
	require.NotContains(t, o.call("status").stdout, "may still run")
	require.Contains(t, o.call("doctor").stdout, "the guests are stopped")

	o.step(ha.ClusterOff, ha.Stopped, ha.Freeze)()
	require.Contains(t, o.call("status").stdout, "starts it; vm:101 may still run without a watchdog")
	require.Contains(t, o.call("doctor").stdout, "was run: vm:101 may still run")
}
