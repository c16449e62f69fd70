package bed

import (
	"context"
	"os/exec"
)

// HostCommand returns a command that runs a program of this machine in the network of the node. It can reach all nodes,
// and outlives their reboots.
func (n *Node) HostCommand(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", n.scope()}, args...)...)
}
