package simulator

import (
	"fmt"

	"pveha/internal/ha"
)

const (
	// maxTime is the end of a simulation that would otherwise never end, in seconds.
	maxTime = 10000
	// maxLoopTime is the longest time for a round of all nodes, in seconds, so that no
	// watchdog expires just because there are many nodes.
	maxLoopTime = 60
	// minLoopTime is the shortest time for a round of all nodes, in seconds.
	minLoopTime = 20
	// stepLoops is the number of rounds between two steps of a scenario.
	stepLoops = 5
	// settleTime is how long the simulation continues after the last command, in
	// seconds.
	settleTime = 500
)

// loopTime returns the time for a round of n nodes in seconds: one second for each
// daemon.
func loopTime(n int) ha.Seconds { return max(2*ha.Seconds(n), minLoopTime) }

// Run runs the scenario to its end.
func (c *Cluster) Run() error {
	c.Begin()
	for {
		done, err := c.Loop()
		if err != nil {
			c.logf(ha.LevelErr, logHardware, "exit simulation - %v", err)
			return err
		}
		if done {
			c.End()
			return nil
		}
	}
}

// Begin writes the first line of a log; see End.
func (c *Cluster) Begin() { c.logf(ha.LevelInfo, logHardware, "starting simulation") }

// End writes the last line of a log; see Begin.
func (c *Cluster) End() { c.logf(ha.LevelInfo, logHardware, "exit simulation - done") }

// Loop runs one round of every daemon, and then executes the next step of the scenario
// if it is due. It returns true at the end of the scenario.
func (c *Cluster) Loop() (done bool, err error) {
	if err := c.Round(); err != nil {
		return true, err
	}
	return c.EndRound()
}

// Round begins a round: every daemon runs once, for a second each, unless the scenario has
// [FileDaemons]. It does not wait until the next round is due; see EndRound and CutRound.
func (c *Cluster) Round() error {
	c.roundStart = c.now
	c.daemons.stepMigrations()
	if !c.daemons.asPerl() {
		// Time has jumped since the last round, and no node may outlive its self-fencing timeout.
		c.checkWatchdogs(ha.DefaultTimeouts.SelfFenceTimeout() - ha.DefaultTimeouts.FeedLimit())
	}
	if c.byEvents {
		return c.daemons.eventRound()
	}
	return c.daemons.takeTurns()
}

// RoundEnd returns the end of the current round, unless it is cut short.
func (c *Cluster) RoundEnd() ha.Epoch {
	if c.byEvents {
		return max(c.now, c.daemons.nextEvent)
	}
	return max(c.now, c.roundStart.Add(loopTime(len(c.names))))
}

// CutRound advances the time to t, or to the end of the round if that comes first. It
// does not execute a step of the scenario.
func (c *Cluster) CutRound(t ha.Epoch) {
	c.now = max(c.now, min(t, c.RoundEnd()))
	for _, n := range c.nodes {
		n.lrmEnv.sync()
		n.crmEnv.sync()
	}
}

// EndRound advances the time to the end of the round, and executes the next step of the
// scenario if it is due. A step with its own time ends the round early. It returns true
// at the end of the scenario.
func (c *Cluster) EndRound() (done bool, err error) {
	end := c.RoundEnd()
	at, timed := c.nextTime()
	if timed {
		end = min(end, at)
	}
	end = max(end, c.now)
	if end > c.limit {
		c.now = end
		return true, fmt.Errorf("simulation exceeded maximum time (%d) - force end", c.limit)
	}
	c.CutRound(end)
	switch {
	case timed && c.now < at:
		return false, nil
	case timed:
		return c.nextCommands()
	}
	return c.step()
}

// nextTime returns the time of the next step, if it has one.
func (c *Cluster) nextTime() (ha.Epoch, bool) {
	steps := c.scenario.Steps
	if c.nextStep >= len(steps) || len(steps[c.nextStep]) == 0 || steps[c.nextStep][0].Verb != VerbAt {
		return 0, false
	}
	return ha.Epoch(steps[c.nextStep][0].Number), true
}

// step executes the next step of the scenario. Steps are some rounds apart, and wait
// for a delay.
func (c *Cluster) step() (done bool, err error) {
	if c.now < c.nextStepAt || !c.daemons.full {
		return false, nil
	}
	c.loops++
	if (c.loops-1)%stepLoops != 0 {
		return false, nil
	}
	if c.nextStep >= len(c.scenario.Steps) {
		return c.now.Sub(c.lastCommand) > settleTime, nil
	}
	return c.nextCommands()
}

// nextCommands executes the commands of the next step.
func (c *Cluster) nextCommands() (done bool, err error) {
	c.nextStep++
	for _, cmd := range c.scenario.Steps[c.nextStep-1] {
		c.lastCommand = c.now
		if err := c.Execute(cmd, logCommands); err != nil {
			return true, err
		}
		done = cmd.Verb == VerbEnd
	}
	return done, nil
}

// StepsLeft returns the number of remaining steps of the scenario.
func (c *Cluster) StepsLeft() int { return len(c.scenario.Steps) - c.nextStep }
