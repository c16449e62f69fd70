//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
)

// The action validate-all makes an agent check its options, without contacting a device.
func TestAgentsRefuseWhatCountsAsAMistake(t *testing.T) {
	t.Parallel()
	var agents fenceagent.Runner
	for call, isValid := range map[string]bool{
		"fence_ipmilan username=a password=b power_wait=2":   true,
		"fence_ipmilan username=a password=b power_wait=2.5": false,
		"fence_ipmilan auth=none":                            true,
		"fence_redfish username=a password=b":                true,
		"fence_redfish username=a":                           false,
		"fence_apc username=a plug=1 password_script=true":   true,
		"fence_apc username=a plug=1":                        false,
		"fence_apc_snmp plug=1":                              true,
	} {
		words := strings.Fields(call + " ip=127.0.0.1")
		part := &hacfg.FencePart{Agent: words[0], Args: words[1:], Nodes: map[string][]string{"n1": nil}}
		meta, err := agents.Describe(t.Context(), part.Agent)
		require.NoError(t, err)
		require.Equal(t, isValid, meta.Mistakes(part, fenceagent.Hosts{}) == nil, call)

		agent := exec.Command("/usr/sbin/" + part.Agent)
		agent.Stdin = strings.NewReader("action=validate-all\n" + strings.Join(part.Args, "\n"))
		out, err := agent.CombinedOutput()
		require.Equal(t, isValid, err == nil, "%s: %s", call, out)
	}
}
