package faults

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/testbed/storm/scenario"
)

// await is the event that stops the clock of the scenario until a text is logged. After "at 100 await is locked", an
// event "at 102" happens two seconds after that line.
const await = "await"

// step is an event with its action. That of [await] is nil.
type step struct {
	scenario.Event
	do func()
}

// Schedule arranges for all events of the scenario to happen.
func (in *Injector) Schedule() error {
	in.Timetable = slices.Clone(in.Scenario.Events)
	slices.SortStableFunc(in.Timetable, func(a, b scenario.Event) int { return cmp.Compare(a.At, b.At) })
	var steps []step
	for _, e := range in.Timetable {
		s, err := in.stepOf(e)
		if err != nil {
			return err
		}
		steps = append(steps, s)
	}
	in.schedule(steps)
	return nil
}

func (in *Injector) stepOf(e scenario.Event) (step, error) {
	if e.Verb != await {
		do, err := in.event(e)
		return step{e, do}, err
	}
	if len(e.Args) == 0 {
		return step{}, fmt.Errorf("%s: too few arguments (usage: %s TEXT)", e, await)
	}
	return step{Event: e}, nil
}

// schedule sets the timers of the steps up to the first [await], which takes care of the rest.
func (in *Injector) schedule(steps []step) {
	for i, s := range steps {
		if s.Verb == await {
			in.Loop.At(s.At+in.Delay, func() { in.await(s, steps[i+1:]) })
			return
		}
		in.Loop.At(s.At+in.Delay, func() { in.perform(s) })
	}
}

func (in *Injector) perform(s step) {
	in.Logf("===", "%s", s.Event)
	s.do()
}

// await does not log its text, because that line would satisfy an "expect".
func (in *Injector) await(s step, rest []step) {
	in.Awaited = strings.Join(s.Args, " ")
	in.WhenLogged(in.Awaited, func() {
		in.Awaited = ""
		in.Delay = in.Loop.Now() - s.At
		postponed := in.Timetable[len(in.Timetable)-len(rest):]
		for i, later := range rest {
			postponed[i].At = later.At + in.Delay
		}
		// A timer would fire only after the process that logged the line has continued.
		for len(rest) > 0 && rest[0].At == s.At {
			if rest[0].Verb == await {
				in.await(rest[0], rest[1:])
				return
			}
			in.perform(rest[0])
			rest = rest[1:]
		}
		in.schedule(rest)
	})
}
