package node_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

func TestPoolsAreReadWhenTheirVersionChanges(t *testing.T) {
	ipc := &nodes.Answers{
		Members: nodes.ThreeMembers, Guests: nodes.GuestList("100 qemu node1", "200 lxc node2"), Fail: map[string]syscall.Errno{},
		Version: `{"starttime":1,"user.cfg":1}`,
		Files: map[string]string{
			store.ResourcesFile: "vm: 100\n\nct: 200\n", store.UserFile: "pool:shop::100::\n", store.PoliciesFile: "health: alive\n\tpool shop\n",
		},
	}
	n, clock, _ := answeringWithClock(t, ipc)
	round := func() map[string][]ha.SID {
		require.NoError(t, clock.Sleep(t.Context(), 10*time.Second))
		return n.SpreadGroups()
	}
	require.Nil(t, round())
	require.Zero(t, ipc.Asked("file "+store.UserFile), "a master needs no pool without a spread policy")

	ipc.Files[store.PoliciesFile] += "\nspread: web\n\tpool shop\n"
	for range 3 {
		require.Equal(t, map[string][]ha.SID{"web": {"vm:100"}}, round())
	}
	require.Equal(t, 1, ipc.Asked("file "+store.UserFile))

	ipc.Files[store.UserFile], ipc.Version = "pool:shop::100,200::\n", `{"starttime":1,"user.cfg":2}`
	both := map[string][]ha.SID{"web": {"ct:200", "vm:100"}}
	require.Equal(t, both, round())
	require.Contains(t, n.Policies().Health, ha.SID("ct:200"))

	ipc.Files[store.UserFile], ipc.Version = "", `{"starttime":2,"user.cfg":2}`
	for _, name := range []string{store.UserFile, store.PoliciesFile} {
		ipc.Fail["file "+name] = syscall.EIO
		require.Equal(t, both, round(), "what cannot be read is as it was")
		clear(ipc.Fail)
	}
	require.Empty(t, round(), "a restart of pmxcfs resets the versions")
}
