package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
)

func TestContainerLeavesOnlyWhenNoOtherHasItsDeviceMounted(t *testing.T) {
	require.ErrorContains(t, awaitSharedDevices("ct:100", func() string { return "/dev/sdb" }, 0), `has "/dev/sdb" mounted`)

	answers := []string{"/dev/sdb", ""}
	unmountsSoon := func() (device string) {
		device, answers = answers[0], answers[1:]
		return device
	}
	require.NoError(t, awaitSharedDevices("ct:100", unmountsSoon, await.Limit))
	require.Empty(t, answers)
}
