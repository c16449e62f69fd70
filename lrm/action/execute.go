package action

import (
	"errors"
	"fmt"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/inert"
)

// Env is the environment of [Execute].
type Env interface {
	ha.Journal
	NodeName() string
}

// Execute executes a command and waits for it to finish. cfg is the configuration of the service, and is valid only
// if configured is set.
//
// The outcome depends only on the state of the guest before and after the action, see outcomeOf. API errors are
// only logged: a start that was refused because the guest already runs has succeeded.
func Execute(env Env, agent Agent, cmd Command, cfg ha.ServiceConfig, configured bool) Outcome {
	x := execution{env: env, agent: agent, Command: cmd}
	// The LRM issues stops itself when the node goes down. Such a guest must stop even if it was removed from the
	// HA configuration.
	own := cmd.UID == "" && cmd.State == ha.RequestStop
	if code, refused := x.precheck(configured || own); refused {
		return Outcome{Code: code}
	}
	if cmd.DeadLife != "" {
		return x.stopDead()
	}
	if unverified := x.verifyStop(); unverified != nil {
		return *unverified
	}
	before, ended := x.inspectAndRepair()
	if ended != nil {
		return *ended
	}
	if !before.Runs { // it may have ended during the inspection, which waits for other tasks
		if unverified := x.verifyStop(); unverified != nil {
			return *unverified
		}
	}
	out := outcomeOf(cmd, env.NodeName(), cfg.Node, before)
	switch {
	case out.Code != ha.ExitError && out.Lock == "":
		x.logSkipped(out.Code)
		return out
	case awaitsBackup(cmd, before):
		return out // there is nothing to stop
	case out.Lock != "" && out.Lock == cmd.Lock && !cmd.Force:
		return out // the API has already refused it because of this lock
	case cmd.Lost && cmd.State == ha.Started:
		x.log(ha.LevelWarning, "unable to start service %s", cmd.SID)
		return out // the lost worker has tried a start, so the restart policy decides about the next
	}
	switch err := x.checkTarget(); {
	case errors.Is(err, ha.ErrNoResult):
		return Outcome{Code: ha.ExitNotRun, Err: err}
	case err != nil:
		x.log(ha.LevelErr, "service %s not moved - %v", cmd.SID, err)
		return Outcome{Code: ha.ExitError}
	}
	apiErr := x.act(before)
	if apiErr != nil || !cmd.State.Moves() {
		if unverified := x.verifyStop(); unverified != nil {
			return *unverified
		}
	}
	after, err := agent.Look(cmd.SID)
	if err != nil {
		return Outcome{Code: ha.ExitNotRun, Err: err}
	}
	listed := cfg.Node
	if !after.Here {
		listed = cmd.Target // the list of guests may be older than the move
	}
	out = outcomeOf(cmd, env.NodeName(), listed, after)
	startHasFailed := cmd.State == ha.Started && out.Code == ha.ExitError
	if startHasFailed && apiErr != nil && LacksProcesses(apiErr.Error()) {
		x.log(ha.LevelWarning, "%v", apiErr)
		return Hindered(ha.WaitProcesses)
	}
	if errors.Is(apiErr, ha.ErrNoResult) && out.Code == ha.ExitError {
		return Outcome{Code: ha.ExitNotRun, Err: apiErr} // the action may never have begun
	}
	if errors.Is(apiErr, ErrCancelled) && out.Code == ha.ExitError {
		x.log(ha.LevelInfo, "%v", apiErr)
		return Outcome{Code: ha.ExitTryAgain, Acted: true}
	}
	out.TaskError = x.taskError
	if startHasFailed && apiErr != nil && NamesMissingResource(apiErr.Error()) {
		out.TaskError = fmt.Sprintf("%.200s", inert.Line(strings.TrimSpace(apiErr.Error())))
	}
	x.report(apiErr, out)
	out.Acted = true
	return out
}

// execution is a command in progress.
type execution struct {
	env   Env
	agent Agent
	Command
	taskError string // see [Outcome]
}

func (x *execution) log(level ha.Level, format string, args ...any) {
	x.env.Log(ha.Entry{Level: level, SID: x.SID, Text: fmt.Sprintf(format, args...)})
}

// precheck handles the commands that are answered without inspecting the guest. It logs the reason and returns the
// exit code.
func (x *execution) precheck(configured bool) (code ha.ExitCode, refused bool) {
	switch {
	case !x.agent.Handles(x.SID.Type()):
		x.log(ha.LevelErr, "service type '%s' not implemented", x.SID.Type())
		return ha.ExitUnknownServiceType, true
	case !configured:
		x.log(ha.LevelErr, "missing resource configuration for '%s'", x.SID)
		return ha.ExitUnknownService, true
	case x.State == ha.Error:
		x.log(ha.LevelErr, "service %s is in an error state and needs manual intervention."+
			" Look up 'ERROR RECOVERY' in the documentation.", x.SID)
		return ha.ExitSuccess, true
	}
	return 0, false
}

// logSkipped logs why nothing is done, unless the guest is already in the requested state.
func (x *execution) logSkipped(code ha.ExitCode) {
	switch code {
	case ha.ExitWrongNode:
		x.log(ha.LevelErr, "service '%s' not on this node", x.SID)
	case ha.ExitIgnored:
		x.log(ha.LevelInfo, "ignoring rebalance-on-start for service %s - already running", x.SID)
	case ha.ExitUnknownCommand:
		x.log(ha.LevelErr, "implement me (cmd '%s')", x.State)
	case ha.ExitSuccess, ha.ExitError, ha.ExitTryAgain, ha.ExitUnknownServiceType, ha.ExitInvalidParameter,
		ha.ExitUnknownService, ha.ExitNotRun:
	}
}

// checkTarget returns the reason if the command is a move to a node that must not get the guest.
// It comes before the guest is stopped.
func (x *execution) checkTarget() error {
	if !x.State.Moves() || x.Target == "" {
		return nil
	}
	return x.agent.CheckTarget(x.SID, x.Target, x.State == ha.Migrate)
}

// act changes the guest, and returns the error of the API.
func (x *execution) act(g ha.Guest) error {
	switch x.State {
	case ha.Started:
		x.log(ha.LevelInfo, "starting service %s", x.SID)
		return x.Permit.Start(x.agent, x.SID, x.Ended)
	case ha.RequestStop, ha.Stopped:
		x.logStopping()
		if x.Force {
			return x.agent.Halt(x.SID)
		}
		if x.Unforced {
			return x.shutDownCleanly()
		}
		return x.agent.Shutdown(x.SID, x.Timeout)
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		if x.Target == "" {
			return fmt.Errorf("%s '%s' failed - missing target", x.State, x.SID)
		}
		return x.move(g)
	case ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error: // outcomeOf has rejected these
	}
	return nil
}

func (x *execution) logStopping() {
	if x.Timeout != "" {
		x.log(ha.LevelInfo, "stopping service %s (timeout=%s)", x.SID, x.Timeout)
	} else {
		x.log(ha.LevelInfo, "stopping service %s", x.SID)
	}
}

// report logs how an action has ended. An error of the API has a lower level if the action
// has succeeded.
func (x *execution) report(apiErr error, out Outcome) {
	if apiErr != nil {
		level := ha.LevelErr
		if out.Code == ha.ExitSuccess || out.Lock != "" {
			level = ha.LevelInfo
		}
		x.log(level, "%v", apiErr)
	}
	switch {
	case out.Code == ha.ExitSuccess && x.State == ha.Started:
		x.log(ha.LevelInfo, "service status %s started", x.SID)
	case out.Code == ha.ExitSuccess && !x.State.Moves():
		x.log(ha.LevelInfo, "service status %s stopped", x.SID)
	case out.Code == ha.ExitSuccess && out.TaskError != "":
		x.log(ha.LevelWarning, "service %s is on node '%s', but its migration has failed - %s", x.SID, x.Target, out.TaskError)
	case out.Code != ha.ExitError: // moved, or to be tried again
	case x.State.Moves():
		x.log(ha.LevelErr, "service %s not moved (migration error)", x.SID)
	case x.State == ha.Started:
		x.log(ha.LevelWarning, "unable to start service %s", x.SID)
	default:
		x.log(ha.LevelInfo, "unable to stop service %s (still running)", x.SID)
	}
}

// stopDead stops a guest that a health check found dead, unless it has been restarted, moved or locked since. A
// container first gets a clean shutdown, because its kernel still works.
func (x *execution) stopDead() Outcome {
	timeouts := []string{x.Timeout}
	if x.SID.Type() == "ct" {
		timeouts = []string{"", x.Timeout}
	}
	for try := 0; ; try++ {
		if unverified := x.verifyStop(); unverified != nil {
			return *unverified
		}
		g, err := x.agent.Look(x.SID)
		if err != nil {
			return Outcome{Code: ha.ExitNotRun, Err: err}
		}
		life, task, err := x.agent.Life(x.SID)
		if err != nil {
			return Outcome{Code: ha.ExitNotRun, Err: err}
		}
		acted := try > 0
		replaced := acted && life != x.DeadLife
		switch {
		case !g.Runs || replaced:
			return Outcome{Code: ha.ExitSuccess, Acted: acted}
		case try == len(timeouts):
			x.log(ha.LevelErr, "unable to stop service %s (still running)", x.SID)
			return Outcome{Code: ha.ExitError, Acted: true}
		case !g.Here || life != x.DeadLife:
			task = "it was moved or started again"
		case g.Lock != "":
			task = fmt.Sprintf("it is locked (%s)", g.Lock)
		}
		if task != "" {
			x.log(ha.LevelInfo, "health: %s is left alone: %s", x.SID, task)
			return Outcome{Code: ha.ExitIgnored, Acted: acted}
		}
		x.log(ha.LevelInfo, "stopping service %s (dead)", x.SID)
		if err := x.agent.Shutdown(x.SID, timeouts[try]); err != nil {
			x.log(ha.LevelWarning, "%v", err)
		}
	}
}
