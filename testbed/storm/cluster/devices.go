package cluster

import (
	"errors"
	"strings"
	"time"

	"pveha/crm/fence"
)

// devices are the fence devices of a node: a BMC, and an outlet for each of its two power
// supplies. The first argument of a device in fence.cfg says which it is: "kind=bmc".
type devices struct {
	n           *Node
	Faults      map[string]string // by device; none: it works
	cut         [2]bool           // the outlets
	ReportedOff time.Duration     // when a device last reported "off"
	// WrongBMC is the node whose BMC answers at the address of this node's, or nil. TestRealSwappedBMCs has the same
	// with ipmi_sim.
	WrongBMC *Node
	outsider *outsider // answers at that address instead, or nil
}

// BMC is the name of the device that is no outlet.
const BMC = "bmc"

var outlets = map[string]int{"left": 0, "right": 1}

// The faults of a device. The test clusters show the first three with the real
// fence_ipmilan.
const (
	DeviceWorks   = "works"
	DeviceFails   = "fails"   // wrong password
	DeviceHangs   = "hangs"   // it cannot be reached
	DeviceIgnores = "ignores" // it accepts commands and does nothing
	DeviceLate    = "late"    // it accepts commands and acts up to lateBy later
	// DeviceLies always says "off", like the BMC of another machine. Nothing can detect that,
	// so only "fencing: both" is safe with it.
	DeviceLies = "lies"
)

// The delays of a device.
const (
	AgentTime = 2 * time.Second // until an agent reaches its device, and as long for the answer
	lateBy    = 90 * time.Second
)

// fenceAgent is a running fence agent.
type fenceAgent struct {
	*Process
	answer *fence.Answer
}

// startAgent starts an agent in a process that ends with the daemon.
func (d *Daemon) startAgent(call fence.Call) fence.AgentRun {
	d.point()
	a, target := &fenceAgent{}, d.Host.Cluster.ByName[call.Node]
	if call.Action == fence.Off {
		d.Host.Cluster.Observer.SwitchesOff(d.Host, target)
	}
	a.Process = d.Host.Start("agent", func(p *Process) {
		p.Pause(p.upTo(AgentTime))
		answer := target.Devices.useDevice(p, call)
		if answer.Off {
			target.Devices.ReportedOff = d.Host.Cluster.Loop.Now()
		}
		p.Pause(p.upTo(AgentTime))
		a.answer = &answer
		d.wake()
	})
	d.Closers = append(d.Closers, a.Cancel)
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
func (d *devices) useDevice(agent *Process, call fence.Call) fence.Answer {
	kind := strings.TrimPrefix(call.Args[0], "kind=")
	fault, unpowered := d.Faults[kind], d.cut == [2]bool{true, true}
	switch {
	case kind == BMC && d.WrongBMC != nil:
		return d.WrongBMC.Devices.useByMistake(agent.Host, call.Action)
	case kind == BMC && d.outsider != nil:
		return d.useOutsider(call.Action)
	case fault == DeviceFails:
		return fence.Answer{Err: errors.New("login failed")}
	case fault == DeviceHangs, kind == BMC && unpowered:
		agent.Pause(time.Duration(call.Timeout) * time.Second)
		return fence.Answer{Err: errors.New("no answer")}
	case fault == DeviceLies:
		return fence.Answer{Off: true}
	case call.Action == fence.Status && kind == BMC:
		return fence.Answer{Off: !d.n.Power}
	case call.Action == fence.Status:
		return fence.Answer{Off: d.cut[outlets[kind]]}
	case fault == DeviceLate:
		d.n.Cluster.Loop.After(agent.upTo(lateBy), func() { d.switchDevice(kind, call.Action) })
	case fault != DeviceIgnores:
		d.switchDevice(kind, call.Action)
	}
	return fence.Answer{}
}

// useByMistake carries out a call that was meant for the BMC of another node.
func (d *devices) useByMistake(by *Node, action fence.AgentAction) fence.Answer {
	switch {
	case action == fence.Status:
		return fence.Answer{Off: !d.n.Power}
	case action == fence.On:
		d.switchDevice(BMC, action)
	case d.n.Power:
		d.n.Cluster.Observer.HitsWrongNode(by, d.n)
		d.n.Cluster.Loop.After(0, func() { d.n.SwitchOff("fenced in place of another node") }) // the agent may run there
	}
	return fence.Answer{}
}

func (d *devices) switchDevice(kind string, action fence.AgentAction) {
	d.n.logf(kind, "switches %s", action)
	if kind != BMC {
		d.cut[outlets[kind]] = action == fence.Off
	}
	switch {
	case action == fence.On:
		d.n.SwitchOn()
	case kind == BMC || d.cut == [2]bool{true, true}:
		if d.n.Power {
			d.n.Cluster.Observer.Resets(d.n, "switched off by a device")
		}
		d.n.SwitchOff("fenced")
	}
}
