package simulator

import (
	"fmt"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// The states of a power board.
const (
	boardWorks = "work"
	boardHangs = "hang" // it never answers, like a BMC without network
	boardLies  = "lie"  // it accepts every command and does nothing
	boardNone  = "none"
)

// board is the fence device of a node.
type board struct {
	state     string
	unplugged bool // the node had no network when the board switched it off
}

// newBoard returns the board of a node. It has one unless a fence.cfg leaves it out.
func newBoard(configured *hacfg.Fence, node string) board {
	if configured != nil && configured.CountDevices(node) == 0 {
		return board{state: boardNone}
	}
	return board{state: boardWorks}
}

func chooseFencing(into *hacfg.FencingMode, value string) error {
	return choose(into, value, hacfg.FencingWatchdog, hacfg.FencingHardware, hacfg.FencingBoth)
}

// boardAgent is the fence agent with which a process reaches the boards.
type boardAgent struct{ by *process }

// Fencing returns the default options, and a device for each node that has a board.
func (b boardAgent) Fencing() (fence.Config, error) {
	config := fence.Config{FenceOptions: hacfg.DefaultFenceOptions(), Mode: b.by.dc.fencing}
	if !config.Mode.UsesDevices() {
		return config, nil
	}
	part := &hacfg.FencePart{Agent: "fence_board", Nodes: map[string][]string{}}
	for name, n := range b.by.hw.nodes {
		if n.board.state != boardNone {
			part.Nodes[name] = nil
		}
	}
	config.Devices = &hacfg.Fence{Devices: map[string]*hacfg.FenceDevice{logBoard: {Parts: map[string]*hacfg.FencePart{"1": part}}}}
	for name := range part.Nodes { // the simulator has no drill
		config.Wiring.Trust(name, config.Levels(name)[0], 0, "")
	}
	return config, nil
}

// StartAgent uses the board of a node. One that answers does so at once.
func (b boardAgent) StartAgent(call fence.Call) fence.AgentRun {
	n := b.by.hw.nodes[call.Node]
	b.by.woken = true // by the answer
	switch {
	case n.board.state == boardHangs, n.board.state == boardNone:
		return hangingAgent{b.by, b.by.now, call.Timeout}
	case n.board.state == boardLies:
	case call.Action == fence.Off && n.power:
		n.board.unplugged = !n.network
		b.by.hw.powerCommand(n, false, logBoard)
	case call.Action == fence.On && !n.power:
		b.by.hw.powerCommand(n, true, logBoard)
		b.by.hw.connect(n, !n.board.unplugged)
		n.board.unplugged = false
	}
	return fence.Answered{Off: !n.power}
}

// hangingAgent is a fence agent that runs into its timeout.
type hangingAgent struct {
	by      *process
	started ha.Epoch
	timeout ha.Seconds
}

func (a hangingAgent) Answer() (fence.Answer, bool) {
	return fence.Answer{Err: fmt.Errorf("no answer within %d s", a.timeout)}, a.by.now.Sub(a.started) >= a.timeout
}

func (hangingAgent) Cancel() {}
