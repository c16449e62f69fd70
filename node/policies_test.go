package node_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

func TestPoliciesFollowTheFileAndTheGuests(t *testing.T) {
	const config, first = "nodes/node1/qemu-server/100.conf", "smbios1: uuid=1\nstartup: 4\n"
	ipc := &nodes.Answers{
		Members: nodes.ThreeMembers, Guests: nodes.GuestList("100 qemu node1", "200 lxc node2"), Fail: map[string]syscall.Errno{},
		Files: map[string]string{"ha/resources.cfg": "vm: 100\n\nct: 200\n", config: first},
	}
	n, clock, lines := answeringWithClock(t, ipc)
	round := func(after time.Duration) *policy.Applied {
		require.NoError(t, clock.Sleep(t.Context(), after))
		_, _, err := n.Services()
		require.NoError(t, err)
		return n.Policies()
	}
	require.Empty(t, round(0).Health)
	require.Zero(t, ipc.Asked("file "+config)+ipc.Asked("file datacenter.cfg"), "without policies nothing else is read")

	ipc.Files[store.PoliciesFile] = "health: alive\n\tservices vm:100@" + guest.ParseTraits([]byte(first)).Mark + "\n"
	applied := round(time.Second)
	require.Equal(t, "alive", applied.Health["vm:100"].ID)
	require.Same(t, applied, round(time.Second))
	require.Equal(t, 1, ipc.Asked("file "+config))

	for _, name := range []string{store.PoliciesFile, config} {
		ipc.Fail["file "+name] = syscall.EIO
		require.Same(t, applied, round(time.Hour), "what cannot be read is as it was")
		require.Equal(t, 4, n.Traits("vm:100").Startup.Rank())
		clear(ipc.Fail)
	}
	require.Empty(t, lines.Texts())

	ipc.Files[config] = "smbios1: uuid=2\n"
	ipc.Guests = strings.NewReplacer(`"version":1`, `"version":8`, `"version":7`, `"version":8`).Replace(ipc.Guests)
	require.Empty(t, round(11*time.Second).Health, "a new guest inherits nothing")
	round(time.Hour)
	require.Len(t, lines.Texts(), 1)
	require.Contains(t, lines.Texts()[0], "ha/go-policies.cfg line 1: policy 'alive' names vm:100, but the guest with that ID is another one now")
}

// An LRM reads the services only for an order, or when it knows that there are policies.
func TestNewPolicyFileIsAppliedToTheServicesOfNow(t *testing.T) {
	ipc := &nodes.Answers{Members: nodes.ThreeMembers, Guests: nodes.GuestList("100 qemu node1", "101 qemu node1"), Files: map[string]string{}}
	n, lines := answering(t, ipc)
	for _, id := range []string{"100", "101"} {
		ipc.Files[store.ResourcesFile] += "vm: " + id + "\n\n"
		ipc.Files[store.PoliciesFile] = "retry: again\n\tservices vm:" + id + "\n"
		require.Contains(t, n.Policies().Retry, ha.SID("vm:"+id))
	}
	require.Empty(t, lines.Texts())
}
