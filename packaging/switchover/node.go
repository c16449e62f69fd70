package switchover

import (
	"context"
	"fmt"
	"io"
	"time"

	"pveha/hactl/doctor"
)

// Cluster gives access to the cluster. A node.Pmxcfs implements it.
type Cluster interface {
	Mounted(ctx context.Context) error
	doctor.Cluster
}

// Node is the node whose stack is shown and switched.
type Node struct {
	Name string
	Root
	Cluster Cluster
	Out     io.Writer // receives one line for each step and finding
	// Force allows the switch even if the Perl package is newer than the release that pve-ha-go was
	// compared with, and has new files.
	Force bool
	// Ahead means that [Node.Check] runs before pve-ha-go is installed.
	Ahead bool

	// Run runs a program and returns its standard output. The error includes what the
	// program printed.
	Run func(name string, args ...string) (string, error)
	// Now is the wall clock. It is compared with status files.
	Now func() time.Time
	// Sleep waits.
	Sleep func(time.Duration)
}

func (n *Node) say(format string, args ...any) { fmt.Fprintf(n.Out, format+"\n", args...) }
