package fence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// fencingCase is an attempt on node b, which left at the time 1000, and the results that its actions get.
type fencingCase struct {
	goal    Goal
	away    ha.Instant
	suspect Suspect
	devices DeviceProgress // after a power-off
	fails   ActionKind     // for ReadMembership: the membership has changed

	actions []ActionKind
	verdict Verdict
}

func (c fencingCase) check(t *testing.T) {
	const left = 1000
	now := left + c.away
	version := func(at ha.Instant) VersionSample { return VersionSample{Known: true, Began: at, Ended: at} }
	detector := NewDetector("a", 0, nil)
	detector.Observe(Sample{Members: members(), At: left})
	for _, at := range []ha.Instant{left, now} {
		detector.Observe(Sample{Members: members("b"), At: at, Version: version(at)})
	}
	c.suspect.Node = "b"
	term := NewTerm(detector, &ha.ManagerStatus{}, nodestate.LastSeen{"b": left}, left)
	attempt := &Attempt{detector: detector, term: term, goal: c.goal, suspect: c.suspect}
	if c.goal == goalManagerLock {
		attempt = detector.ReplaceMaster(c.suspect, BySelfFencing)
	}

	var actions []ActionKind
	verdict := attempt.Run(func(action Action) Observation {
		if action.Kind != Observe {
			actions = append(actions, action.Kind)
		}
		o := Observation{At: now, OK: action.Kind != c.fails, Version: version(now)}
		if !o.OK {
			o.Version.Changes++
		}
		if action.Kind == PowerOff {
			o.Devices = c.devices
		}
		return o
	})
	require.Equal(t, c.actions, actions)
	require.Equal(t, c.verdict, verdict)
}

var (
	withWatchdog = Suspect{lostWithLock: true, Plan: Plan{SelfFenceTime: 40}}
	withDevice   = Suspect{lostWithLock: true, Active: true, Plan: Plan{Levels: []hacfg.FenceLevel{{}}, OffSuffices: true}}
	withBoth     = Suspect{Plan: Plan{Levels: []hacfg.FenceLevel{{}}}}

	switchedOff = DeviceProgress{Running: true, Outcome: Confirmed, FoundOn: true}
	alreadyOff  = DeviceProgress{Running: true, Outcome: Confirmed}
)

func TestTakingTheAgentLock(t *testing.T) {
	rejoined := Suspect{online: true, ack: ha.FenceAck{Command: "uid"}}
	for name, c := range map[string]fencingCase{
		"a free lock does not count before the reset": {
			away:    MinAbsence - 1,
			actions: []ActionKind{StopDevices},
		},
		"a free lock counts after the reset": {
			away:    MinAbsence,
			actions: []ActionKind{StopDevices, PublishOffline, TakeAgentLock, StopDevices},
			verdict: Verdict{Confirmed, ByLock},
		},
		"no lock is taken while the node is published as online": {
			away: MinAbsence, fails: PublishOffline,
			actions: []ActionKind{StopDevices, PublishOffline},
		},
		"before the self-fencing timeout": {
			away: 39, suspect: withWatchdog,
			actions: []ActionKind{StopDevices},
		},
		"after the self-fencing timeout": {
			away: 40, suspect: withWatchdog,
			actions: []ActionKind{StopDevices, Announce, ReadMembership, BreakAgentLock, StopDevices},
			verdict: Verdict{Confirmed, BySelfFencing},
		},
		"no lock is broken without an announcement": {
			away: 40, suspect: withWatchdog, fails: Announce,
			actions: []ActionKind{StopDevices, Announce},
		},
		"no lock is broken after a change of the membership": {
			away: 40, suspect: withWatchdog, fails: ReadMembership,
			actions: []ActionKind{StopDevices, Announce, ReadMembership},
		},
		"a device": {
			away: 60, suspect: withDevice, devices: switchedOff,
			actions: []ActionKind{Announce, PowerOff, Announce, ReadMembership, BreakAgentLock, VoidReport, StopDevices},
			verdict: Verdict{Confirmed, ByDevice},
		},
		"no power-off without an announcement": {
			away: 60, suspect: withDevice, fails: Announce,
			actions: []ActionKind{Announce},
		},
		"both: the lock waits for the device": {
			away: 120, suspect: withBoth,
			actions: []ActionKind{Announce, PowerOff},
		},
		"both: the device waits for the lock": {
			away: 120, suspect: withBoth, devices: switchedOff, fails: TakeAgentLock,
			actions: []ActionKind{Announce, PowerOff, PublishOffline, TakeAgentLock},
		},
		"the administrator": {
			suspect: Suspect{Confirmed: true},
			actions: []ActionKind{Announce, ReadMembership, BreakAgentLock, VoidReport, StopDevices},
			verdict: Verdict{Confirmed, ByAdministrator},
		},
		"the node has rejoined without its guests": {
			suspect: rejoined,
			actions: []ActionKind{StopDevices, CheckFresh, ReadAgentLock, Announce, BreakAgentLock, StopDevices},
			verdict: Verdict{Confirmed, ByReturn},
		},
		"a stale acknowledgement does not count": {
			suspect: rejoined, fails: CheckFresh,
			actions: []ActionKind{StopDevices, CheckFresh},
		},
		"an announced reset breaks no lock": {
			suspect: Suspect{online: true, ack: ha.FenceAck{Command: "uid", ResetIn: 5}},
			actions: []ActionKind{StopDevices, CheckFresh},
		},
	} {
		c.goal = GoalAgentLock
		t.Run(name, c.check)
	}
}

func TestPoweringOff(t *testing.T) {
	for name, c := range map[string]fencingCase{
		"a node that is found off is lost at once": {
			goal: GoalLost, suspect: withDevice,
			actions: []ActionKind{QueryPower, CheckOffline},
			verdict: Verdict{Outcome: Confirmed},
		},
		"a node that is on gets its delay": {
			goal: GoalPowerOff, suspect: withDevice, fails: QueryPower,
			actions: []ActionKind{QueryPower},
		},
		"self-fencing does not replace a device": {
			goal: GoalPowerOff, away: 1000, suspect: withWatchdog,
			actions: []ActionKind{StopDevices},
			verdict: Verdict{Outcome: Failed},
		},
		"both: a device that has switched": {
			goal: GoalPowerOff, away: 60, suspect: withBoth, devices: switchedOff,
			actions: []ActionKind{Announce, PowerOff, VoidReport},
			verdict: Verdict{Confirmed, ByDevice},
		},
		"both: a device that only reports off": {
			goal: GoalPowerOff, away: 60, suspect: withBoth, devices: alreadyOff,
			actions: []ActionKind{Announce, PowerOff},
			verdict: Verdict{Outcome: Failed},
		},
		"an absent node": {
			goal: goalAbsentOff, away: 60, suspect: withDevice, devices: alreadyOff,
			actions: []ActionKind{TakeTakeoverLock, PowerOff, PublishOff},
			verdict: Verdict{Confirmed, ByDevice},
		},
		"an absent node is left to the holder of the takeover lock": {
			goal: goalAbsentOff, away: 60, suspect: withDevice, fails: TakeTakeoverLock,
			actions: []ActionKind{TakeTakeoverLock},
		},
	} {
		t.Run(name, c.check)
	}
}

func TestBreakingTheManagerLock(t *testing.T) {
	master := Suspect{Lock: LockHistory{Expires: 1120}}
	for name, c := range map[string]fencingCase{
		"long before it expires": {
			away:    110,
			actions: []ActionKind{TakeTakeoverLock, ReadMembership, BreakManagerLock},
			verdict: Verdict{Confirmed, BySelfFencing},
		},
		"not when another CRM may take it":     {away: 111, actions: []ActionKind{TakeTakeoverLock}},
		"not without the takeover lock":        {fails: TakeTakeoverLock, actions: []ActionKind{TakeTakeoverLock}},
		"not after a change of the membership": {fails: ReadMembership, actions: []ActionKind{TakeTakeoverLock, ReadMembership}},
	} {
		c.goal = goalManagerLock
		c.suspect = master
		t.Run(name, c.check)
	}
}

func TestAbsentNodeIsSwitchedOffOnlyByTheLastSurvivor(t *testing.T) {
	for _, survivor := range []bool{false, true} {
		attempt := NewDetector("a", 0, nil).PowerOffAbsent("b", survivor)
		attempt.state = lockingForPowerOff
		action := attempt.Step(Observation{OK: true})
		require.Equal(t, PowerOff, action.Kind)
		require.Equal(t, !survivor, action.OnlyQuery)
	}
}
