package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestStorageEvacuationNeedsEvidenceAboutTheGuest(t *testing.T) {
	const hangs = "its requests hang"
	for name, c := range map[string]struct {
		disk         ha.Disk
		moves        []string
		notification string
	}{
		"its disk hangs": {
			disk: ha.Disk{Storage: "nas", Fault: hangs}, moves: []string{"relocate vm:1 node2"},
			notification: "vm:1 moves from node1 to node2: storage 'nas' has failed (its requests hang).",
		},
		"its disk works":                         {disk: ha.Disk{Storage: "nas"}},
		"nothing is known, as with an older LRM": {notification: "it is not known whether requests to its own disk hang"},
		"it cannot leave": {
			disk:         ha.Disk{Storage: "nas", Fault: hangs, Obstacle: "it is locked (backup)"},
			notification: "vm:1 is left alone on node1 although storage 'nas' has failed (its requests hang): it is locked (backup). It continues",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "vm:1")
			s.loseStorage("node1", "nas")
			s.conditions["node1"].Disks["vm:1"] = c.disk
			require.Equal(t, c.moves, s.pass(300))
			announced := s.announced()
			if c.notification == "" {
				require.Empty(t, announced)
				return
			}
			require.Len(t, announced, 1)
			require.Contains(t, announced[0], c.notification)
		})
	}
}

func TestEvacuationSetback(t *testing.T) {
	t.Run("delay begins with the evidence", func(t *testing.T) {
		s := newSite(t, "vm:1")
		s.loseStorage("node1", "nas")
		hanging := s.conditions["node1"].Disks
		s.conditions["node1"].Disks = nil
		require.Empty(t, s.pass(100))
		s.conditions["node1"].Disks = hanging
		require.Empty(t, s.pass(30))
		require.Equal(t, []string{"relocate vm:1 node2"}, s.pass(5))
		require.Equal(t, []ha.EvacuationCause{ha.LostStorage}, s.marks)
	})

	t.Run("unconfirmed storage fault does not justify a kill after a lost link", func(t *testing.T) {
		s := newSite(t, "vm:1", "vm:2")
		s.policyFile = "health: follow\n\tresources vm:1\n\tmove-after 10\n"
		s.keepTogether("vm:1", "vm:2")
		s.link("node1", "down")
		s.conditions["node1"].Storages = map[string]ha.Condition{"nas": {Fault: "it hangs"}}
		require.Len(t, s.pass(100), 2)
		require.Equal(t, []ha.EvacuationCause{ha.LostLink, ha.WithGroup}, s.marks)
	})

	t.Run("group stays if a member cannot leave", func(t *testing.T) {
		s := newSite(t, "vm:1", "vm:2")
		s.policyFile = "health: follow\n\tresources vm:1\n\tmove-after 10\n"
		s.keepTogether("vm:1", "vm:2")
		s.loseStorage("node1", "nas")
		disk := s.conditions["node1"].Disks["vm:2"]
		disk.Obstacle = "it is locked (backup)"
		s.conditions["node1"].Disks["vm:2"] = disk
		require.Empty(t, s.pass(100))
		require.Contains(t, s.announced()[0], "it must stay together with vm:2, which cannot leave: it is locked (backup)")

		disk.Obstacle = ""
		s.conditions["node1"].Disks["vm:2"] = disk
		require.Len(t, s.pass(5), 2)
	})

	t.Run("group waits for a member whose disk is not tested", func(t *testing.T) {
		s := newSite(t, "vm:1", "vm:2", "vm:3")
		s.policyFile = "health: follow\n\tresources vm:1\n\tmove-after 10\n"
		s.keepTogether("vm:1", "vm:2")
		s.loseStorage("node1", "nas")
		disks := s.conditions["node1"].Disks
		delete(disks, "vm:2")
		delete(disks, "vm:3")
		require.Empty(t, s.pass(100))
		announced := s.announced()
		require.Len(t, announced, 1)
		require.Contains(t, announced[0], "it must stay together with vm:2, which cannot leave: it is not known whether")
		require.NotContains(t, announced[0], "vm:3")

		disks["vm:2"] = disks["vm:1"]
		require.Len(t, s.pass(5), 2)
	})

	t.Run("evacuation that interrupted nothing backs off and notifies once", func(t *testing.T) {
		s := newSite(t, "vm:1")
		s.stuck, s.failure = "vm:1", ha.ExitIgnored
		s.link("node1", "down")
		require.NotEmpty(t, s.pass(1500))
		require.Len(t, s.pass(600), 2, "once for each other node")
		announced := s.announced()
		require.Len(t, announced, 2)
		require.Contains(t, announced[1], "vm:1 could not be moved from node1 to node2. It was not interrupted")
	})

	t.Run("group is not evacuated again after a member has failed to move", func(t *testing.T) {
		group := []ha.SID{floating, "unit:db.service"}
		s := newSite(t, group...)
		s.keepTogether(group...)
		s.stuck, s.failure = "unit:db.service", ha.ExitIgnored
		s.link("node1", "down")
		require.NotEmpty(t, s.pass(100))
		require.Empty(t, s.pass(2000))
		s.requireStartedOn("node1")
	})
}

func TestEvacuationThatInterruptedAServiceIsNotRepeated(t *testing.T) {
	s := newSite(t, "ct:1")
	s.stuck = "ct:1"
	s.link("node1", "down")
	require.Len(t, s.pass(100), 1)
	require.Contains(t, s.announced()[1], "ct:1 could not be moved from node1 to node2. The move is not tried again")
	s.m = s.master(t)
	require.Empty(t, s.pass(3*3600), "also under a new master, and after the failed move is forgotten")
	require.Empty(t, s.announced())

	s.link("node1", "")
	s.pass(10)
	s.link("node1", "down")
	require.Len(t, s.pass(100), 1, "this is another fault")

	for range 10 {
		s.link("node1", "")
		s.pass(10)
		s.link("node1", "down")
		require.Empty(t, s.pass(50), "a flapping link does not restart it each time")
	}
	require.Len(t, s.pass(100), 1, "this fault lasts")
}
