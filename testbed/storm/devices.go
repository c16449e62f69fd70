package storm

import (
	"errors"
	"strings"
	"time"

	"pveha/crm/fence"
)

// devices are the fence devices of a node: a BMC, and an outlet for each of its two power
// supplies. The first argument of a device in fence.cfg says which it is: "kind=bmc".
type devices struct {
	n       *node
	faults  map[string]string // by device; none: it works
	cut     [2]bool           // the outlets
	saidOff time.Duration     // when a device last reported "off"
}

const bmc = "bmc"

var outlets = map[string]int{"left": 0, "right": 1}

// The faults of a device. The test clusters show the first three with the real
// fence_ipmilan.
const (
	deviceWorks   = "works"
	deviceFails   = "fails"   // wrong password
	deviceHangs   = "hangs"   // it cannot be reached
	deviceIgnores = "ignores" // it accepts commands and does nothing
	deviceLate    = "late"    // it accepts commands and acts up to lateBy later
	// deviceLies always says "off", like the BMC of another machine. Nothing can detect that,
	// so only "fencing: both" is safe with it.
	deviceLies = "lies"
)

const (
	agentTime = 2 * time.Second // until an agent reaches its device, and as long for the answer
	lateBy    = 90 * time.Second
)

// fenceAgent is a running fence agent.
type fenceAgent struct {
	*process
	answer *fence.Answer
}

// startAgent starts an agent in a process that ends with the daemon.
func (d *daemon) startAgent(call fence.Call) fence.AgentRun {
	d.point()
	a, target := &fenceAgent{}, d.node.c.byName[call.Node]
	if call.Action == fence.Off {
		d.node.c.observer.SwitchesOff(d.node, target)
	}
	a.process = d.node.start("agent", func(p *process) {
		p.Pause(p.upTo(agentTime))
		answer := target.devices.useDevice(p, call)
		if answer.Off {
			target.devices.saidOff = d.node.c.loop.Now()
		}
		p.Pause(p.upTo(agentTime))
		a.answer = &answer
		d.wake()
	})
	d.closers = append(d.closers, a.Cancel)
	return a
}

// Answer implements [fence.AgentRun].
func (a *fenceAgent) Answer() (fence.Answer, bool) {
	if a.answer == nil {
		return fence.Answer{}, false
	}
	return *a.answer, true
}

// Cancel implements [fence.AgentRun].
func (a *fenceAgent) Cancel() { a.kill() }

// useDevice carries out the call of an agent.
func (d *devices) useDevice(agent *process, call fence.Call) fence.Answer {
	kind := strings.TrimPrefix(call.Args[0], "kind=")
	fault, unpowered := d.faults[kind], d.cut == [2]bool{true, true}
	switch {
	case fault == deviceFails:
		return fence.Answer{Err: errors.New("login failed")}
	case fault == deviceHangs, kind == bmc && unpowered:
		agent.Pause(time.Duration(call.Timeout) * time.Second)
		return fence.Answer{Err: errors.New("no answer")}
	case fault == deviceLies:
		return fence.Answer{Off: true}
	case call.Action == fence.Status && kind == bmc:
		return fence.Answer{Off: !d.n.power}
	case call.Action == fence.Status:
		return fence.Answer{Off: d.cut[outlets[kind]]}
	case fault == deviceLate:
		d.n.c.loop.After(agent.upTo(lateBy), func() { d.switchDevice(kind, call.Action) })
	case fault != deviceIgnores:
		d.switchDevice(kind, call.Action)
	}
	return fence.Answer{}
}

func (d *devices) switchDevice(kind string, action fence.AgentAction) {
	d.n.note(kind, "switches %s", action)
	if kind != bmc {
		d.cut[outlets[kind]] = action == fence.Off
	}
	switch {
	case action == fence.On:
		d.n.switchOn()
	case kind == bmc || d.cut == [2]bool{true, true}:
		if d.n.power {
			d.n.c.observer.Resets(d.n, "switched off by a device")
		}
		d.n.switchOff("fenced")
	}
}
