package simulator

import "pveha/internal/ha"

// isForCluster reports whether a command for the CRM takes the whole cluster down or up.
func (c Command) isForCluster() bool {
	return c.Action == string(ha.CommandClusterShutdown) || c.Action == string(ha.CommandClusterStart)
}

// forCluster reads "cluster-shutdown SECONDS [WAIT]" and "cluster-start WAIT". WAIT is how long the start
// waits for nodes and storage. With it, a cluster that was shut down starts after its next boot.
func (c Command) forCluster(now ha.Epoch) (ha.Command, error) {
	command := ha.Command{Kind: ha.CommandKind(c.Action)}
	names, optional := []string{"seconds to wait"}, 0
	if command.Kind == ha.CommandClusterShutdown {
		names, optional = []string{"seconds", "seconds to wait"}, 1
	}
	if err := c.wants(names, optional); err != nil {
		return command, err
	}
	for i, word := range c.Args {
		n, err := parseCount("seconds", word)
		switch {
		case err != nil:
			return command, err
		case i < len(names)-1:
			command.Deadline = now.Add(ha.Seconds(n))
		default:
			command.Wait, command.AtBoot = ha.Seconds(n), optional > 0
		}
	}
	return command, nil
}
