package feasible

import "pveha/internal/ha"

// rowLifetime is the time in seconds after which pmxcfs drops a line of the usage data that was not sent again. It
// counts by the clock of the receiving node (rrd_hash_remove in its status.c). The margin covers the cache of the text.
const rowLifetime = 300 + 10

// Lag is how far the time in the latest usage data of a node is behind the local clock, in seconds. Either the clock of
// that node is behind, or its pvestatd has stopped sending.
type Lag ha.Epoch

// Clock returns by how much the clock of the node is known to be behind, or 0. pmxcfs would have dropped data
// that is really as old as that.
func (l Lag) Clock() ha.Seconds {
	if l <= rowLifetime {
		return 0
	}
	return ha.Seconds(l)
}

// Lag returns the lag of a node, or 0 if it has sent no usage data.
func (c *Cluster) Lag(node string) Lag {
	_, sent := c.row(nodeRow, node)
	if sent == 0 {
		return 0
	}
	return Lag(max(0, c.src.Now().Sub(sent)))
}
