package fencedrill

import (
	"context"

	"pveha/crm/fence"
	"pveha/crm/fencecheck"
	"pveha/hactl/drain"
	"pveha/internal/ha"
)

// Env is the cluster as a drill sees it.
type Env struct {
	Machine

	Local  string // the node on which the drill runs
	Clock  drain.Clock
	Config fence.Config // without the unusable devices
	// Members reports for each node of the cluster whether it is online.
	Members func(ctx context.Context) (map[string]bool, error)
	// Objections returns why a node must not be powered off now.
	Objections func(ctx context.Context, node string) ([]string, error)
	// Say prints a step.
	Say func(text string)
	// Record adds the use of a device to the history, which then explains the boot of the node.
	Record func(node string, step ha.FenceRecord)
}

// Machine is the part of [Env] that the other commands of ha-manager do not need.
type Machine struct {
	Files  fencecheck.Files
	Agents Agents
	Nodes  Nodes
}

// Agents runs the fence agents of the local node.
type Agents interface {
	fencecheck.Agents
	Run(ctx context.Context, call fence.Call) fence.Answer
}

// Nodes reaches the other nodes over ssh.
type Nodes interface {
	Boot(ctx context.Context, node string) (drain.Boot, error)
	// PowerOff orders a node to shut down, unless it has another boot ID by now. The order may have arrived even if
	// the call fails.
	PowerOff(ctx context.Context, node, bootID string) error
}
