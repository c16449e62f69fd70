package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/risks"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/store"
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

// vouch does what "risk accept start-unknown" does for a guest or a node.
func (w *world) vouch(owner string) {
	facts := w.facts()
	doubts := facts.Doubts(owner)
	require.NotEmpty(w.t, doubts)
	require.Empty(w.t, facts.Unfit(doubts[0]))
	w.files[store.RisksFile] = string(facts.accepted.With(doubts, "It has run there."))
}

func TestAdministratorCanVouchForOneDoubt(t *testing.T) {
	doubt := func(sid ha.SID, node, device string) whatif.Problem {
		return whatif.Problem{Kind: whatif.Unsure, SID: sid, Node: node, Text: "might not start on " + node + ": " + device + " is a device of its own node"}
	}
	w := healthy(t)
	w.problems = []whatif.Problem{doubt("vm:101", "node3", "usb0"), doubt("vm:102", "node3", "usb0")}
	answer := w.report().Protection
	require.Contains(t, answer.Details()[1], "usb0")
	require.Contains(t, answer.Next.Advice, "risk accept start-unknown vm:101")

	w.vouch("vm:101")
	answer = w.report().Protection
	require.Equal(t, []ha.SID{"vm:102"}, answer.Unchecked)
	require.Contains(t, answer.Next.Advice, "risk accept start-unknown vm:102")

	w.vouch("vm:102")
	w.problems[1] = doubt("vm:102", "node1", "usb0")
	answer = w.report().Protection
	require.Equal(t, Protected, answer.State, "whichever node it would go to")
	require.True(t, answer.NotExamined[0].Accepted)
	require.Equal(t, Healthy, w.report().Result)
	require.Regexp(t, `^(#since-0.22 start-unknown vm:10.@[0-9a-f]{8} .*\n){2}$`, w.files[store.RisksFile])

	w.problems = append(w.problems, doubt("vm:102", "node1", "usb1"))
	require.Equal(t, ProtectionUnknown, w.report().Protection.State, "a later device is not accepted")
	require.NotEmpty(t, w.facts().Unfit(risks.Risk{Check: checkUnsure, Subject: "vm:103"}))
}

func TestDoubtsAboutNodesAndStorages(t *testing.T) {
	w := healthy(t)
	w.problems = []whatif.Problem{{Kind: whatif.Unsure, Node: "node3", Text: "node3 would lack 1.5 GiB, but that includes its ZFS cache"}}
	require.Contains(t, w.report().Protection.Next.Advice, "risk accept start-unknown node3")
	w.vouch("node3")
	w.problems[0].Text = "node3 would lack 12.0 GiB, but that includes its ZFS cache"
	require.Equal(t, Protected, w.report().Protection.State)

	w.problems = []whatif.Problem{{Kind: whatif.Unsure, SID: "vm:102", Node: "node3", Storage: "ceph", Text: "storage 'ceph' might block"}}
	require.Empty(t, w.facts().Doubts("vm:102"))
	require.Nil(t, firstOf(w.report().Findings, checkUnsure).Subjects)
}

func TestMissingSharedFileIsNotSurvived(t *testing.T) {
	w := healthy(t)
	checkCases[slices.IndexFunc(checkCases, func(c checkCase) bool { return c.check == checkFileMissing })].harm(w)
	w.guest(101, "node2") // the node whose loss is simulated
	w.files["nodes/node2/qemu-server/101.conf"] = w.files[firstGuest]
	answer := w.report().Protection
	require.Equal(t, NotSurvived, answer.Losses[0].Result)
	require.Equal(t, checkFileMissing, answer.Next.Check)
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

func TestRecentStatusOfALostMasterIsNoEvidence(t *testing.T) {
	w := healthy(t)
	w.nodes(5, "")
	w.manager.MasterNode = "node5"
	require.Equal(t, Protected, w.report().Protection.State)
	offline("node5")(w)
	answer := w.report().Protection
	require.True(t, answer.IsImpaired())
	require.Contains(t, answer.Reason, "no other node has taken over yet")
}

func TestPerlMasterBesideOurLRMIsNotExamined(t *testing.T) {
	w := healthy(t)
	w.manager.Proofs = nil
	answer := w.report().Protection
	require.Equal(t, ProtectionUnknown, answer.State)
	require.Contains(t, answer.Reason, "the Perl stack on node1 ")
}

func TestWhatANodeDoesNotReportIsNotAcceptedPerGuest(t *testing.T) {
	w := healthy(t)
	w.problems = []whatif.Problem{{Kind: whatif.Unsure, SID: "vm:102", Node: "node3", Text: "might not start on node3", Unreported: true}}
	accepted("not-examined node3 It ran the Perl stack.\n")(w)
	require.Empty(t, w.facts().Doubts("vm:102"))
	require.Contains(t, w.report().Protection.Next.Advice, "pvestatd")

	w.perl("node3")
	require.Equal(t, Protected, w.report().Protection.State)
	accepted("")(w)
	require.Equal(t, checkNotExamined, w.report().Protection.Next.Check)
}

func TestAcceptedLackHidesNoDoubt(t *testing.T) {
	w := healthy(t)
	accepted("cannot-start vm:102 Its disk is local.\n")(w)
	w.problems = []whatif.Problem{
		{Kind: whatif.CannotStart, SID: "vm:102", Text: "cannot start on node1"},
		{Kind: whatif.Unsure, SID: "vm:101", Node: "node3", Text: "might not start on node3"},
	}
	answer := w.report().Protection
	require.True(t, answer.Accepted)
	require.Equal(t, []ha.SID{"vm:101"}, answer.Next.SIDs)
}

// The flags of a member are those that tools/corosync-quorumtool.c prints.
func TestQDeviceMustVoteForEveryMember(t *testing.T) {
	for flags, isSilent := range map[string]bool{"A,V,NMW": false, "A,V,MW": false, "A,NV,NMW": true, "NA,NV,NMW": true, "NR": true} {
		w := healthy(t)
		w.qdevice(2, "ffsplit")
		const own = "node1 (local)\n"
		other := fmt.Sprintf("%10d %10d %10s node2\n", 2, 1, flags)
		w.output["corosync-quorumtool"] = strings.Replace(w.output["corosync-quorumtool"], own, own+other, 1)
		require.Equal(t, isSilent, slices.Contains(w.found(), "qdevice-silent"), flags)
	}
}
