package protection

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first state")
	states    = flag.Uint64("states", 0, "the number of states, instead of the usual sample")
	file      = flag.String("scenario", "", "play this file, such as one that a failure has printed, instead of a random scenario")
	showsLogs = flag.Bool("logs", false, "print the answer and the log of each state that is judged wrongly")
)

// allowance is how long a guest may be down after the announced time, which excludes the actions on guests. The longest stop,
// copy and start of a simulated guest take 8, 12 and 3 seconds.
const allowance = 23 * time.Second

// smallestSample is the number of states from which the shares of the answers are checked.
const smallestSample = 100

// The verdicts on an alarm, in the order in which they are tried.
const (
	guestIsDown = "a guest is down"
	lossIsFatal = "a loss leaves a guest down"
	defectReal  = "no loss leaves a guest down, but a defect is real"
	falseAlarm  = "false alarm"
)

// Without the option -states, the test ends at the first state that is judged wrongly.
func TestAnswerAgreesWithOutcome(t *testing.T) {
	count := cmp.Or(*states, sample.Size[uint64](1000))
	answers, alarms := map[string]uint64{}, map[string]uint64{}
	var compared uint64
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		hasPassed := t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			s := ask(t, scenarioOf(t, seed))
			t.Logf("%s: %s", s.answer.State, s.answer.Reason)
			answers[s.answer.State]++
			switch {
			case s.answer.State == protected:
				s.checkPromise()
			case s.answer.isAlarm():
				alarms[s.judgeAlarm()]++
			}
			if s.others != nil {
				compared++
				s.checkOtherReaders()
			}
		})
		if !hasPassed && *states == 0 {
			return
		}
	}
	t.Logf("answers: %v, of which %d were compared with another node", answers, compared)
	for _, verdict := range slices.Sorted(maps.Keys(alarms)) {
		t.Logf("alarms: %d, %s", alarms[verdict], verdict)
	}
	if count >= smallestSample {
		raised := answers[partial] + answers[unprotected]
		require.GreaterOrEqual(t, 4*answers[protected], count, "too few states are called protected")
		require.GreaterOrEqual(t, 4*raised, count, "too few states raise an alarm")
		require.GreaterOrEqual(t, 2*compared, count, "too few answers were compared")
		require.LessOrEqual(t, 10*alarms[falseAlarm], raised, "too many alarms are false")
	}
}

func scenarioOf(t *testing.T, seed uint64) *scenario.Scenario {
	t.Helper()
	if *file == "" {
		return faults.RandomState(seed)
	}
	text, err := os.ReadFile(*file)
	require.NoError(t, err)
	h, err := scenario.Parse(bytes.NewReader(text), invariants.CheckNumbers)
	require.NoError(t, err)
	return h
}

// checkPromise requires that each member has a watchdog, that all guests run within the announced time after each loss, and that
// none runs twice.
func (s *state) checkPromise() {
	if s.unwatched != nil {
		s.t.Errorf("false promise: no watchdog can reset %v\n%v", s.unwatched, s)
		return
	}
	for _, l := range s.losses {
		o, log := s.replay(l)
		if o.isHarmful() || o.longestOverdue() > allowance {
			s.t.Errorf("false promise: after '%s' and the announced %v, %v\n%v%s", l, s.answer.lossOf(l.node).announced(), o, s, s.details(log))
			return
		}
	}
}

// judgeAlarm returns the verdict on an answer which says that protection is lacking.
func (s *state) judgeAlarm() string {
	if s.down != nil {
		return guestIsDown
	}
	losses := slices.Clone(s.losses)
	isPredicted := func(l loss) bool { return s.answer.lossOf(l.node).Result != "survived" }
	if i := slices.IndexFunc(losses, isPredicted); i > 0 { // to save time
		losses[0], losses[i] = losses[i], losses[0]
	}
	for _, l := range losses {
		if o, _ := s.replay(l); o.isHarmful() {
			return lossIsFatal
		}
	}
	if s.defects != nil {
		return defectReal
	}
	s.t.Logf("false alarm: %s%s", s.answer.Reason, s.details(func() string { return s.String() + s.history }))
	return falseAlarm
}

// checkOtherReaders compares the answer with those on another node.
func (s *state) checkOtherReaders() {
	if other := s.others.doctor.answer(); other.State != s.answer.State {
		s.t.Errorf("disagreement: %s answers %+v\n%v", s.others.node, other, s)
	}
	if check := s.others.check; !agrees(check, s.answer) {
		s.t.Errorf("disagreement: the check on %s says %s%v", s.others.node, check.output, s)
	}
}

// agrees reports whether a call of "status --check" agrees with an answer. It may warn of other things.
func agrees(check *call, a answer) bool {
	isOK := check.exit == 0
	switch {
	case a.isAlarm():
		return !isOK
	case a.State == unknown:
		return !isOK || strings.Contains(check.output, "protection unknown")
	}
	return !strings.Contains(check.output, " protected: ") && !strings.Contains(check.output, "protection unknown")
}

func (s *state) details(log func() string) string {
	if !*showsLogs {
		return ""
	}
	return fmt.Sprintf("\n%s\n%s", s.doctor.output, log())
}
