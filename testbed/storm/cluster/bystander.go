package cluster

import (
	"time"

	hanode "pveha/node"
)

// Bystander is a program that only reads the cluster, such as the observer. It starts with the
// daemons after each boot, and exits when its node goes down. pause lets simulated time pass, and
// returns false once the node is shutting down. now returns the simulated time.
type Bystander func(cfg hanode.Config, pause func(time.Duration) bool, now func() time.Duration)

func (n *Node) startBystander() {
	n.Start("bystander", func(p *Process) {
		d := &Daemon{Process: p}
		n.Cluster.Bystander(d.environment(), func(pause time.Duration) bool {
			p.Pause(pause)
			return n.Units.Shutdown == ""
		}, n.Cluster.Loop.Now)
	})
}
