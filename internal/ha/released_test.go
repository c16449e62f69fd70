package ha_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// Keys that are not known would be written again too. So the tests also check that there
// are none.

func TestReleasedManagerStatus(t *testing.T) {
	released.Files(t, "manager_status", func(t *testing.T, stored []byte) {
		status, err := ha.ParseManagerStatus("manager_status", stored)
		require.NoError(t, err)
		released.Whole(t, stored, status.Encode())
		require.Empty(t, status.Extra)
		require.Empty(t, status.Disarm.Extra)
		if c := status.Cluster(); c != nil {
			require.True(t, c.Stopping(), c.Phase)
		}
		for sid, s := range status.ServiceStatus {
			require.Empty(t, s.Extra, sid)
			require.Empty(t, s.Raw, sid)
		}
		for node, r := range status.NodeRequest {
			require.Empty(t, r.Extra, node)
			require.Empty(t, r.Raw, node)
		}
	})
}

func TestReleasedLRMStatus(t *testing.T) {
	released.Files(t, "lrm_status", func(t *testing.T, stored []byte) {
		status, err := ha.ParseLRMStatus("lrm_status", stored)
		require.NoError(t, err)
		released.Whole(t, stored, status.Encode())
		require.Empty(t, status.Extra)
		for uid, r := range status.Results {
			require.Empty(t, r.Extra, uid)
		}
		for _, turn := range status.Order {
			require.Contains(t, []ha.Stage{ha.StageWaiting, ha.StageStarting, ha.StagePause, ha.StageAgent}, turn.Stage)
		}
		for _, guest := range status.Guests {
			require.Contains(t, []ha.Role{ha.RoleOwn, ha.RoleStarting, ha.RoleIncoming, ha.RoleMoving, ha.RoleStray}, guest.Role)
		}
		for _, wait := range status.Waits {
			require.Contains(t, ha.WaitKinds, wait.For)
		}
		for _, h := range status.Health {
			require.NotContains(t, h.Describe(status.Timestamp), "unknown to this release")
		}
	})
}

func TestReleasedCommands(t *testing.T) {
	released.Files(t, "crm_commands", func(t *testing.T, stored []byte) {
		var all []ha.Command
		for _, line := range ha.CommandLines(string(stored)) {
			c, err := ha.ParseCommand(line)
			require.NoError(t, err)
			require.Equal(t, line, c.String(), "a master of that release has to read it too")
			all = append(all, c)
		}
		require.Subset(t, all, []ha.Command{
			{Kind: ha.CommandMigrate, SID: "vm:100", Node: "node2", Options: `{"with-conntrack-state":1}`},
			{Kind: ha.CommandConfirm, Node: "node2", Confirmation: ha.Confirmation{By: "root@node1", Time: 1798340400}},
			{Kind: ha.CommandClusterShutdown, Deadline: 1798340580, AtBoot: true, Wait: 300},
			{Kind: ha.CommandClusterStart, Wait: 120},
		})
	})
}

func TestReleasedIsolationRecord(t *testing.T) {
	released.Files(t, "isolation.json", func(t *testing.T, stored []byte) {
		record, err := ha.ParseIsolation("isolation.json", stored)
		require.NoError(t, err)
		released.Again(t, stored, record)
		require.Equal(t, "ct:200, vm:100", record.Guests())
	})
}

// withManagerStatus runs a test with each sample of a name, after checking that it is read whole.
func withManagerStatus(t *testing.T, name string, test func(t *testing.T, status *ha.ManagerStatus)) {
	released.Files(t, "manager_status-"+name, func(t *testing.T, stored []byte) {
		status, err := ha.ParseManagerStatus("manager_status", stored)
		require.NoError(t, err)
		released.Whole(t, stored, status.Encode())
		require.Empty(t, status.Extra)
		for sid, s := range status.ServiceStatus {
			require.Empty(t, s.Extra, sid)
			require.Empty(t, s.Raw, sid)
		}
		test(t, status)
	})
}

// withLRMStatus is like withManagerStatus.
func withLRMStatus(t *testing.T, name string, test func(t *testing.T, status *ha.LRMStatus)) {
	released.Files(t, "lrm_status-"+name, func(t *testing.T, stored []byte) {
		status, err := ha.ParseLRMStatus("lrm_status", stored)
		require.NoError(t, err)
		released.Whole(t, stored, status.Encode())
		require.Empty(t, status.Extra)
		test(t, status)
	})
}

func TestReleasedMembersOfASpreadPolicy(t *testing.T) {
	withManagerStatus(t, "commanded", func(t *testing.T, status *ha.ManagerStatus) {
		require.Equal(t, status.Timestamp, status.ServiceStatus["vm:103"].Commanded)
	})
	withManagerStatus(t, "failed-starts", func(t *testing.T, status *ha.ManagerStatus) {
		require.Equal(t, map[string]ha.Epoch{"node1": status.Timestamp}, status.ServiceStatus["vm:101"].FailedStarts)
	})
}

func TestReleasedEvacuations(t *testing.T) {
	const faultBegan = 1700000300
	withLRMStatus(t, "disks", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, ha.Disk{Fault: "it is down", Obstacle: "its mount hangs", Since: faultBegan, Storage: "nas"}, status.Conditions.Disks["vm:100"])
		require.Equal(t, "0.20.0", status.Version)
	})
	withManagerStatus(t, "setback", func(t *testing.T, status *ha.ManagerStatus) {
		require.True(t, status.ServiceStatus["vm:100"].Evacuated["node1"].Setback.Is(ha.SetbackBlocked, faultBegan))
	})
	withManagerStatus(t, "evacuation", func(t *testing.T, status *ha.ManagerStatus) {
		require.Equal(t, ha.LostLink, status.ServiceStatus["vm:100"].Evacuating)
	})
}

func TestReleasedWaitForAStalledNode(t *testing.T) {
	withManagerStatus(t, "stalled", func(t *testing.T, status *ha.ManagerStatus) {
		require.Equal(t, ha.WaitStalled, status.Proofs.Waits["vm:103"].For)
	})
}

func TestReleasedAbsences(t *testing.T) {
	withLRMStatus(t, "absent", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, ha.Absence{Evidence: "down", Expired: true, Report: 1700000025}, status.Answer.Absent["node3"])
	})
	withLRMStatus(t, "witnesses", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, ha.Absence{Evidence: "down", Report: 1003, Witnesses: []string{"n1", "n2"}}, status.Answer.Absent["n3"])
	})
}

func TestReleasedContacts(t *testing.T) {
	withLRMStatus(t, "contacts", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, ha.Contact{Down: true, Quorate: true, Report: 1700000018}, status.Answer.Contacts["node3"])
		require.Equal(t, 1, status.Answer.Protocol)
	})
	withLRMStatus(t, "contested", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.Answer.Contested)
		require.Equal(t, []string{"node2"}, status.Answer.Left)
	})
}

func TestReleasedShutdowns(t *testing.T) {
	withLRMStatus(t, "exited", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.Answer.Exited)
	})
	withManagerStatus(t, "absent", func(t *testing.T, status *ha.ManagerStatus) {
		require.Equal(t, []string{"node3"}, status.Cluster().Absent)
	})
}

func TestReleasedUnplannedBoot(t *testing.T) {
	withLRMStatus(t, "unplanned-boot", func(t *testing.T, status *ha.LRMStatus) {
		want := ha.UnplannedBoot{Time: status.Timestamp, Cause: "cause unknown, no expiry of the watchdog is recorded"}
		require.Equal(t, want, status.UnplannedBoot)
	})
}

func TestReleasedWaitForProcesses(t *testing.T) {
	withLRMStatus(t, "processes", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, ha.WaitProcesses, status.Waits["vm:101"].For)
	})
}

func TestReleasedShutdownCommand(t *testing.T) {
	released.Files(t, "crm_commands-shutdown", func(t *testing.T, stored []byte) {
		lines := ha.CommandLines(string(stored))
		require.Len(t, lines, 1)
		c, err := ha.ParseCommand(lines[0])
		require.NoError(t, err)
		require.Equal(t, ha.Command{Kind: ha.CommandShutdown, SID: "vm:102", Timeout: "180"}, c)
		require.Equal(t, lines[0], c.String(), "a master of that release has to read it too")
	})
}

func TestReleasedStops(t *testing.T) {
	withManagerStatus(t, "unforced", func(t *testing.T, status *ha.ManagerStatus) {
		require.True(t, status.Steers())
		require.True(t, status.ServiceStatus["vm:102"].Unforced)
	})
	withLRMStatus(t, "locked-stop", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.StopsCleanly())
		require.Equal(t, []ha.SID{"vm:101"}, status.LockedStops)
	})
	withLRMStatus(t, "going-down", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.IsGoingDown())
		require.False(t, status.HasEnded())
	})
}

// The master reads the record of a drain for itself.
func TestReleasedSteering(t *testing.T) {
	released.Files(t, "go-drain-steered", func(t *testing.T, stored []byte) {
		want := ha.Steering{Node: "node2", Services: map[ha.SID]ha.SteeredService{"vm:102": {Stays: true}, "vm:104": {Restart: 180}}}
		require.Equal(t, want, ha.ParseSteering(stored))
	})
}

func TestReleasedFitness(t *testing.T) {
	withLRMStatus(t, "no-multiplexer", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.ReportsFitness())
		require.Contains(t, status.WhyUnfit(), "it cannot open a watchdog")
		require.Contains(t, status.Fitness.CannotLead().Fault, "it cannot open a watchdog")
		require.Equal(t, ha.WaitUnfit, status.Waits["vm:102"].For)
	})
	withLRMStatus(t, "crash-loop", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, "its LRM keeps crashing", status.WhyUnfit())
		require.Equal(t, 3, status.Fitness.Starts)
		require.Zero(t, status.Fitness.CannotLead())
	})
	withLRMStatus(t, "report", func(t *testing.T, status *ha.LRMStatus) {
		require.Empty(t, status.WhyUnfit())
		require.Equal(t, "run-full", status.Fitness.Report.Findings[0].Check)
	})
}

// node2 lacks an ISO image of vm:102, and so gives the guest up to node3.
func TestReleasedReassignment(t *testing.T) {
	const order = "PV3QHBOL7X64VENI"
	withManagerStatus(t, "hindered", func(t *testing.T, status *ha.ManagerStatus) {
		unstarted := status.UnstartedOf("vm:102")
		require.Equal(t, ha.WaitObstacle, unstarted.Obstacle.For)
		require.Equal(t, status.Timestamp, unstarted.Better)
	})
	withLRMStatus(t, "hindered", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.IsHindered("vm:102"))
		require.NotEmpty(t, status.Conditions.Files["local:iso/setup.iso"].Fault)
		require.Equal(t, ha.WaitObstacle, status.Waits["vm:102"].For)
	})
	withManagerStatus(t, "reassign", func(t *testing.T, status *ha.ManagerStatus) {
		require.True(t, status.UnstartedOf("vm:102").Reassign)
		require.Equal(t, order, status.ServiceStatus["vm:102"].UID)
	})
	withLRMStatus(t, "yielded", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, map[ha.SID]string{"vm:102": order}, status.Yielded)
	})
}

func TestReleasedOriginOfLocalDisks(t *testing.T) {
	withManagerStatus(t, "origin", func(t *testing.T, status *ha.ManagerStatus) {
		want := ha.Unstarted{Origin: "node2", Obstacle: ha.Obstacle{For: ha.WaitDisks, What: "node2"}}
		require.Equal(t, want, status.UnstartedOf("vm:102"))
	})
}

func TestReleasedTargetResumesAMigration(t *testing.T) {
	withLRMStatus(t, "resume", func(t *testing.T, status *ha.LRMStatus) {
		require.Equal(t, "node2", status.Migrations["vm:101"].ResumeOn)
	})
}

func TestReleasedFencingCannotBeWithdrawn(t *testing.T) {
	withLRMStatus(t, "too-late", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.Answer.Fence.TooLate)
	})
}

func TestReleasedSurvivorHoldsItsWatchdog(t *testing.T) {
	withLRMStatus(t, "holds", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.Answer.Holds)
		require.True(t, status.Answer.StartAlone)
		require.Equal(t, []ha.SID{"vm:101", "vm:102"}, status.Answer.Released)
	})
}

func TestReleasedNodeWithoutMembers(t *testing.T) {
	withLRMStatus(t, "memberless", func(t *testing.T, status *ha.LRMStatus) {
		require.True(t, status.Answer.Memberless)
	})
}
