package cli

import (
	"context"

	"pveha/crm/fencecheck"
)

// Devices is what a test of the fence devices needs beside the agents of this node. Each field may be nil.
type Devices struct {
	// QueryFrom has another node ask the devices.
	QueryFrom func(ctx context.Context, node string, batch *fencecheck.Batch) ([]*fencecheck.Reply, error)
	// Record stores the replies that a node has had. It is the only write of a command that otherwise only reads.
	Record func(ctx context.Context, from string, answers []fencecheck.Answered) error
}
