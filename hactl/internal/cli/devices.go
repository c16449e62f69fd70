package cli

import (
	"context"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
)

// Devices is what a test of the fence devices needs beside the agents of this node. Each field may be nil.
type Devices struct {
	// QueryFrom has another node ask the devices.
	QueryFrom func(ctx context.Context, node string, batch *fencecheck.Batch) ([]*fencecheck.Reply, error)
	// Record stores the replies that a node has had.
	Record func(ctx context.Context, from string, answers []fencecheck.Answered) error
	// Suspend is [fencecheck.SuspendContradicted]. These two are the only writes of a command that otherwise only reads.
	Suspend func(ctx context.Context, devices *hacfg.Fence, answers []fencecheck.Answered) ([]fencestate.Suspension, error)
}
