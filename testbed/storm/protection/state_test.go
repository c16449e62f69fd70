package protection

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// patience is how long a command may hang.
const patience = time.Minute

// state is a cluster at the end of a scenario: what it has answered, and what was true at that moment.
type state struct {
	t        *testing.T
	scenario *scenario.Scenario
	at       time.Duration // when the answer was complete
	history  string        // the log until then

	asked  string
	doctor *call
	answer answer
	// others has the calls at the same moment that must agree with the answer. It is nil if no other node has the same view,
	// or if the answer has taken time.
	others *otherReaders

	losses  []loss
	wanted  []ha.SID
	down    []ha.SID
	defects []string
	// unwatched has the members that no watchdog could reset.
	unwatched []string
}

// otherReaders are calls on another node.
type otherReaders struct {
	node          string
	doctor, check *call
}

// ask plays a scenario, and calls doctor on a random pve-ha-go node that has booted.
func ask(t *testing.T, h *scenario.Scenario) *state {
	t.Helper()
	r := play(t, h)
	defer r.Loop.Close()
	settled := r.Loop.Now() + h.Hang(2) // a hang that lasts longer is a defect, which the answer must show
	for r.hasUnnoticedReset() || r.isFormingMembership() && r.Loop.Now() < settled {
		r.advanceTo(r.Loop.Now() + time.Second)
	}
	asked := r.Loop.Now()
	s := &state{t: t, scenario: h, answer: answer{State: noAnswer}}
	nodes := slices.DeleteFunc(slices.Clone(r.Nodes), func(n *cluster.Node) bool {
		return n.Mux == nil || n.Stacks[cluster.NameLRM] != scenario.Native
	})
	if len(nodes) == 0 {
		return s
	}
	rand.New(rand.NewPCG(h.Seed, 5)).Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	s.asked = nodes[0].Name
	s.doctor = manage(t, nodes[0], "doctor", "--json")
	if i := slices.IndexFunc(nodes[1:], func(n *cluster.Node) bool { return r.shareView(nodes[0], n) }); i >= 0 {
		other := nodes[1+i]
		s.others = &otherReaders{other.Name, manage(t, other, "doctor", "--json"), manage(t, other, "status", "--check")}
	}
	r.Loop.Run(asked+patience, func() bool { return s.doctor.hasEnded })
	s.at = r.Loop.Now()
	r.advanceTo(s.at)
	if s.at > asked {
		s.others = nil
	}
	s.answer = s.doctor.answer()
	s.history = r.log()
	s.noteTruth(r)
	return s
}

func (s *state) noteTruth(r *run) {
	witness := r.ByName[s.asked]
	if member := r.Quorate(); member != nil {
		witness = member
	}
	s.losses = possibleLosses(r.members())
	for _, n := range r.members() {
		if n.LacksMux() || !n.Driver().Resets() {
			s.unwatched = append(s.unwatched, n.Name)
		}
	}
	s.wanted = wantedGuests(witness)
	for _, sid := range s.wanted {
		if r.isDown(sid, nil) {
			s.down = append(s.down, sid)
		}
	}
	for _, n := range r.Nodes {
		for _, defect := range n.Defects() {
			s.defects = append(s.defects, n.Name+": "+defect)
		}
	}
}

// possibleLosses returns the power loss of each member. The watchdog matters only in a network cut, which is added for each
// member with a defect, and for the first.
func possibleLosses(members []*cluster.Node) (losses []loss) {
	for i, n := range members {
		losses = append(losses, loss{n.Name, cluster.PowerLoss})
		if i == 0 || len(n.Defects()) > 0 {
			losses = append(losses, loss{n.Name, cluster.NetworkLoss})
		}
	}
	return losses
}

// replay plays the same run again, with a loss just after the answer. It also returns the log.
func (s *state) replay(l loss) (outcome, func() string) {
	r := play(s.t, s.scenario)
	defer r.Loop.Close()
	r.advanceTo(s.at)
	require.Equal(s.t, s.history, r.log(), "the question has changed the run")
	return r.lose(l, s.wanted, s.answer.lossOf(l.node).announced()), r.log
}

// String describes the state for a failed test.
func (s *state) String() string {
	var text strings.Builder
	require.NoError(s.t, s.scenario.Encode(&text))
	fmt.Fprintf(&text, "# down: %v; defects: %q\n# %s answers at %v: %+v\n", s.down, s.defects, s.asked, s.at, s.answer)
	return text.String()
}
