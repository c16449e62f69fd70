package availability

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// combinationTolerance is how much longer a guest may be down than with the Perl stack.
const combinationTolerance = 20 * time.Second

// Grade says how pve-ha-go has done beside the Perl stack. A higher one is worse.
type Grade int

// The grades. Those from Slower on are failures.
const (
	NoWorse Grade = iota
	// OtherState means that the difference comes from what the second event has hit, see otherstate.go.
	OtherState
	MatchesHazard
	// AcceptedCost is a wait that the design accepts although no hazard requires it.
	AcceptedCost
	Slower
	NeedsAdministrator
	StaysDown
	AnotherReset
	DoubleRun
)

func (g Grade) String() string {
	return [...]string{"no worse", "hit in another state", "hazard", "accepted cost", "slower", "needs an administrator", "stays down", "another reset", "double run"}[g]
}

// Fails reports whether pve-ha-go has done worse without an explanation.
func (g Grade) Fails() bool { return g >= Slower }

// reason is a grade, with the name of the hazard or the accepted cost.
type reason struct {
	grade Grade
	name  string
}

func hazard(name string) reason       { return reason{MatchesHazard, name} }
func acceptedCost(name string) reason { return reason{AcceptedCost, name} }

// Verdict is the result of a combination.
type Verdict struct {
	Grade  Grade
	Name   string // of the hazard or the accepted cost
	Detail string
}

// Outcome returns the grade, and the name if there is one.
func (v Verdict) Outcome() string { return strings.TrimSpace(v.Grade.String() + " " + v.Name) }

// Judge plays a combination on both stacks. The seed selects the phase of the daemons' round at which the events come.
//
// pve-ha-go gets one run, so a fault with a narrow window fails it. The Perl stack's result varies by up to a round
// for each step that it takes, so it is played at the other phases too before a combination fails.
func (c Combination) Judge(seed uint64) (Verdict, error) {
	native, err := c.measure(scenario.Native, c.phase(seed))
	if err != nil {
		return Verdict{}, err
	}
	if native.TotalDown() <= combinationTolerance && len(native.Resets)+len(native.Calls)+len(native.StillDown)+native.DoubleRuns == 0 {
		return Verdict{}, nil // no result of the Perl stack can change that
	}
	var first Verdict
	for i := range phases {
		perl, err := c.measure(scenario.Perl, (c.phase(seed)+i)%phases)
		if err != nil {
			return Verdict{}, err
		}
		v := judge(native, perl, c.gap, c.findNodeWaits(native))
		if !v.Grade.Fails() {
			return v, nil
		}
		if i == 0 {
			first = v
		}
	}
	return first, nil
}

func (c Combination) phase(seed uint64) int {
	return int((uint64(crc32.ChecksumIEEE([]byte(c.String()))) + seed) % phases)
}

// Played returns the scenario that Judge plays first on a stack.
func (c Combination) Played(stack scenario.Stack, seed uint64) (*scenario.Scenario, error) {
	h, err := c.Scenario(stack)
	return atPhase(h, c.phase(seed)), err
}

func (c Combination) measure(stack scenario.Stack, phase int) (*measure.Measurement, error) {
	h, err := c.Scenario(stack)
	if err != nil {
		return nil, err
	}
	m, err := storm.Measure(atPhase(h, phase))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c, err)
	}
	return m, nil
}

// judge compares one run of each stack. gap is the second of the second event.
func judge(native, perl *measure.Measurement, gap int, nodeWaits []excuse) Verdict {
	if native.DoubleRuns > 0 {
		return Verdict{Grade: DoubleRun, Detail: "a guest runs twice"}
	}
	hit := findOtherState(native, perl, gap)
	excuses := slices.Concat(hit.excuses, findEarlierQuorumLoss(native, perl), findEarlierDisarm(native, perl), findHazards(native, perl))
	excuses = slices.Concat(excuses, findUncleanWaits(native), nodeWaits)
	verdicts := []Verdict{judgeResets(native, perl, hit)}
	for _, sid := range native.StillDown {
		if !slices.Contains(perl.StillDown, sid) {
			verdicts = append(verdicts, judgeStillDown(native, perl, sid, hit))
		}
	}
	// If the Perl stack leaves a guest down, it needs an administrator too, although it calls none.
	if len(perl.StillDown) == 0 {
		for _, call := range native.Calls {
			verdicts = append(verdicts, judgeCall(call, excuses))
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(native.Down)) {
		if !slices.Contains(perl.StillDown, sid) && !slices.Contains(native.StillDown, sid) {
			verdicts = append(verdicts, judgeDowntime(native, perl, sid, excuses))
		}
	}
	return slices.MaxFunc(verdicts, func(a, b Verdict) int { return cmp.Compare(a.Grade, b.Grade) })
}

// judgeResets leaves out the resets of a node whose guests run without a watchdog at that moment with the Perl stack.
func judgeResets(native, perl *measure.Measurement, hit otherState) Verdict {
	var counted, inOtherState int
	for _, reset := range native.Resets {
		withPerl := perl.At(reset.Second).Machine(reset.Node)
		if len(withPerl.Guests) > 0 && !withPerl.Protected {
			continue
		}
		counted++
		if !withPerl.Protected && slices.Contains(hit.armed, reset.Node) || hadLongerOutage(native, perl, reset) {
			inOtherState++
		}
	}
	detail := fmt.Sprintf("%d resets, with Perl %d", counted, len(perl.Resets))
	switch {
	case counted <= len(perl.Resets):
		return Verdict{}
	case counted-min(inOtherState, 1) <= len(perl.Resets):
		return Verdict{Grade: OtherState, Detail: detail}
	}
	return Verdict{Grade: AnotherReset, Detail: detail}
}

// judgeStillDown accepts a guest that was hit on a node from which the Perl stack recovers no guest either, and one
// that the Perl stack keeps running only because it has no watchdog or does not finish a shutdown.
func judgeStillDown(native, perl *measure.Measurement, sid ha.SID, hit otherState) Verdict {
	detail := fmt.Sprintf("%s is down at the end", sid)
	if len(perl.StillDown) > 0 && slices.ContainsFunc(hit.excuses, func(e excuse) bool { return e.guest == sid }) {
		return Verdict{Grade: OtherState, Detail: detail}
	}
	if survivesOnlyWithoutWatchdog(native, perl, sid) {
		return Verdict{Grade: OtherState, Detail: detail}
	}
	if survivesOnlyInEndlessShutdown(native, perl, sid) {
		return Verdict{Grade: AcceptedCost, Name: shutdownEnds, Detail: detail}
	}
	return Verdict{Grade: StaysDown, Detail: detail}
}

const shutdownEnds = "shutdown-ends"

// survivesOnlyInEndlessShutdown reports whether the Perl stack runs a guest on a node that never finishes its shutdown,
// while pve-ha-go has finished it and no node is left that may run the guest.
func survivesOnlyInEndlessShutdown(native, perl *measure.Measurement, sid ha.SID) bool {
	withPerl := perl.At(len(perl.Timeline)).Host(sid)
	last := native.At(len(native.Timeline))
	host := last.Machine(withPerl.Name)
	hasFinished := host.Boot != withPerl.Boot && host.Crashes == withPerl.Crashes
	mayRunGuests := func(n measure.Machine) bool { return n.Member && !n.Maintenance }
	return withPerl.GoingDown && hasFinished && !slices.ContainsFunc(last, mayRunGuests)
}

func judgeCall(call *measure.Call, excuses []excuse) Verdict {
	detail := fmt.Sprintf("a call about %s (%s)", call.Node, call.Cause)
	for _, e := range excuses {
		if e.call == call.Node && e.from <= call.Second && call.Second < e.to {
			return Verdict{Grade: e.reason.grade, Name: e.reason.name, Detail: detail}
		}
	}
	return Verdict{Grade: NeedsAdministrator, Detail: detail}
}

// judgeDowntime applies one excuse after the other, to the seconds in which only the Perl stack runs the guest.
func judgeDowntime(native, perl *measure.Measurement, sid ha.SID, excuses []excuse) Verdict {
	delay := native.Down[sid] - perl.Down[sid]
	if delay <= combinationTolerance {
		return Verdict{}
	}
	v := Verdict{Grade: OtherState, Detail: fmt.Sprintf("%s is down for %.0f s, with Perl %.0f s", sid, native.Down[sid].Seconds(), perl.Down[sid].Seconds())}
	var open []int
	for second, moment := range native.Timeline {
		if moment.Host(sid).Name == "" && perl.At(second).Host(sid).Name != "" {
			open = append(open, second)
		}
	}
	for _, e := range excuses {
		excused := 0
		open = slices.DeleteFunc(open, func(second int) bool {
			applies := e.covers(sid, second) && (e.limit == 0 || excused < e.limit)
			if applies {
				excused++
			}
			return applies
		})
		if excused > 0 && e.reason.grade > v.Grade {
			v.Grade = e.reason.grade
			v.Name = e.reason.name
		}
		if delay -= time.Duration(excused) * time.Second; delay <= combinationTolerance {
			return v
		}
	}
	return Verdict{Grade: Slower, Detail: v.Detail}
}
