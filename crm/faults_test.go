package crm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
)

// faultRun is a history: a short sequence of events in a small cluster in which a master
// does most of its tasks once: groups become rules, one service is moved and
// one is stopped by command, a node dies and comes back, another one goes into
// maintenance, the stack is disarmed and armed, and services and a node are
// added and removed.
type faultRun struct {
	*lrms
	crm  *CRM
	died ha.Instant // when node2 died
}

// historyRounds is the number of rounds, including the time to recover from a
// failure in the last one.
const historyRounds = 43

// newHistory returns the cluster before its first round.
func newHistory() *faultRun {
	f := newFake("node1", "node2", "node3")
	f.guest("vm:101", "node2", ha.RequestStarted)
	f.guest("vm:102", "node2", ha.RequestStarted)
	f.guest("ct:103", "node3", ha.RequestStarted)
	f.guest("vm:104", "node1", ha.RequestStopped)
	f.guest("vm:105", "node1", ha.RequestStarted)
	grouped := f.services["vm:105"]
	grouped.Group = "first"
	f.configure("vm:105", grouped)
	f.groups = "group: first\n\tnodes node1\n\tnofailback 1\n"
	f.rules = "resource-affinity: apart\n\tresources vm:101,ct:103\n\taffinity negative\n\n" +
		"node-affinity: home\n\tresources vm:102\n\tnodes node1,node2\n\tstrict 1\n"
	f.guestLocks["vm:102"] = "backup"
	h := &faultRun{lrms: newLRMs(f)}
	f.agentLock = func(node string) bool {
		return node == "node2" && !f.members[node] && f.now >= h.died+fence.MinAbsence
	}
	h.crm = New(f, f.config())
	return h
}

// round simulates one round of the cluster: its events, its master and its
// LRMs.
func (h *faultRun) round(n int) {
	switch n {
	case 3:
		h.commands = "migrate ct:103 node1\nno such command\n"
	case 6:
		h.commands = "stop vm:105 30\n"
	case 9:
		h.members["node2"] = false
		h.died = h.now
		h.reset("node2")
	case 24:
		h.members["node2"] = true
	case 25:
		h.commands = "enable-node-maintenance node3\n"
	case 28:
		h.commands = "disable-node-maintenance node3\n"
	case 29:
		h.guest("ct:106", "node2", ha.RequestStarted)
		delete(h.services, "vm:104")
		h.addNode("node4")
	case 32:
		h.commands = "disarm-ha freeze\n"
	case 35:
		h.commands = "arm-ha\n"
	}
	before := maps.Clone(h.services)
	for end := h.now + masterRoundTime; h.now < end; { // rounds are short while a node is being fenced
		if alive, err := h.crm.Iterate(); !alive || err != nil {
			panic(fmt.Sprintf("the daemon ends: %v", err))
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(before)) {
		if now := h.services[sid]; now.Node != before[sid].Node {
			h.moves = append(h.moves, fmt.Sprintf("steal %s from %s to %s", sid, before[sid].Node, now.Node))
		}
	}
	for _, node := range slices.Sorted(maps.Keys(h.members)) {
		h.obey(node, true)
	}
}

// play runs all rounds of the history.
func (h *faultRun) play() *faultRun {
	for n := range historyRounds {
		h.round(n)
	}
	return h
}

// end returns the final state of the history without times and UIDs.
func (h *faultRun) end() string {
	s := h.manager.Clone()
	s.Timestamp = 0
	for _, fenced := range s.Fenced {
		clear(fenced.Times)
	}
	for _, service := range s.ServiceStatus {
		service.UID = ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", s.Encode())
	for _, sid := range slices.Sorted(maps.Keys(h.services)) {
		fmt.Fprintf(&b, "%s %+v running on %v\n", sid, h.services[sid], h.running[sid])
	}
	fmt.Fprintf(&b, "groups %q rules %q commands %q watchdog %t\n", h.groups, h.rules, h.commands, h.watchdog != nil)
	moves := slices.Sorted(slices.Values(h.moves))
	b.WriteString(strings.Join(moves, "\n"))
	return b.String()
}

// callsWithEffect may fail before their effect or after it.
var callsWithEffect = []string{
	"WriteManagerStatus", "UpdateServices", "WriteRules", "DeleteGroups", "RemoveLocks", "Steal",
	"ManagerLock", "AgentLock", "OpenWatchdog", "watchdog.Update", "watchdog.Close",
}

// If any call fails, the next rounds make up for it: the history ends as if
// nothing had happened, and no service was moved or recovered twice.
func TestFailureOfAnyCallIsMadeUpFor(t *testing.T) {
	undisturbed := newHistory().play()
	want := undisturbed.end()
	require.Equal(t, historyMoves, undisturbed.moves)
	const parts = 4
	stride := len(undisturbed.calls) / sample.Size(len(undisturbed.calls))
	for part := range parts {
		t.Run(fmt.Sprint(part), func(t *testing.T) {
			t.Parallel()
			for i := part * stride; i < len(undisturbed.calls); i += parts * stride {
				name := undisturbed.calls[i]
				for _, after := range []bool{false, true} {
					if after && !slices.Contains(callsWithEffect, name) {
						continue
					}
					h := newHistory()
					h.failOnce(i+1, after)
					h.play()
					require.Equal(t, name, h.calls[i])
					require.Equalf(t, want, h.end(), "%s, call %d, failed; after its effect: %t", name, i+1, after)
				}
			}
		})
	}
}

// historyMoves lists the moves in the history. It proves that something happens
// in it.
var historyMoves = []string{
	"move ct:103 from node3 to node1",
	"steal vm:101 from node2 to node3", // node2 died
	"steal vm:102 from node2 to node1",
	"move vm:101 from node3 to node2", // node3 is in maintenance
	"move vm:101 from node2 to node3",
}

// failOnce makes call n fail.
func (f *fake) failOnce(n int, after bool) {
	f.fault = func(i int, _ string) (error, error) {
		switch {
		case i != n:
			return nil, nil
		case after:
			return nil, errDown
		default:
			return errDown, nil
		}
	}
}

// toleratedFailures are the calls whose failure does not end a round, with the
// consequence.
var toleratedFailures = map[string]string{
	"Quorate":           "there is none: the groups are left to a later round",
	"NodeRelease":       "the groups are left to a later round",
	"WriteRules":        "the groups are left to a later round",
	"DeleteGroups":      "the groups are left to a later round",
	"AgentLock":         "the node is left to the next round",
	"UpdateServices":    "the service is left to the next round, or the groups to a later one",
	"RemoveLocks":       "the service is left to the next round, and only that",
	"Steal":             "the service is left to the next round, and only that",
	"StaticServices":    "the basic scheduler takes over",
	"StaticNodes":       "the basic scheduler takes over",
	"DynamicServices":   "the basic scheduler takes over",
	"DynamicNodes":      "the basic scheduler takes over",
	"ReadManagerStatus": "the notification about the fencing lacks the state of the cluster",
	"watchdog.Update":   "a slow round goes on, and the next opens a new one",
}

// Any other failure ends the round with an error before the status is written.
func TestFailureEndsTheRoundWithAnError(t *testing.T) {
	tolerated, lockLost := map[string]bool{}, false
	for _, mode := range []placement.SchedulerMode{placement.SchedulerBasic, placement.SchedulerStatic, placement.SchedulerDynamic} {
		for _, kind := range []string{"groups", "recovery"} {
			h, err := roundFailing(t, kind, mode, 0)
			require.NoError(t, err)
			for n := 1; n <= len(h.calls); n++ {
				h, err := roundFailing(t, kind, mode, n)
				name := h.calls[n-1]
				aborted := slices.Contains(h.trace, "err: abort ha groups migration: connection refused")
				switch {
				case aborted:
					require.NoError(t, err)
				case name == "ManagerLock" && err != nil: // and no later try in the round got it
					require.ErrorIsf(t, err, errLockLost, "call %d", n)
					require.NotContainsf(t, h.trace, "write manager status", "call %d", n)
					lockLost = true
				case name == "ManagerLock":
				case toleratedFailures[name] != "":
					require.NoErrorf(t, err, "%s, call %d", name, n)
				default:
					require.ErrorIsf(t, err, errDown, "%s, call %d", name, n)
					require.NotContainsf(t, h.trace, "write manager status", "%s, call %d", name, n)
				}
				tolerated[name] = true
			}
		}
	}
	require.True(t, lockLost)
	for name := range toleratedFailures {
		require.Truef(t, tolerated[name], "%s did not fail", name)
	}
}

// roundFailing runs one round in which call n fails. In the round, groups are
// replaced or services are recovered, and a service is stopped by command.
func roundFailing(t *testing.T, kind string, mode placement.SchedulerMode, n int) (*faultRun, error) {
	t.Helper()
	h := newHistory()
	h.scheduling.Mode = mode
	for sid := range h.services {
		h.figures[sid] = usage.ServiceStats{CPU: 1, MaxCPU: 2, Mem: 1 << 30, MaxMem: 4 << 30}
	}
	h.round(0)
	h.round(1)
	if kind == "recovery" {
		h.members["node2"], h.died = false, h.now
		h.crm.manager.groups.wait = 10
		mustIterate(t, h.crm)
		h.passTime(h.crm, 120)
		h.crm.observeNodes()
	}
	h.commands = "stop vm:105 30\n"
	h.taken()
	h.calls = nil
	h.failOnce(n, false)
	return h, h.crm.manager.Round()
}
