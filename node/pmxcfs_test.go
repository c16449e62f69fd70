package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/pmxcfsio"
)

// The adapter converts these by their values.
func TestPmxcfsConstants(t *testing.T) {
	for from, to := range map[pmxcfsio.Change]store.Change{
		pmxcfsio.MountLost: store.MountLost, pmxcfsio.MountBack: store.MountBack, pmxcfsio.QuorumChanged: store.QuorumChanged,
		pmxcfsio.MembersChanged: store.MembersChanged, pmxcfsio.GuestsChanged: store.GuestsChanged, pmxcfsio.FileChanged: store.FileChanged,
	} {
		require.Equal(t, to, store.Change(from))
	}
	for from, to := range map[pmxcfsio.GuestType]store.GuestType{
		pmxcfsio.GuestQemu: store.GuestQemu, pmxcfsio.GuestLXC: store.GuestLXC, pmxcfsio.GuestOpenVZ: store.GuestOpenVZ,
	} {
		require.Equal(t, to, store.GuestType(from))
	}
}

func TestMergeEvents(t *testing.T) {
	var pending []store.Event
	for _, batch := range [][]pmxcfsio.Event{
		{{Change: pmxcfsio.MountLost}},
		{{Change: pmxcfsio.MountBack}, {Change: pmxcfsio.FileChanged, File: "a"}, {Change: pmxcfsio.FileChanged, File: "b"}},
		{{Change: pmxcfsio.MountLost}},
	} {
		pending = mergeEvents(pending, batch)
	}
	require.Equal(t, []store.Event{
		{Change: store.MountBack}, {Change: store.FileChanged, File: "a"}, {Change: store.FileChanged, File: "b"}, {Change: store.MountLost},
	}, pending)
}
