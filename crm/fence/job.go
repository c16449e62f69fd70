package fence

import (
	"errors"
	"fmt"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// retryPause is the time before devices that have failed are tried again, in seconds.
const retryPause = 2

// job is the fencing of one node. Each device goes through three steps: ask for the power
// state, switch off, ask again. All its parts take a step at the same time, and the next
// step waits for all of them. So two power supplies are confirmed off together.
type job struct {
	*Controller
	node    string
	options hacfg.FenceOptions
	levels  []hacfg.FenceLevel
	planned bool // see Controller.Begin
	wanted  bool // the node is still to be switched off
	ordered bool // see Controller.WasOrderedOff

	onlyQuery  bool // see Controller.ForbidSwitching
	lastResort bool // see Config.AsLastResort

	device hacfg.FenceLevel // in use
	step   ha.FenceStep     // "" before the first
	runs   []AgentRun       // of this step, by part; nil: none runs

	foundOn     bool // every part of the device in use said "on" when it was asked first
	offFailures int  // of any device; the remainder by the number of levels is the next to try
	onFailures  int
	notBefore   ha.Instant // end of the pause before a retry
	lastError   string
	switched    []hacfg.FenceLevel // to switch on in the end
}

var (
	errIsOn    = errors.New("the node is on, and is not switched off because HA may have been disarmed there")
	errStillOn = errors.New("it has accepted 'off', but the node is still on")
	// A poison pill reads as "off" before the node has had the time to take it. A SCSI key
	// reads as "off" if it was never registered.
	errFabricWasOff = errors.New("it said 'off' before it was used, which proves nothing for a device that does not switch power")
	errSeemedOff    = errors.New("it said 'off' before it was used, which this agent also says for other states")
)

func (j *job) switchOff() Outcome {
	if j.step == ha.FenceOff && j.guard.forbids(j.device.Device, j.node) {
		j.failOff(errSuspended)
	}
	for j.step != ha.FenceOff && j.nextOffStep() {
	}
	switch {
	case j.step == ha.FenceOff:
		return Confirmed
	case j.offFailures >= len(j.levels):
		return Failed
	}
	return Pending
}

func (j *job) exhausted() bool { return j.offFailures/len(j.levels) > j.options.Retries }

// nextOffStep takes one step, and returns false if none is possible now.
func (j *job) nextOffStep() bool {
	if j.runs == nil {
		if j.exhausted() || j.env.Monotonic() < j.notBefore {
			return false
		}
		j.device = j.levels[j.offFailures%len(j.levels)]
		if j.onlyQuery {
			j.log(ha.LevelNotice, "fencing: asking device '%s' whether node '%s' is off", j.device.Device, j.node)
		} else {
			j.log(ha.LevelNotice, "fencing: switching off node '%s' with device '%s'", j.node, j.device.Device)
		}
		j.start(ha.FenceAsking, Status)
	}
	runs := j.runs
	answers, ended := j.collect()
	if !ended {
		return false
	}
	switch err := j.proceed(answers); {
	case errors.Is(err, errNotYet):
		j.runs = runs
		return false
	case err != nil:
		j.failOff(err)
	}
	return true
}

// failOff gives up the device in use, so that the next one is tried.
func (j *job) failOff(err error) {
	j.guard.endPowerOff(j.node)
	j.fail(err)
	j.offFailures++
	if j.offFailures%len(j.levels) == 0 {
		j.notBefore = j.env.Monotonic() + retryPause
	}
}

// proceed continues after the answers to a step. Any error but errNotYet means that this device has failed.
func (j *job) proceed(answers []Answer) error {
	if err := j.firstError(answers); err != nil {
		return err
	}
	if j.step == ha.FenceAsking {
		if slices.ContainsFunc(answers, func(a Answer) bool { return a.Fabric && a.Off }) {
			return errFabricWasOff
		}
		if slices.ContainsFunc(answers, func(a Answer) bool { return a.SeemsOff }) {
			return errSeemedOff
		}
		if j.onlyQuery && slices.ContainsFunc(answers, func(a Answer) bool { return !a.Off }) {
			return errIsOn
		}
		j.foundOn = !slices.ContainsFunc(answers, func(a Answer) bool { return a.Off })
	}
	switch {
	case j.step == ha.FenceSwitchingOff:
		j.start(ha.FenceConfirming, Status)
	case !slices.ContainsFunc(answers, func(a Answer) bool { return !a.Off && !a.SeemsOff }):
		j.guard.endPowerOff(j.node)
		cutsPower := !slices.ContainsFunc(answers, func(a Answer) bool { return a.Fabric })
		if err := j.guard.verifyOff(j.device, j.node, cutsPower); err != nil {
			return err
		}
		if j.step == ha.FenceAsking {
			j.noteSwitched(answers)
		}
		j.log(ha.LevelInfo, "fencing: device '%s' confirms that node '%s' is off", j.device.Device, j.node)
		j.enter(ha.FenceOff)
	case j.step == ha.FenceAsking:
		if err := j.guard.beginPowerOff(j.device, j.node); err != nil {
			return err
		}
		j.noteSwitched(answers)
		j.ordered = true
		j.start(ha.FenceSwitchingOff, Off)
	default:
		return errStillOn
	}
	return nil
}

// noteSwitched notes which parts of the device to switch on in the end, even if it fails
// halfway. A fabric device is never among them: the node may still run its guests, and
// would get their disks back.
func (j *job) noteSwitched(states []Answer) {
	if !j.options.PowerOn || slices.ContainsFunc(j.switched, func(l hacfg.FenceLevel) bool { return l.Device == j.device.Device }) {
		return
	}
	level := hacfg.FenceLevel{Device: j.device.Device}
	for i, state := range states {
		shutDownOnPurpose := state.Off && j.planned
		if !state.Fabric && !shutDownOnPurpose {
			level.Commands = append(level.Commands, j.device.Commands[i])
		}
	}
	if len(level.Commands) > 0 {
		j.switched = append(j.switched, level)
	}
}

// switchOn takes the next steps to switch the node on, and reports whether all are done. It
// begins with the last device: a BMC needs the power that an outlet has cut.
func (j *job) switchOn() (done bool) {
	for len(j.switched) > 0 {
		last := len(j.switched) - 1
		if j.runs == nil {
			if j.env.Monotonic() < j.notBefore {
				return false
			}
			j.device = j.switched[last]
			j.start(ha.FenceSwitchingOn, On)
		}
		answers, ended := j.collect()
		if !ended {
			return false
		}
		if err := j.firstError(answers); err == nil {
			j.log(ha.LevelInfo, "fencing: device '%s' has switched node '%s' on again", j.device.Device, j.node)
			j.enter(ha.FenceOnAgain)
		} else {
			j.fail(err)
			if j.onFailures < j.options.Retries {
				j.onFailures, j.notBefore = j.onFailures+1, j.env.Monotonic()+retryPause
				return false
			}
		}
		j.switched, j.onFailures = j.switched[:last], 0
	}
	return true
}

// start starts the agents of all parts of the device.
func (j *job) start(step ha.FenceStep, action AgentAction) {
	j.enter(step)
	j.runs = j.startAgents(j.node, j.device, action, j.options.Timeout)
}

func (s *Controller) startAgents(node string, device hacfg.FenceLevel, action AgentAction, timeout ha.Seconds) (runs []AgentRun) {
	for _, command := range device.Commands {
		runs = append(runs, s.env.StartAgent(Call{FenceCommand: command, Node: node, Action: action, Timeout: timeout}))
	}
	return runs
}

// collect ends a step once its last agent has ended, and returns the answers of all parts.
func (j *job) collect() (answers []Answer, ended bool) {
	answers, ended = collect(j.runs)
	if ended {
		j.runs = nil
	}
	return answers, ended
}

func collect(runs []AgentRun) (answers []Answer, ended bool) {
	for _, run := range runs {
		answer, ended := run.Answer()
		if !ended {
			return nil, false
		}
		answers = append(answers, answer)
	}
	return answers, true
}

func (j *job) cancel() {
	j.guard.endPowerOff(j.node)
	for _, run := range j.runs {
		run.Cancel()
	}
	j.runs = nil
}

func (j *job) firstError(answers []Answer) error {
	for i, a := range answers {
		switch {
		case a.Err == nil:
		case len(answers) > 1:
			return fmt.Errorf("part %s: %w", j.device.Commands[i].Part, a.Err)
		default:
			return a.Err
		}
	}
	return nil
}

func (j *job) fail(err error) {
	j.log(ha.LevelErr, "fencing: device '%s' of node '%s' failed while %s - %v", j.device.Device, j.node, j.step, err)
	j.lastError = fmt.Sprintf("'%s' while %s: %v", j.device.Device, j.step, err)
	j.enter(ha.FenceFailed)
}

func (j *job) enter(step ha.FenceStep) {
	j.step = step
	j.records[j.node] = ha.FenceRecord{By: j.env.NodeName(), Device: j.device.Device, Step: step, Time: j.env.Now(), Error: j.lastError}
}

func (j *job) log(level ha.Level, format string, args ...any) {
	j.env.Log(ha.Entry{Level: level, Node: j.node, Text: fmt.Sprintf(format, args...)})
}
