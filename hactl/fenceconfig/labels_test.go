package fenceconfig

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fenceagent"
)

func TestLabelsFitTheKindOfDevice(t *testing.T) {
	labels := func(agent string, parameters ...string) (labels []string) {
		var meta fenceagent.Metadata
		for _, name := range parameters {
			meta.Parameters = append(meta.Parameters, fenceagent.Parameter{Name: name})
		}
		for _, parameter := range DescribeAgent(agent, &meta).Parameters {
			labels = append(labels, parameter.Label)
		}
		return labels
	}
	require.Equal(t, []string{"BMC address"}, labels("fence_redfish", "ip"))
	require.Equal(t, []string{"Address", "Plug"}, labels("fence_apc", "ip", "plug"))
	require.Equal(t, []string{"Slot name", "Shared disks"}, labels("fence_sbd", "plug", "devices"))
}
