package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/internal/truthtable"
	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
)

// stepFacts are the facts that one step of a service depends on, apart from its
// state.
var stepFacts = map[string][]string{
	"wanted": {"started", "stopped", "disabled"},
	"node":   {"online", "maintenance", "lost", "lost for long"},
	"report": {"none", "success", "error", "wrong node", "ignored", "other"},
}

const stepTableHead = `One step of a service on node1, for every state it can be in and all
combinations of the facts, while no LRM restarts. The service is guarded. The nodes
node2 and node3 are online and without services; a service that moves goes to node2.

  wanted  the state in its configuration
  node    of node1: online, in maintenance, or lost, for 60 seconds and more
  report  of the LRM on its order: none, or the exit code

A dash is a fact that makes no difference. "-" for the outcome means that the
service stays as it is. A round repeats the step until nothing changes, so
several rows can follow each other at once.

`

// stepStates are the states, each with the facts in the order that gives the
// shortest table.
var stepStates = []struct {
	state ha.ServiceState
	facts []string
}{
	{ha.Stopped, []string{"wanted", "node", "report"}},
	{ha.RequestStart, []string{"wanted", "node", "report"}},
	{ha.RequestStartBalance, []string{"report", "node", "wanted"}},
	{ha.Started, []string{"node", "wanted", "report"}},
	{ha.RequestStop, []string{"report", "node", "wanted"}},
	{ha.Migrate, []string{"report", "node", "wanted"}},
	{ha.Relocate, []string{"report", "node", "wanted"}},
	{ha.Fence, []string{"node", "wanted", "report"}},
	{ha.Recovery, []string{"wanted", "node", "report"}},
	{ha.Freeze, []string{"wanted", "node", "report"}},
	{ha.Error, []string{"wanted", "node", "report"}},
}

func TestStepTable(t *testing.T) {
	var b strings.Builder
	b.WriteString(stepTableHead)
	for _, s := range stepStates {
		var facts []truthtable.Fact
		for _, name := range s.facts {
			facts = append(facts, truthtable.Fact{Name: name, Values: stepFacts[name]})
		}
		fmt.Fprintf(&b, "## %s\n\n", s.state)
		truthtable.Write(&b, facts, "what comes of it", truthtable.Enumerate(facts, map[string]string{}, func(given map[string]string) string {
			return stepOutcome(t, s.state, given)
		}))
	}
	golden.Golden(t, "testdata/step.golden", []byte(b.String()))
	require.Len(t, stepStates, len(ha.ServiceStates))
}

// stepOutcome runs one step of a service.
func stepOutcome(t *testing.T, state ha.ServiceState, facts map[string]string) string {
	const sid = "vm:1"
	before := &ha.ServiceStatus{State: state, Node: "node1", UID: "order", Running: state == ha.Started, Guarded: true}
	if slices.Contains([]ha.ServiceState{ha.Migrate, ha.Relocate, ha.RequestStartBalance}, state) {
		before.Target = "node2"
	}
	in := cluster(map[ha.SID]*ha.ServiceStatus{sid: before})
	in.Services[sid] = configured("node1", ha.RequestState(facts["wanted"]))
	if before.Target != "" && facts["report"] == "success" {
		in.Services[sid] = configured(before.Target, ha.RequestState(facts["wanted"]))
	}
	switch facts["node"] {
	case "maintenance":
		in.Status.NodeStatus["node1"] = ha.NodeMaintenance
	case "lost", "lost for long":
		leave(in, "node1")
	}
	if code, ok := map[string]ha.ExitCode{
		"success": ha.ExitSuccess, "error": ha.ExitError, "wrong node": ha.ExitWrongNode,
		"ignored": ha.ExitIgnored, "other": ha.ExitInvalidParameter,
	}[facts["report"]]; ok {
		in.Nodes.Results = map[string]ha.Result{"order": {SID: sid, State: state, ExitCode: code}}
	}
	r := newRound(in, &Facts{Lost: map[string]bool{"node1": facts["node"] == "lost for long"}, LRMs: in.Nodes.LRMs})
	r.preparePlacement()
	s := r.service(sid)
	require.NoError(t, s.advance())
	return describe(before, s.ServiceStatus, logged(r.effects))
}

// describe returns how a service has changed. It omits log lines about the
// change itself and shows those above level info.
func describe(before, after *ha.ServiceStatus, log []string) string {
	var said []string
	switch {
	case after.State == before.State && after.UID != before.UID:
		said = append(said, "new order")
	case after.State == before.State:
	case after.Target != "":
		said = append(said, fmt.Sprintf("%s from %s to %s", after.State, after.Node, after.Target))
	default:
		said = append(said, fmt.Sprintf("%s on %s", after.State, after.Node))
	}
	if after.FailedNodes != nil {
		said = append(said, fmt.Sprintf("failed on %s", strings.Join(after.FailedNodes, " ")))
	}
	if after.MaintenanceNode != "" {
		said = append(said, "to return to "+after.MaintenanceNode)
	}
	for _, line := range log {
		if !strings.HasPrefix(line, "info: ") {
			said = append(said, line)
		}
	}
	if said == nil {
		return "-"
	}
	return strings.Join(said, "; ")
}
