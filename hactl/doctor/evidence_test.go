package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// guestList lets the LRM of node2 list these guests as running.
func guestList(sids ...ha.SID) func(*world) {
	return func(w *world) {
		w.lrms["node2"].Guests = map[ha.SID]ha.Presence{}
		for _, sid := range sids {
			w.lrms["node2"].Guests[sid] = ha.Presence{}
		}
	}
}

func TestGuestThatRunsNowhereIsDownInAnyState(t *testing.T) {
	for _, s := range []ha.ServiceState{ha.Started, ha.Stopped, ha.RequestStart, ha.RequestStop, ha.Migrate, ha.Relocate, ha.Freeze} {
		w := healthy(t)
		both(guestList(), state(s))(w)
		report := w.report()
		require.Equal(t, []ha.SID{"vm:102"}, report.Protection.Down, s)
		require.True(t, report.Protection.IsImpaired(), s)
		require.NotEqual(t, Healthy, report.Result, s)

		w.lrms["node2"].Guests["vm:102"] = ha.Presence{Role: ha.RoleStarting}
		require.NotEmpty(t, w.report().Protection.Down, s)
	}
}

func TestEndOfMigrationIsNoOutage(t *testing.T) {
	w := healthy(t)
	both(guestList(), state(ha.Migrate))(w)
	w.lrms["node3"].Guests = map[ha.SID]ha.Presence{"vm:103": {}, "vm:102": {Role: ha.RoleIncoming}}
	require.Equal(t, ProtectionUnknown, w.report().Protection.State)
	w.lrms["node3"].Guests["vm:102"] = ha.Presence{Role: ha.RoleIncoming, State: ha.RunStateRunning}
	require.Equal(t, Protected, w.report().Protection.State)
}

func TestGuestNeedsAWitness(t *testing.T) {
	w := healthy(t)
	w.service().Running = false
	require.Equal(t, "Protection unknown: no LRM has confirmed that vm:102 runs.", new(w.report().Protection).Headline())
}

func TestAdministratorCanVouchForOneGuest(t *testing.T) {
	w := healthy(t)
	w.problems = []whatif.Problem{
		{Kind: whatif.Unsure, SID: "vm:101", Text: "might not start on node3: usb0 is a device of its own node"},
		{Kind: whatif.Unsure, SID: "vm:102", Text: "might not start on node3: usb0 is a device of its own node"},
	}
	answer := w.report().Protection
	require.Contains(t, answer.Details()[1], "usb0")
	require.Contains(t, answer.Next.Advice, "risk accept start-unknown vm:101")

	accepted("start-unknown vm:101 Each node has one.\n")(w)
	answer = w.report().Protection
	require.Equal(t, []ha.SID{"vm:102"}, answer.Unchecked)
	require.Contains(t, answer.Next.Advice, "risk accept start-unknown vm:102")

	accepted("start-unknown vm:101 Each node has one.\nstart-unknown vm:102 So it has.\n")(w)
	answer = w.report().Protection
	require.Equal(t, Protected, answer.State)
	require.True(t, answer.NotExamined[0].Accepted)
	require.Equal(t, Healthy, w.report().Result)

	w.problems = append(w.problems, whatif.Problem{Kind: whatif.Unsure, Text: "the memory of node3 is not known"})
	require.Equal(t, ProtectionUnknown, w.report().Protection.State)
}

func TestNextStepAddressesTheCause(t *testing.T) {
	w := healthy(t)
	w.runFree = 0 // a warning that has nothing to do with it
	w.lrms["node3"].Mode = ha.ModeMaintenance
	w.problems = []whatif.Problem{{Kind: whatif.CannotStart, SID: "vm:102", Text: "cannot start on node1", Absent: "node3"}}
	answer := w.report().Protection
	require.Contains(t, answer.Next.Advice, "node-maintenance disable node3")
	require.Equal(t, []string{"node3"}, answer.Away)

	w.problems[0].Absent = ""
	require.Equal(t, checkCannotStart, w.report().Protection.Next.Check)

	w.problems = nil
	w.service().Running = false
	require.Nil(t, w.report().Protection.Next)
}

func TestSurvivorsMustOutlastTheLoss(t *testing.T) {
	w := healthy(t)
	token(20000)(w)
	require.Contains(t, w.found(), checkToken)
	require.Equal(t, Protected, w.report().Protection.State, "only a second change of the membership would reset them")

	w = healthy(t)
	token(40000)(w)
	require.Equal(t, "the loss of a node can also reset node1, node2, node3", w.report().Protection.Reason)
}
