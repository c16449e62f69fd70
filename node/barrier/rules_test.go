package barrier

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/node/barrier/seal"
)

// These tests give each part its inputs directly. The local node is a, and the node in question is b.

const (
	testTime   ha.Instant = 1000
	testReport int64      = 7
)

// inputsOf returns a cluster with one-letter names whose members have had quorum for ten seconds, and have answered. A
// cluster of two has a QDevice.
func inputsOf(nodes, online string) inputs {
	known := newReports()
	known.firstHand = map[string]int64{}
	in := inputs{request: &request{}, reports: &known}
	in.membership = membership{quorateSince: testTime - 10, stableSince: testTime - 10, lastOnline: map[string]ha.Instant{}}
	in.view = view{local: "a", now: testTime, version: 5, online: map[string]bool{}}
	in.files = files{master: &ha.ManagerStatus{}, statuses: map[string]*ha.LRMStatus{}, confirmations: map[string]confirmation{}}
	in.request.begin("nonce", in.stableSince)
	var conf strings.Builder
	conf.WriteString("nodelist {\n")
	for node := range strings.SplitSeq(nodes, "") {
		conf.WriteString("node {\nname: " + node + "\n}\n")
		answer := ha.Answer{Boot: "boot", Current: true, Report: testReport, Protocol: ha.AnswerProtocol}
		in.statuses[node] = &ha.LRMStatus{Timestamp: ha.Epoch(testTime), Version: "0.20.0", Guests: map[ha.SID]ha.Presence{}, Answer: answer}
		in.reports.table[node] = report{Version: testReport}
		in.online[node] = strings.Contains(online, node)
		if in.online[node] {
			in.request.nodes[node] = reply{answer: &answer}
		}
	}
	conf.WriteString("}\n")
	if len(nodes) == 2 {
		conf.WriteString("quorum {\ndevice {\nmodel: net\nvotes: 1\n}\n}\n")
	}
	in.corosync = hacfg.ParseCorosync([]byte(conf.String()))
	return in
}

// edits are changes of the inputs.
type edits []func(in *inputs)

func (e edits) applyTo(in inputs) inputs {
	for _, edit := range e {
		edit(&in)
	}
	return in
}

func confirmedOff(in *inputs) { in.confirmations["b"] = confirmation{Questions: "a lrm nonce\n"} }
func fenced(in *inputs)       { in.request.nodes["b"] = reply{fenced: true} }
func ended(in *inputs)        { in.statuses["b"].Mode = ha.ModeRestart }
func shutDown(in *inputs)     { in.statuses["b"].Farewell = ha.FarewellOff }
func hasGuest(in *inputs)     { in.statuses["b"].Guests["vm:100"] = ha.Presence{} }
func laterReport(in *inputs)  { in.reports.table["b"] = report{Version: testReport + 1} }
func justSeen(in *inputs)     { in.lastOnline["b"] = in.now - 1 }
func olderRelease(in *inputs) { in.statuses["b"].Answer.Protocol = 0 }
func release019(in *inputs)   { in.statuses["b"].Answer.Protocol, in.statuses["b"].Version = 0, "" }
func perlStack(in *inputs)    { in.statuses["b"] = &ha.LRMStatus{Timestamp: ha.Epoch(testTime)} }
func timePasses(in *inputs)   { in.now += SelfFenceTimeout }

func TestEvidenceThatANodeIsDown(t *testing.T) {
	var (
		known        = &ha.Contact{Report: testReport}
		knownLater   = &ha.Contact{Report: testReport + 1}
		down         = &ha.Contact{Report: testReport, Down: true}
		downInQuorum = &ha.Contact{Report: testReport, Down: true, Quorate: true}
	)
	for name, tc := range map[string]struct {
		own, other *ha.Contact
		edits      edits
		down       bool
	}{
		"none":                          {},
		"confirmed off":                 {edits: edits{confirmedOff}, down: true},
		"fenced":                        {edits: edits{fenced}, down: true},
		"self-fencing timeout":          {edits: edits{timePasses}, down: true},
		"both records":                  {own: down, other: down, down: true},
		"one record":                    {own: down},
		"one record that had quorum":    {other: downInQuorum, down: true},
		"one member has met it":         {own: down, other: known},
		"it has issued a later report":  {own: down, other: down, edits: edits{laterReport}},
		"it was seen after the request": {other: downInQuorum, edits: edits{justSeen}},
		"its LRM has not ended":         {own: known, other: known},
		"ended":                         {own: known, other: known, edits: edits{ended}, down: true},
		"ended, with 0.20":              {own: known, other: known, edits: edits{ended, olderRelease}, down: true},
		"ended, with 0.19":              {own: known, other: known, edits: edits{ended, release019}},
		"ended with a guest":            {own: known, other: known, edits: edits{ended, hasGuest}},
		"ended, with one record":        {own: known, edits: edits{ended}},
		"ended, and has run since":      {own: known, other: knownLater, edits: edits{ended}},
	} {
		t.Run(name, func(t *testing.T) {
			a, in := newAbsentNodes(), inputsOf("abc", "ac")
			a.advance(view{}, in.view, newQuorum)
			if tc.own != nil {
				a.contacts["b"] = *tc.own
			}
			if tc.other != nil {
				in.request.nodes["c"].answer.Contacts = map[string]ha.Contact{"b": *tc.other}
			}
			a.conclude(tc.edits.applyTo(in), &survivor{})
			require.Equal(t, tc.down, a.isDown("b"))
		})
	}
}

func TestRecordOfContacts(t *testing.T) {
	kept := ha.Contact{Report: testReport, Down: true, Quorate: true}
	for name, tc := range map[string]struct {
		online, next string
		stale        bool
		change       change
		gap          ha.Seconds
		want         ha.Contact
	}{
		"a join":                 {online: "ac", next: "ac", change: join, gap: seal.MaxGap - 1, want: kept},
		"a loss of quorum":       {online: "ac", next: "ac", change: newQuorum, want: ha.Contact{Report: testReport, Down: true}},
		"the node returns":       {online: "ac", next: "abc", change: join, want: ha.Contact{Report: testReport, Quorate: true}},
		"a gap":                  {online: "ac", next: "ac", change: newQuorum, gap: seal.MaxGap},
		"lowered expected votes": {online: "a", next: "ac", change: join},
		"an unverified replica":  {online: "ac", next: "ac", change: join, stale: true},
	} {
		t.Run(name, func(t *testing.T) {
			a, in := newAbsentNodes(), inputsOf("abc", tc.online)
			a.advance(view{}, in.view, newQuorum)
			a.concluded["b"] = true
			a.record(in.membership, in.reports, !tc.stale)
			next := inputsOf("abc", tc.next).view
			next.now = next.now.Add(tc.gap)
			a.advance(in.view, next, tc.change)
			require.Equal(t, tc.want, a.contacts["b"])
			require.Equal(t, tc.want == kept, a.isDown("b"))
		})
	}
}

func TestLaterReportEndsAConclusion(t *testing.T) {
	a, in := newAbsentNodes(), inputsOf("abc", "ac")
	a.concluded["b"] = true
	a.record(in.membership, in.reports, true)
	laterReport(&in)
	a.record(in.membership, in.reports, true)
	require.False(t, a.isDown("b"))
}

func TestTimeWithoutANode(t *testing.T) {
	for name, tc := range map[string]struct {
		before    string
		change    change
		changes   int64
		continues bool
	}{
		"another node joins":          {before: "acd", change: join, changes: 1, continues: true},
		"it may have come and gone":   {before: "acd", change: join, changes: 2},
		"pmxcfs has restarted":        {before: "acd", change: join, changes: -3},
		"quorum was lost":             {before: "acd", change: newQuorum, changes: 1},
		"quorum was by lowered votes": {before: "a", change: join, changes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			a, last := newAbsentNodes(), inputsOf("abcde", tc.before).view
			a.advance(view{}, last, newQuorum)
			in := edits{timePasses}.applyTo(inputsOf("abcde", "acde"))
			in.version += tc.changes
			a.advance(last, in.view, tc.change)
			a.conclude(in, &survivor{})
			require.Equal(t, tc.continues, a.isDown("b"))
		})
	}
}

func TestComebackOfOneOfAPair(t *testing.T) {
	const none, timed, administrator = "none", "timed", "administrator"
	hasRecord := func(in *inputs) {
		in.statuses["a"].Answer.Left = []string{"b"}
		in.statuses["a"].Answer.Fingerprint = in.fingerprintOf([]string{"b"})
	}
	peerHasWritten := func(in *inputs) { in.statuses["b"].Timestamp++ }
	wasStale := func(in *inputs) { in.statuses["a"].Answer.Current = false }
	wasShuttingDown := func(in *inputs) { in.statuses["a"].Farewell = ha.FarewellOff }
	for name, tc := range map[string]struct {
		edits               edits
		absence, unobserved ha.Seconds
		booted, sealed      bool
		wait                string
	}{
		"short loss of quorum":          {absence: 5, wait: timed},
		"the longest short loss":        {absence: shortAbsence, wait: timed},
		"long loss of quorum":           {absence: shortAbsence + 1, wait: administrator},
		"the clock was set back":        {absence: 5, unobserved: shortAbsence + 1, wait: administrator},
		"short loss, beside 0.20":       {edits: edits{olderRelease}, wait: administrator},
		"short loss, beside 0.19":       {edits: edits{release019}, wait: administrator},
		"survivor of 0.20 reboots":      {edits: edits{olderRelease, hasRecord}, booted: true, sealed: true, wait: none},
		"survivor of 0.19 reboots":      {edits: edits{release019, hasRecord}, booted: true, sealed: true, wait: timed},
		"crash after the end of 0.19":   {edits: edits{release019, shutDown}, booted: true, wait: administrator},
		"short loss, beside Perl":       {edits: edits{perlStack}, wait: timed},
		"short loss of a stale node":    {edits: edits{wasStale}, wait: administrator},
		"short loss after its shutdown": {edits: edits{wasShuttingDown}, wait: administrator},
		"reboot":                        {booted: true, sealed: true, wait: administrator},
		"survivor loses quorum":         {edits: edits{hasRecord}, absence: shortAbsence, wait: none},
		"survivor reboots":              {edits: edits{hasRecord}, booted: true, sealed: true, wait: none},
		"survivor crashes":              {edits: edits{hasRecord}, booted: true, wait: timed},
		"survivor is off for long":      {edits: edits{hasRecord}, absence: shortAbsence + 1, booted: true, sealed: true, wait: timed},
		"the peer has been back":        {edits: edits{hasRecord, peerHasWritten}, booted: true, sealed: true, wait: administrator},
		"crash after the peer's end":    {edits: edits{shutDown}, booted: true, wait: timed},
		"the peer has run since":        {edits: edits{shutDown, laterReport}, booted: true, wait: administrator},
	} {
		t.Run(name, func(t *testing.T) {
			in := tc.edits.applyTo(inputsOf("ab", "a"))
			back := ownAbsence{boot: "boot", sealed: tc.sealed, wall: ha.Epoch(testTime.Add(tc.absence)), unobserved: tc.unobserved, savedFingerprint: noRecord}
			if tc.booted {
				back.boot = "next boot"
			}
			if saved := in.statuses["a"].Answer.Fingerprint; saved != "" {
				back.savedFingerprint = saved
			}
			s := back.restore(in)
			s.resumeAfterShortLoss(in)
			var r replica
			r.updateWait(in, &s)
			require.Equal(t, tc.wait == none, len(r.awaits) == 0)
			require.Equal(t, tc.wait == timed, r.waitIsTimed())
		})
	}
}

func TestContestedRecord(t *testing.T) {
	for name, tc := range map[string]struct {
		hadMajority bool
		edits       edits
		settled     bool
	}{
		"the peer has just left":        {hadMajority: true},
		"quorum was kept since it left": {hadMajority: true, edits: edits{timePasses}, settled: true},
		"quorum was lost since it left": {edits: edits{timePasses}},
		"it is confirmed off":           {edits: edits{confirmedOff}, settled: true},
		"it has shut down":              {edits: edits{shutDown}, settled: true},
		"it has shut down and returned": {edits: edits{shutDown, laterReport}},
		"only its LRM has ended":        {edits: edits{ended}},
		"it has an older release":       {edits: edits{olderRelease}, settled: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := tc.edits.applyTo(inputsOf("ab", "a"))
			var s survivor
			if tc.hadMajority {
				s.apply(shared)
			}
			s.setLeft([]string{"b"})
			s.settle(in)
			in.statuses["a"].Answer = ha.Answer{Left: s.left, Contested: s.isContested(), Fingerprint: in.fingerprintOf(s.left)}
			require.Equal(t, tc.settled, in.isReplicated("a", nil), "whether the watchdog may be closed")
		})
	}
}

func TestSkippingASilentMember(t *testing.T) {
	blocked := func(in *inputs) { in.reports.lists["b"] = seenList{unwrittenList: unwrittenList{Blocked: testReport}} }
	noQuorumAnswers := func(in *inputs) {
		delete(in.request.nodes, "c")
		in.reports.firstHand["b"] = testReport
	}
	justJoined := func(in *inputs) { in.stableSince = in.now }
	for name, tc := range map[string]struct {
		edits   edits
		skipped bool
	}{
		"its LRM hangs":                  {},
		"for the self-fencing timeout":   {edits: edits{timePasses}, skipped: true},
		"and has issued a report":        {edits: edits{timePasses, laterReport}},
		"its LRM has ended":              {edits: edits{ended}, skipped: true},
		"its LRM of 0.19 has ended":      {edits: edits{ended, release019}},
		"that status was rolled back":    {edits: edits{ended, laterReport}},
		"its report may not be here":     {edits: edits{ended, justJoined}},
		"no quorum has answered":         {edits: edits{ended, noQuorumAnswers}},
		"its LRM cannot write":           {edits: edits{blocked}, skipped: true},
		"and has taken on a guest since": {edits: edits{blocked, laterReport}},
	} {
		t.Run(name, func(t *testing.T) {
			l, in := newGuestLists(), inputsOf("abc", "abc")
			delete(in.request.nodes, "b")
			outstanding := l.outstanding(in.membership, in.request, in.reports, func(string) bool { return false })
			require.Equal(t, []string{"b"}, outstanding)
			l.timeSilence(in, outstanding)
			in = tc.edits.applyTo(in)
			l.timeSilence(in, outstanding)
			require.Equal(t, tc.skipped, l.canSkip(in, outstanding, nil))
		})
	}
}

func TestAwaitingAMemberWithoutAGuestList(t *testing.T) {
	const written = ha.Epoch(testTime)
	reportAt := func(time ha.Epoch) func(*inputs) {
		return func(in *inputs) { in.reports.table["b"] = report{Version: testReport, Time: time} }
	}
	noReport := func(in *inputs) { delete(in.reports.table, "b") }
	noStatus := func(in *inputs) { in.statuses["b"] = &ha.LRMStatus{} }
	rebooted := func(in *inputs) { in.reports.table.void("b") }
	justJoined := func(in *inputs) { in.stableSince = in.now }
	for name, tc := range map[string]struct {
		edits   edits
		awaited bool
	}{
		"it has never run an LRM":              {edits: edits{noStatus, noReport}},
		"its first status was rolled back":     {edits: edits{noStatus, reportAt(written)}, awaited: true},
		"and it has been off since":            {edits: edits{noStatus, reportAt(written), rebooted}},
		"it has always run the Perl LRM":       {edits: edits{perlStack, noReport}},
		"it has gone back to the Perl LRM":     {edits: edits{perlStack, reportAt(written - 1)}},
		"its switch from Perl was rolled back": {edits: edits{perlStack, reportAt(written + 1)}, awaited: true},
		"its report may not be here":           {edits: edits{noStatus, noReport, justJoined}, awaited: true},
	} {
		t.Run(name, func(t *testing.T) {
			l, in := newGuestLists(), tc.edits.applyTo(inputsOf("abc", "abc"))
			var seen reply
			seen.observeMember("b", "echo", in.view, in.files)
			in.request.nodes["b"] = seen
			outstanding := l.outstanding(in.membership, in.request, in.reports, func(string) bool { return false })
			require.Equal(t, tc.awaited, len(outstanding) > 0, outstanding)
		})
	}
}
