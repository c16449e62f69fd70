// Package fencedrill proves that the fence devices of a node are wired to that node.
//
// A BMC is proven without any order to switch off, so a wrong address cannot harm another node: the node shuts itself
// down, its BMC must then report "off" and all others "on", and its BMC must bring it back. An outlet or sbd does not
// notice a shutdown, and can only be proven by using it.
package fencedrill

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
)

// Method is how a device is proven. The values appear in JSON output.
type Method string

// The methods.
const (
	Shutdown  Method = "shutdown"   // the node powers itself off
	SwitchOff Method = "switch-off" // the device is used
	// Impossible is for a device that leaves the node running, such as fence_scsi, or whose agent is not known.
	Impossible Method = ""
)

// MethodFor returns the least risky way to prove a device.
func MethodFor(level hacfg.FenceLevel, describe fenceagent.Describer) Method {
	method := Shutdown
	for _, command := range level.Commands {
		meta, _ := describe(command.Agent) // the review of the device reports the error
		switch {
		case meta == nil, meta.LeavesRunning():
			return Impossible
		case !meta.SeesShutdown():
			method = SwitchOff
		}
	}
	return method
}

// Request is what the administrator has asked for.
type Request struct {
	Node   string
	Device string // "" for all that the method can prove
	Method Method
}

// Plan is what a drill would do. Scripts read its JSON form.
type Plan struct {
	Node     string   `json:"node"`
	Devices  []string `json:"devices"`
	Steps    []string `json:"steps"`
	Warnings []string `json:"warnings"`
	Blockers []string `json:"blockers"`

	method Method
	levels []hacfg.FenceLevel
	// resumes means that an interrupted drill has left the node off.
	resumes bool
}

func (p *Plan) block(format string, args ...any) {
	p.Blockers = append(p.Blockers, fmt.Sprintf(format, args...))
}

// Plan checks whether a drill can run now. It changes nothing, and asks no device.
func (e *Env) Plan(ctx context.Context, r Request) (*Plan, error) {
	state, err := fencecheck.ReadState(ctx, e.Files)
	if err != nil {
		return nil, err
	}
	online, err := e.Members(ctx)
	if err != nil {
		return nil, err
	}
	p := &Plan{Node: r.Node, method: r.Method, resumes: !online[r.Node] && state.Drill.Node == r.Node}
	e.chooseDevices(ctx, p, r)
	p.describe()
	switch {
	case state.Damage != nil:
		p.block("%v", state.Damage)
	case r.Node == e.Local:
		p.block("%s is off during its drill, so the drill must run on another node", r.Node)
	case !online[r.Node] && !p.resumes:
		p.block("%s is offline", r.Node)
	default:
		e.refuseSuspended(p, state.Standing(func(node string) bool { return online[node] }))
		objections, err := e.Objections(ctx, r.Node)
		if err != nil {
			return nil, err
		}
		p.Blockers = append(p.Blockers, objections...)
	}
	return p, nil
}

func (e *Env) methodFor(ctx context.Context, level hacfg.FenceLevel) Method {
	return MethodFor(level, func(agent string) (*fenceagent.Metadata, error) { return e.Agents.Describe(ctx, agent) })
}

func (e *Env) chooseDevices(ctx context.Context, p *Plan, r Request) {
	var leftOut []string
	for _, level := range e.Config.Levels(r.Node) {
		method := e.methodFor(ctx, level)
		switch {
		case r.Device != "" && r.Device != level.Device:
		case method == Impossible:
			leftOut = append(leftOut, fmt.Sprintf("device '%s' leaves the node running, so no drill can prove it", level.Device))
		case method == SwitchOff && r.Method == Shutdown:
			leftOut = append(leftOut, fmt.Sprintf("device '%s' does not notice a shutdown, and can only be proven with --switch-off", level.Device))
		case method == Shutdown && r.Method == SwitchOff && r.Device == "":
			leftOut = append(leftOut, fmt.Sprintf("device '%s' can be proven without --switch-off, at no risk to other nodes", level.Device))
		default:
			p.levels = append(p.levels, level)
			p.Devices = append(p.Devices, level.Device)
		}
	}
	switch {
	case len(p.levels) > 1 && r.Method == SwitchOff:
		p.block("only one device can be used at a time: choose %s with --device", strings.Join(p.Devices, " or "))
	case len(p.levels) > 0:
		p.Warnings = leftOut
	case len(leftOut) > 0:
		p.Blockers = leftOut
	case r.Device != "":
		p.block("%s has no usable fence device '%s'", r.Node, r.Device)
	default:
		p.block("%s has no usable fence device", r.Node)
	}
}

// refuseSuspended keeps a drill from using a device that may already have hit the wrong node.
func (e *Env) refuseSuspended(p *Plan, suspensions []fencestate.Suspension) {
	for _, device := range p.Devices {
		i := slices.IndexFunc(suspensions, func(s fencestate.Suspension) bool { return s.Covers(e.Config.Devices, device, p.Node) })
		switch {
		case i < 0, p.resumes:
		case p.method == SwitchOff:
			p.block("device '%s' is suspended: %s", device, suspensions[i].Reason)
		default:
			p.Warnings = append(p.Warnings, fmt.Sprintf("device '%s' stays suspended until you clear it", suspensions[i].Device))
		}
	}
}

func (p *Plan) describe() {
	if len(p.Devices) == 0 {
		return
	}
	devices := "device '" + strings.Join(p.Devices, "' and '") + "'"
	switch {
	case p.resumes:
		p.Steps = []string{fmt.Sprintf("an interrupted drill has left %s off, which %s must report", p.Node, devices)}
	case p.method == Shutdown:
		p.Steps = []string{
			p.Node + " shuts down and powers itself off",
			fmt.Sprintf("%s must report %s as off, and all other nodes as on", devices, p.Node),
		}
		p.Warnings = append(p.Warnings, fmt.Sprintf("if no configured address leads to %s, you have to power it on yourself", p.Node))
	default:
		p.Steps = []string{
			fmt.Sprintf("%s switches %s off, without a shutdown", devices, p.Node),
			p.Node + " must leave the cluster, and all other nodes must stay",
		}
		p.Warnings = append(p.Warnings,
			"if the device is wired to another machine, THAT MACHINE IS SWITCHED OFF, with all that runs on it",
			fmt.Sprintf("data that %s has not written to its disks is lost", p.Node))
	}
	p.Steps = append(p.Steps, fmt.Sprintf("the device powers %s on, and the node must rejoin the cluster", p.Node))
}
