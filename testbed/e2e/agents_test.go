//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
)

// These tests run Debian's agents on this machine, without a cluster.

func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return strings.TrimSpace(string(out))
}

// No sbd daemon takes the poison pill here: it would reset the machine that runs the tests.
// The test runs alone, because sbd gives a disk only some seconds.
func TestAgentForSBD(t *testing.T) {
	image := filepath.Join(t.TempDir(), "disk")
	require.NoError(t, os.WriteFile(image, make([]byte, 4<<20), 0o600))
	disk := output(t, "losetup", "--find", "--show", image)
	t.Cleanup(func() { output(t, "losetup", "--detach", disk) })
	output(t, "sbd", "-d", disk, "-1", "1", "-4", "2", "create")
	output(t, "sbd", "-d", disk, "allocate", "n1")
	output(t, "sbd", "-d", disk, "allocate", "n2")

	var agents fenceagent.Runner
	call := func(node string, action fence.AgentAction) fence.Answer {
		command := hacfg.FenceCommand{Agent: "fence_sbd", Args: []string{"devices=" + disk, "plug=" + node}}
		return agents.Run(t.Context(), fence.Call{FenceCommand: command, Action: action, Timeout: 300})
	}
	require.Equal(t, fence.Answer{Fabric: true}, call("n2", fence.Status))
	require.NoError(t, call("n2", fence.Off).Err)
	require.Equal(t, fence.Answer{Fabric: true, Off: true}, call("n2", fence.Status))
	require.Regexp(t, `n1\s+clear\s+1\s+n2\s+off`, output(t, "sbd", "-d", disk, "list"))
	require.ErrorContains(t, call("n3", fence.Status).Err, "not found in node list")
}

func TestAgentsDescribeThemselves(t *testing.T) {
	t.Parallel()
	var agents fenceagent.Runner
	for agent, fabric := range map[string]bool{
		"fence_ipmilan": false, "fence_idrac": false, "fence_redfish": false, "fence_apc_snmp": false, "fence_pve": false,
		"fence_sbd": true, "fence_scsi": true, "fence_mpath": true, "fence_brocade": true,
	} {
		meta, err := agents.Describe(t.Context(), agent)
		require.NoError(t, err)
		require.Equal(t, fabric, meta.Fabric(), agent)
		for _, key := range []string{"plug", "port", "n"} {
			require.Equal(t, "plug", meta.Parameter(key).Name, agent)
		}
	}
	_, err := agents.Describe(t.Context(), "fence_kdump")
	require.ErrorContains(t, err, "has no action 'status'")
}
