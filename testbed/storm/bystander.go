package storm

import (
	"time"

	hanode "pveha/internal/node"
)

// Bystander is a program that only reads the cluster, such as the observer. It starts with the daemons after each
// boot of its node, and ends with the node. pause lets simulated time pass, and reports whether the program may continue,
// which it may not once the node shuts down. now is the time of the history.
type Bystander func(cfg hanode.Config, pause func(time.Duration) bool, now func() time.Duration)

func (n *node) startBystander() {
	n.start("bystander", func(p *process) {
		d := &daemon{process: p}
		n.c.bystander(d.environment(), func(pause time.Duration) bool {
			p.Pause(pause)
			return n.units.shutdown == ""
		}, n.c.loop.Now)
	})
}
