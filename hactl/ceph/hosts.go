package ceph

import (
	"context"
	"errors"
	"time"
)

// Hosts asks the nodes themselves, which works without Ceph.
type Hosts interface {
	// RunsCeph reports whether a node has a process of any Ceph daemon.
	RunsCeph(ctx context.Context, node string) (bool, error)
}

// hostTimeout is the time for that question. It is in addition to the caller's deadline, which a silent Ceph has used up.
const hostTimeout = 4 * time.Second

// runsNoDaemon is true only if the node itself says so.
func (c Client) runsNoDaemon(ctx context.Context, node string) bool {
	if c.Hosts == nil || errors.Is(ctx.Err(), context.Canceled) {
		return false
	}
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), hostTimeout)
	defer cancel()
	runs, err := c.Hosts.RunsCeph(limited, node)
	return err == nil && !runs
}
