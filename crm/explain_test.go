package crm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/internal/ha"
)

// explained runs some rounds of a master, so that it knows all services, and
// then asks for an explanation.
func explained(t *testing.T, f *fake, rounds int, sid ha.SID) *rationale.Explanation {
	t.Helper()
	m, err := newMaster(f, f.config())
	require.NoError(t, err)
	for range rounds {
		require.NoError(t, m.Round())
	}
	f.taken()
	e, err := rationale.Explain(f, sid)
	require.NoError(t, err)
	require.Empty(t, f.taken(), "an explanation has no effect")
	return e
}

func verdictOf(t *testing.T, e *rationale.Explanation, node string) rationale.Verdict {
	t.Helper()
	for _, v := range e.Nodes {
		if v.Node == node {
			return v
		}
	}
	t.Fatalf("nothing is said of %s", node)
	return rationale.Verdict{}
}

func TestExplainWithoutRules(t *testing.T) {
	f := newFake("n1", "n2")
	f.guest("vm:100", "n1", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, "n1", e.Choice)
	require.Equal(t, []string{
		"it is requested to be started, and is on 'n1'",
		"no rule asks for another node, and a running service is not moved just because another node has less load",
	}, e.Because)
	require.Equal(t, []string{"the loss or maintenance of 'n1': to 'n2'"}, e.Moves)
	require.True(t, verdictOf(t, e, "n2").Usable)
	require.Equal(t, 1, verdictOf(t, e, "n2").Rank, "it carries less")
	require.NotNil(t, verdictOf(t, e, "n1").Score)
}

func TestExplainRules(t *testing.T) {
	f := newFake("n1", "n2", "n3")
	f.rules = "node-affinity: pin\n\tnodes n1,n2\n\tresources vm:100\n\tstrict 1\n\n" +
		"resource-affinity: apart\n\taffinity negative\n\tresources vm:100,vm:101\n\n" +
		"node-affinity: off\n\tdisable\n\tnodes n3\n\tresources vm:100\n\n"
	f.guest("vm:100", "n1", ha.RequestStarted)
	f.guest("vm:101", "n2", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, []string{"rule 'pin' prefers it (priority 0)"}, verdictOf(t, e, "n1").Says)
	require.Equal(t, []string{
		"rule 'apart' keeps it apart from vm:101, which is there",
		"rule 'pin' prefers it (priority 0)",
	}, verdictOf(t, e, "n2").Says)
	require.Equal(t, []string{"strict rule 'pin' forbids it"}, verdictOf(t, e, "n3").Says, "the disabled rule says nothing")
	require.False(t, verdictOf(t, e, "n2").Usable)
	require.Equal(t, "n1", e.Nodes[0].Node, "the best comes first")
	require.Contains(t, e.Because, "it is the only node that rules and node states allow")
	require.Contains(t, e.Moves, "the loss or maintenance of 'n1': nowhere, because no other node is allowed for it")
}

// A rule in conflict is not applied, and the explanation says so.
func TestExplainConflict(t *testing.T) {
	f := newFake("n1", "n2", "n3")
	f.rules = "node-affinity: pin\n\tnodes n1:2,n2:1\n\tresources vm:100\n\n" +
		"resource-affinity: apart\n\taffinity negative\n\tresources vm:100,vm:101\n\n"
	f.guest("vm:100", "n1", ha.RequestStarted)
	f.guest("vm:101", "n2", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Len(t, e.Notes, 2)
	require.Contains(t, e.Notes[0], "rule 'apart' is not applied: ")
	require.Empty(t, verdictOf(t, e, "n2").Says)
}

// A rule that is not understood is not applied, and the explanation says so.
func TestExplainWhatIsNotUnderstood(t *testing.T) {
	f := newFake("n1", "n2")
	f.rules = "node-affinity: pin\n\tnodes n2\n\tresources vm:100\n\tstrict 1\n\tzzz 1\n\n" +
		"node-affinity: other\n\tnodes n2\n\tresources vm:101\n\tzzz 1\n\n" +
		"location: place\n\tresources vm:100\n\n"
	f.guest("vm:100", "n1", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, []string{
		"rule 'pin' is not applied: unknown property 'zzz'",
		"rule 'place' is not applied: unsupported type 'location'",
	}, e.Notes)
	require.Equal(t, "n1", e.Choice)
	require.Empty(t, verdictOf(t, e, "n2").Says)
}

func TestExplainPriorities(t *testing.T) {
	f := newFake("n1", "n2", "n3")
	f.rules = "node-affinity: pin\n\tnodes n1:2,n2:1\n\tresources vm:100\n\n"
	f.guest("vm:100", "n1", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, []string{"rule 'pin' prefers it (priority 2)"}, verdictOf(t, e, "n1").Says)
	require.Equal(t, []string{"rule 'pin' names it, but prefers other nodes (its priority is 1)"}, verdictOf(t, e, "n2").Says)
	require.Equal(t, []string{"rule 'pin' does not name it: only when none of its nodes is online"}, verdictOf(t, e, "n3").Says)
	require.Equal(t, []string{"the loss or maintenance of 'n1': to 'n2'"}, e.Moves)
}

func TestExplainRulesThatAvoidNodes(t *testing.T) {
	f := newFake("n1", "n2", "n3")
	f.rules = "node-affinity: away\n\tnodes n1\n\tresources vm:100\n\taffinity negative\n\n" +
		"node-affinity: never\n\tnodes n1\n\tresources vm:101\n\taffinity negative\n\tstrict 1\n\n"
	f.guest("vm:100", "n2", ha.RequestStarted)
	f.guest("vm:101", "n3", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, []string{"rule 'away' avoids it: only when no other node is online"}, verdictOf(t, e, "n1").Says)
	require.True(t, verdictOf(t, e, "n1").Usable)
	require.Empty(t, verdictOf(t, e, "n3").Says)
	require.Contains(t, e.Because, "it is one of the nodes that rules prefer, and a running service is not moved just because another node has less load")

	e = explained(t, f, 0, "vm:101")
	require.Equal(t, []string{"strict rule 'never' keeps it off this node"}, verdictOf(t, e, "n1").Says)
	require.False(t, verdictOf(t, e, "n1").Usable)

	// If the service is on its last resort, it moves back as soon as any other
	// node returns.
	f.members["n2"], f.members["n3"] = false, false
	cfg := f.services["vm:100"]
	cfg.Node = "n1"
	f.configure("vm:100", cfg)
	f.manager.ServiceStatus["vm:100"] = started("n1")
	e = explained(t, f, 1, "vm:100")
	require.Contains(t, e.Moves, "the return of 'n2', 'n3', which a rule prefers")
}

// The explanation predicts the master's answer to a command that moves the
// service.
func TestExplainWhatACommandWouldDo(t *testing.T) {
	f := newFake("n1", "n2", "n3", "n4", "n5", "n6")
	f.rules = "node-affinity: some\n\tnodes n1,n2,n3:0,n4\n\tresources vm:100,vm:102\n\n" +
		"node-affinity: never\n\tnodes n5\n\tresources vm:101\n\taffinity negative\n\tstrict 1\n\n" +
		"resource-affinity: apart\n\taffinity negative\n\tresources vm:100,vm:102\n\n"
	f.guest("vm:100", "n1", ha.RequestStarted)
	f.guest("vm:101", "n6", ha.RequestStarted)
	f.guest("vm:102", "n3", ha.RequestStarted)
	f.members["n4"] = false
	refused := map[string]string{}
	for _, sid := range []ha.SID{"vm:100", "vm:101"} {
		for _, v := range explained(t, f, 2, sid).Nodes {
			if v.Refused != "" {
				refused[string(sid)+" "+v.Node] = v.Refused
			}
		}
	}
	require.Equal(t, map[string]string{
		"vm:100 n3": "it is kept apart from vm:102, which is there",
		"vm:100 n5": "it has failback, and would go back at once",
		"vm:100 n6": "it has failback, and would go back at once",
		"vm:101 n5": "it is not allowed there",
	}, refused)
	for target, why := range refused {
		sid, node, _ := strings.Cut(target, " ")
		f.commands = "migrate " + sid + " " + node
		require.Contains(t, strings.Join(f.rounds(t, f.master(t), 1), "\n"), "err: crm command 'migrate "+target+"' error", why)
	}
}

func TestExplainWhatDrawsAServiceBack(t *testing.T) {
	f := newFake("n3", "n1", "n2")
	f.rules = "node-affinity: home\n\tnodes n1\n\tresources vm:100\n\n"
	f.services["vm:100"] = ha.ServiceConfig{Node: "n2", State: ha.RequestStarted, Failback: true}
	explained(t, f, 1, "vm:100") // the master sees n1
	f.manager.ServiceStatus["vm:100"].State, f.manager.ServiceStatus["vm:100"].Target = ha.Started, ""
	f.members["n1"] = false
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, "n2", e.Choice)
	require.Equal(t, []string{
		"it is in state 'unknown', and takes no services",
		"rule 'home' names it with priority 0",
	}, verdictOf(t, e, "n1").Says)
	require.Contains(t, e.Moves, "the return of 'n1', which a rule prefers")
	require.Nil(t, verdictOf(t, e, "n1").Score)

	// Its node is back, but there was no round since. The choice says where the
	// service will go.
	f.members["n1"] = true
	f.edits++
	f.services["vm:100"] = ha.ServiceConfig{Node: "n2", State: ha.RequestStarted, Failback: false}
	e = explained(t, f, 1, "vm:100")
	require.Equal(t, "n2", e.Choice)
	require.Contains(t, e.Because, "another node is preferred, but failback is off: an allowed node is good enough")
}

func TestExplainTogether(t *testing.T) {
	f := newFake("n1", "n2")
	f.rules = "resource-affinity: pair\n\taffinity positive\n\tresources vm:100,vm:101\n\n"
	f.guest("vm:100", "n1", ha.RequestStarted)
	f.guest("vm:101", "n1", ha.RequestStarted)
	e := explained(t, f, 2, "vm:100")
	require.Equal(t, []string{"rule 'pair' keeps it together with vm:101, which is there"}, verdictOf(t, e, "n1").Says)
	require.Equal(t, []string{"rule 'pair' keeps it together with vm:101, which is elsewhere"}, verdictOf(t, e, "n2").Says)
}

func TestExplainAMove(t *testing.T) {
	f := newFake("n1", "n2")
	f.guest("vm:100", "n1", ha.RequestStarted)
	f.manager = &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{
		"vm:100": {State: ha.Migrate, Node: "n1", Target: "n2"},
	}}
	e, err := rationale.Explain(f, "vm:100")
	require.NoError(t, err)
	require.Equal(t, []string{"it moves from 'n1' to 'n2' while it runs"}, e.Because)
}

func TestExplainUnknownService(t *testing.T) {
	f := newFake("n1")
	_, err := rationale.Explain(f, "vm:999")
	require.ErrorIs(t, err, rationale.ErrNotManaged)
	require.EqualError(t, err, "service 'vm:999': not managed by HA")

	f.guest("vm:100", "n1", ha.RequestStarted) // configured, but no master has seen it yet
	for want, prepare := range map[string]func(){
		"there is no master":            func() { f.manager = &ha.ManagerStatus{} },
		"there is no quorum":            func() { f.quorate = false },
		"master on 'n1' does so":        func() { f.manager.MasterNode, f.manager.Timestamp = "n1", f.Now() },
		"is disarmed":                   func() { f.manager.Disarm = &ha.Disarm{} },
		"it is requested to be ignored": func() { f.want("vm:100", ha.RequestIgnored) },
	} {
		f.quorate, f.manager = true, &ha.ManagerStatus{MasterNode: "n1", Timestamp: f.Now()}
		f.want("vm:100", ha.RequestStarted)
		prepare()
		_, err = rationale.Explain(f, "vm:100")
		require.ErrorIs(t, err, rationale.ErrNotTakenUp)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), rationale.ErrNotManaged.Error())
	}
}

func TestExplainOnALostNode(t *testing.T) {
	f := newFake("n1", "n2", "n3")
	f.guest("vm:100", "n3", ha.RequestStarted)
	explained(t, f, 2, "vm:100")
	f.members["n3"] = false
	e := explained(t, f, 1, "vm:100")
	require.Equal(t, []string{
		"it is requested to be started, and is on 'n3'",
		"'n3' is lost: unless it returns, the service is recovered after its fencing",
	}, e.Because)
	require.Equal(t, []string{"the fencing of 'n3': to 'n1'"}, e.Moves)
}
