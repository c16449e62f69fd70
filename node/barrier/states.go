package barrier

import "pveha/internal/ha"

// state is the state of a [survivor]. Its name has two parts.
//
// The first describes the current period of quorum. A node has "stayed" if, at some time in it, so many nodes had its
// replica that the rest were no quorum. The other half can then have no record of its own. Until then the node has
// only "returned".
//
// The second describes the record, and is missing if there is none:
//   - Contested: the other half may continue alone too, after a timed wait. This node keeps its watchdog open.
//   - StartAlone: the same, and the other half needs no record for that, because it may have the option start-alone.
//   - Settled: the other half would wait for this node or the administrator, so the watchdog may be closed.
type state int

const (
	returned state = iota // each period of quorum begins in one of the first four states; see [ownAbsence.restore]
	returnedContested
	returnedStartAlone
	returnedSettled
	stayed
	stayedContested
	stayedStartAlone
	stayedSettled
)

// event is what can change the state.
type event int

const (
	shared        event = iota // so many nodes have had this replica that the rest were no quorum; see also [progress]
	nodeAdded                  // the record has gained a node
	recordEnded                // its nodes are online again, have written since, or can have no quorum
	optionSeen                 // the local replica has the option start-alone
	quorumKept                 // the members have not changed for the self-fencing timeout
	cannotContest              // see [survivor.cannotBeContested]
)

// transitions has every change of the state. An event that is not listed changes nothing. The test of this table
// writes it into docs/design/sync-barrier.md.
var transitions = map[state]map[event]state{
	returned:           {shared: stayed, nodeAdded: returnedContested},
	returnedContested:  {shared: stayedContested, recordEnded: returned, optionSeen: returnedStartAlone, cannotContest: returnedSettled},
	returnedStartAlone: {shared: stayedStartAlone, recordEnded: returned, cannotContest: returnedSettled},
	returnedSettled:    {shared: stayedSettled, recordEnded: returned, nodeAdded: returnedContested},
	stayed:             {nodeAdded: stayedContested},
	stayedContested:    {recordEnded: stayed, optionSeen: stayedStartAlone, cannotContest: stayedSettled, quorumKept: stayedSettled},
	stayedStartAlone:   {recordEnded: stayed, cannotContest: stayedSettled},
	stayedSettled:      {recordEnded: stayed, nodeAdded: stayedContested},
}

func (s state) reactsTo(e event) bool {
	_, isListed := transitions[s][e]
	return isListed
}

func (s *state) apply(e event) {
	if s.reactsTo(e) {
		*s = transitions[*s][e]
	}
}

func (s state) hasStayed() bool { return s >= stayed }

func (s state) hasStartAlone() bool { return s == returnedStartAlone || s == stayedStartAlone }

func (s state) isContested() bool {
	return s == returnedContested || s == stayedContested || s.hasStartAlone()
}

// publishedState returns the state in which a period of quorum begins with the record of an answer.
func publishedState(a ha.Answer) state {
	switch {
	case len(a.Left) == 0:
		return returned
	case a.StartAlone:
		return returnedStartAlone
	case a.Contested:
		return returnedContested
	}
	return returnedSettled
}
