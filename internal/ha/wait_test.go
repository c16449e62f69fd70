package ha_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
)

func TestWaitStorage(t *testing.T) {
	t.Run("wait of many guests is stored once", func(t *testing.T) {
		waits := map[ha.SID]ha.Wait{"ct:100": ha.WaitLock.UntilEpoch(900, "backup")}
		for id := range 3000 {
			waits[ha.SID(fmt.Sprint("vm:", 1000+id))] = ha.WaitLists.UntilEpoch(500, "node2", "node3")
		}
		text := (&ha.LRMStatus{State: ha.LRMActive, Waits: waits}).Encode()
		require.Equal(t, 1, strings.Count(string(text), "node2,node3"))
		require.Less(t, len(text), 11*len(waits))
		require.Contains(t, string(text), `"waits":{"ct:100":{"deadline":900,"for":"lock","since":0,"what":"backup"}}`, "where 0.18 reads it")
		lrm, err := ha.ParseLRMStatus("", text)
		require.NoError(t, err)
		require.Equal(t, waits, lrm.Waits)

		manager, err := ha.ParseManagerStatus("", (&ha.ManagerStatus{Proofs: &ha.Proofs{Waits: waits}}).Encode())
		require.NoError(t, err)
		require.Equal(t, ha.GroupedWaits(waits), manager.Proofs.Waits)
	})

	t.Run("wait is logged once and only if it lasts", func(t *testing.T) {
		var tracker ha.WaitTracker
		var lines []string
		lists := ha.WaitLists.Until(120, "node2")
		for now := range ha.Instant(100) {
			waits := map[ha.SID]ha.Wait{"vm:1": lists, "vm:2": lists}
			if now%10 != 0 {
				waits["vm:3"] = ha.WaitWorker.UntilEvent()
			}
			tracker.Update(waits, 5000+ha.Epoch(now), now)
			lines = append(lines, tracker.TakeLines("node1")...)
		}
		require.Equal(t, []string{
			"delayed: vm:1, vm:2, waiting for the guest list of node 'node2' (up to 105 s more). Bring node 'node2' online, with pve-ha-lrm running. " +
				"If the power is off, 'ha-manager fence confirm node2' ends the wait",
		}, lines)
	})
}

func TestManualHasTheTableOfWaits(t *testing.T) {
	var table strings.Builder
	table.WriteString("| Reason | Alerts | Waiting | Deadline | What to do |\n|---|---|---|---|---|\n")
	for _, kind := range ha.WaitKinds {
		reason, deadline, remedy := kind.ManualTexts()
		alerts := ""
		if kind.Alerts() {
			alerts = "yes"
		}
		fmt.Fprintf(&table, "| %#q | %s | %s | %s | %s |\n", kind, alerts, reason, cmp.Or(deadline, "none"), remedy)
	}
	golden.Section(t, "../../docs/reference/waits.md", "waits", table.String())
}

func TestOnlyKindsOfRelease018AreStoredWhereItReadsThem(t *testing.T) {
	var stored []ha.WaitKind
	for _, kind := range ha.WaitKinds {
		status := ha.LRMStatus{Waits: map[ha.SID]ha.Wait{"vm:1": kind.UntilEvent()}}
		if strings.Contains(string(status.Encode()), `"waits":`) {
			stored = append(stored, kind)
		}
	}
	require.Equal(t, []ha.WaitKind{ha.WaitAPI, ha.WaitGuest, ha.WaitLock, ha.WaitNode}, stored)
}

func TestWaitsInUnknownFormLeaveProtectionValid(t *testing.T) {
	manager, err := ha.ParseManagerStatus("", []byte(`{"proofs":{"wait_groups":7,"waiting":["vm:1"]},"service_status":{}}`))
	require.NoError(t, err)
	require.Equal(t, &ha.Proofs{Waiting: []ha.SID{"vm:1"}}, manager.Proofs)
}

func TestPublishedTimesFollowTheWallClockButNotItsRounding(t *testing.T) {
	var tracker ha.WaitTracker
	waits := map[ha.SID]ha.Wait{"vm:1": ha.WaitLists.Until(120)}
	first := ha.Wait{For: ha.WaitLists, Since: 5000, Deadline: 5120}
	require.Equal(t, first, tracker.Update(waits, 5000, 0)["vm:1"])
	require.Equal(t, first, tracker.Update(waits, 5011, 10)["vm:1"])
	require.Equal(t, ha.Wait{For: ha.WaitLists, Since: 9000, Deadline: 9120}, tracker.Update(waits, 9020, 20)["vm:1"])
}
