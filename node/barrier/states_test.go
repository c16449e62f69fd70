package barrier

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
)

var (
	stateNames = []string{
		returned: "returned", returnedContested: "returned, contested", returnedStartAlone: "returned, start-alone", returnedSettled: "returned, settled",
		stayed: "stayed", stayedContested: "stayed, contested", stayedStartAlone: "stayed, start-alone", stayedSettled: "stayed, settled",
	}
	eventNames = []string{
		shared: "shared", nodeAdded: "node added", recordEnded: "record ended", optionSeen: "option seen", quorumKept: "quorum kept",
		cannotContest: "cannot contest",
	}
)

// past is what a sequence of events implies, without a look at the table.
type past struct {
	wasShared bool
	hasRecord bool
	settled   bool
	option    bool // start-alone was seen during the contest
}

func (p past) after(e event) past {
	isContested := p.hasRecord && !p.settled
	switch {
	case e == shared:
		p.wasShared = true
	case e == nodeAdded:
		p.hasRecord, p.settled = true, false
	case e == recordEnded:
		p = past{wasShared: p.wasShared}
	case e == optionSeen && isContested:
		p.option = true
	case e == cannotContest && isContested, e == quorumKept && isContested && p.wasShared && !p.option:
		p.settled, p.option = true, false
	}
	return p
}

// The walk tries each event in each combination of a state and a past that can be reached.
func TestEverySequenceOfEvents(t *testing.T) {
	type position struct {
		state
		past
	}
	reached := []position{{state: returned}}
	for i := 0; i < len(reached); i++ {
		for e := range event(len(eventNames)) {
			next := position{reached[i].state, reached[i].after(e)}
			next.apply(e)
			step := fmt.Sprintf("%q in the state %q", eventNames[e], stateNames[reached[i].state])
			require.Equal(t, next.hasRecord && !next.settled, next.isContested(), step)
			require.Equal(t, next.wasShared, next.hasStayed(), step)
			require.Equal(t, next.option, next.hasStartAlone(), step)
			if !slices.Contains(reached, next) {
				reached = append(reached, next)
			}
		}
	}
	require.Len(t, reached, len(transitions), "each state is reached, and stands for one past")
}

// Each event is caused by its inputs, in each state in which the code can meet them.
func TestSurvivorFollowsTheTable(t *testing.T) {
	settleAfter := func(change func(*inputs)) func(*survivor) {
		return func(s *survivor) { s.settle(edits{change}.applyTo(inputsOf("ab", "a"))) }
	}
	causes := map[event]func(*survivor){
		nodeAdded:     func(s *survivor) { s.setLeft(append(slices.Clone(s.left), "c")) },
		recordEnded:   func(s *survivor) { s.dropOnline(inputsOf("ab", "ab").view) },
		optionSeen:    settleAfter(func(in *inputs) { in.startAlone = true }),
		quorumKept:    settleAfter(timePasses),
		cannotContest: settleAfter(confirmedOff),
	}
	for from := range transitions {
		for e, cause := range causes {
			s, want := survivor{state: from}, from
			if from.reactsTo(recordEnded) {
				s.left = []string{"b"}
			}
			cause(&s)
			want.apply(e)
			require.Equal(t, stateNames[want], stateNames[s.state], "%q in the state %q", eventNames[e], stateNames[from])
		}
	}

	in := inputsOf("ab", "ab")
	s := survivor{}
	s.rejoin(in.membership, &request{nonce: "unanswered", sent: in.now})
	require.Equal(t, returned, s.state)
	s.rejoin(in.membership, in.request)
	require.Equal(t, stayed, s.state)
}

func TestAnswerKeepsTheRecordButNotThePeriod(t *testing.T) {
	for from := range transitions {
		answer := ha.Answer{Contested: from.isContested(), StartAlone: from.hasStartAlone()}
		if from.reactsTo(recordEnded) {
			answer.Left = []string{"b"}
		}
		require.Equal(t, strings.Replace(stateNames[from], "stayed", "returned", 1), stateNames[publishedState(answer)])
	}
}

func TestManualHasTheTransitions(t *testing.T) {
	var table strings.Builder
	table.WriteString("| State | Event | Next state |\n|---|---|---|\n")
	for from := range state(len(stateNames)) {
		label := stateNames[from]
		for e := range event(len(eventNames)) {
			if from.reactsTo(e) {
				fmt.Fprintf(&table, "| %s | %s | %s |\n", label, eventNames[e], stateNames[transitions[from][e]])
				label = ""
			}
		}
	}
	golden.Section(t, "../../docs/design/sync-barrier.md", "transitions", table.String())
}
