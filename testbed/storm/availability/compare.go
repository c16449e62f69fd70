package availability

import (
	"fmt"
	"time"

	"pveha/testbed/storm/scenario"
)

// tolerance is how much slower pve-ha-go may be on average.
const tolerance = 10 * time.Second

// outcome is how both stacks have done in a scenario.
type outcome struct {
	scenario     *scenario.Scenario
	perl, native runs
}

// playBoth plays a scenario all-Perl, and with the stacks that it names.
func playBoth(name string) (outcome, error) {
	h, err := load(name)
	if err != nil {
		return outcome{}, err
	}
	perl, err := playPhases(h.OnStack(scenario.Perl))
	if err != nil {
		return outcome{}, fmt.Errorf("%s, all-Perl: %w", name, err)
	}
	native, err := playPhases(*h)
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w", name, err)
	}
	return outcome{scenario: h, perl: perl, native: native}, nil
}

// Comparison is how both stacks have done in an event.
type Comparison struct {
	Event
	outcome
	hazard         outcome // if the event has an exception
	hasUncleanWait bool    // if it is marked as unclean
}

// Compare plays an event, and the hazard that it names, on both stacks.
func Compare(e Event) (*Comparison, error) {
	played, err := playBoth("events/" + e.Name)
	if err != nil {
		return nil, err
	}
	c := &Comparison{Event: e, outcome: played}
	if e.Unclean {
		whole, err := measureWithSetup(*played.scenario)
		if err != nil {
			return nil, err
		}
		c.hasUncleanWait = hasUncleanWait(whole)
	}
	if e.Exception != nil {
		c.hazard, err = playBoth("hazards/" + e.Exception.Hazard)
	}
	return c, err
}

// Failures lists the ways in which pve-ha-go does worse than the comparison allows.
func (c *Comparison) Failures() []string {
	var failures []string
	if c.native.doubleRuns() > 0 {
		failures = append(failures, "a guest runs twice")
	}
	if c.native.stillDown() > 0 {
		failures = append(failures, "a guest is still down at the end")
	}
	if c.native.resets() > c.perl.resets() {
		failures = append(failures, fmt.Sprintf("%d resets in %d runs, with Perl %d", c.native.resets(), len(c.native), c.perl.resets()))
	}
	if c.Exception != nil {
		return append(failures, c.exceptionFailures()...)
	}
	if c.native.calls() > 0 {
		failures = append(failures, "the administrator is called")
	}
	if c.Unclean {
		return append(failures, c.uncleanFailures()...)
	}
	return append(failures, c.delays(tolerance)...)
}

// uncleanFailures checks that the wait after an unclean event is needed, applies and is not exceeded.
func (c *Comparison) uncleanFailures() []string {
	failures := c.delays(tolerance + selfFencing)
	if len(c.delays(tolerance)) == 0 {
		failures = append(failures, "the wait after an unclean event is not needed")
	}
	if !c.hasUncleanWait {
		failures = append(failures, "no join follows an unclean event")
	}
	return failures
}

// delays returns what takes longer than with Perl. Each guest counts by itself, so that the quick recovery of
// one does not hide the wait of another.
func (o outcome) delays(allowed time.Duration) []string {
	var delays []string
	check := func(what string, native, perl time.Duration) {
		if native > perl+allowed {
			delays = append(delays, fmt.Sprintf("%s %.0f s, with Perl %.0f s", what, native.Seconds(), perl.Seconds()))
		}
	}
	for _, g := range o.scenario.Guests {
		check(string(g.SID)+" is down for", o.native.down(g.SID), o.perl.down(g.SID))
		// A guest on a node that is cut off runs until the reset, but may be of no use. So a later reset
		// does not make up for a later recovery.
		if o.perl.down(g.SID) > 0 {
			check(string(g.SID)+" runs again after", o.native.recovered(g.SID), o.perl.recovered(g.SID))
		}
	}
	for _, node := range o.scenario.NodeNames() {
		check("the daemons of "+node+" stop in", o.native.stopping(node), o.perl.stopping(node))
	}
	return delays
}

// exceptionFailures checks that the exception is needed, justified and not exceeded.
func (c *Comparison) exceptionFailures() []string {
	failures := c.delays(tolerance + c.Exception.Delay)
	if c.native.calls() == 0 && len(c.delays(tolerance)) == 0 {
		failures = append(failures, "the exception is not needed")
	}
	if c.native.calls() > c.Exception.Calls {
		failures = append(failures, fmt.Sprintf("%d calls for an administrator, and the exception allows %d", c.native.calls(), c.Exception.Calls))
	}
	if c.hazard.perl.doubleRuns() == 0 {
		failures = append(failures, "the Perl stack runs no guest twice in "+c.Exception.Hazard)
	}
	if c.hazard.native.doubleRuns() > 0 {
		failures = append(failures, "the wait does not prevent the double run in "+c.Exception.Hazard)
	}
	return failures
}
