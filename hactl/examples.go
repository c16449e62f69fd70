package hactl

import (
	"fmt"
	"strings"

	"pveha/hactl/cmdline"
)

// example is a common call.
type example struct{ what, call string }

// examples are those of the manual page.
var examples = []example{
	{"Manage a VM with HA. If it fails to start, retry twice on the same node before another one is tried:", "ha-manager add vm:100 --max_restart 2"},
	{"Keep a VM on two nodes as long as one of them is online:", "ha-manager rules add node-affinity prefer-fast --resources vm:100 --nodes node1,node2"},
	{"Keep two guests on different nodes:", "ha-manager rules add resource-affinity apart --resources vm:100,vm:101 --affinity negative"},
	{"See what a rule would do, before you add it:", "ha-manager rules add node-affinity pin --resources vm:100 --nodes node2 --dry-run"},
	{"Start two applications only when the guest agent of their database answers:", "ha-manager policy add order shop --services vm:101,vm:102 --after vm:100 --ready agent"},
	{"Restart VMs with a registered tag when they are dead inside, and retry failed starts of all resources:", "ha-manager policy add health alive --tag prod\nha-manager policy add retry again --all\nha-manager policy list"},
	{"Find out whether the cluster survives the loss of any one node:", "ha-manager simulate --each"},
	{"Migrate a running VM, and wait until it has moved:", "ha-manager migrate vm:100 node2 --wait"},
	{"Check whether the other nodes can take the load of node2, and then empty it:", "ha-manager simulate --maintenance node2\nha-manager crm-command node-maintenance enable node2 --wait"},
	{"Move the services back after the maintenance:", "ha-manager crm-command node-maintenance disable node2"},
	{"Restart a service in state error, after you have fixed the cause:", "ha-manager set vm:100 --state disabled\nha-manager set vm:100 --state started"},
	{"See how soon each node would be fenced, and check the fence devices of one:", "ha-manager fence status\nha-manager fence test node2"},
	{"Ask whether the cluster is healthy, and would survive the loss of a node:", "ha-manager doctor"},
	{"Find out why a VM is on its node, and check the configuration:", "ha-manager explain vm:100\nha-manager lint"},
	{"See what happened last night, and why a VM has last moved:", "ha-manager history --since 22:00 --until 06:00\nha-manager history --why vm:100"},
	{"Check the cluster for Nagios, and write metrics for the node exporter:", "ha-manager status --check\nha-manager metrics --format prometheus --output /var/lib/prometheus/node-exporter/pve-ha.prom"},
	{"Save the last two hours of all nodes for a bug report:", "ha-manager history --since 2h --export night.history"},
}

// manExamples is their section of the manual page.
func manExamples() string {
	var b strings.Builder
	b.WriteString(".SH EXAMPLES\n")
	for i, e := range examples {
		if i > 0 {
			b.WriteString(".PP\n")
		}
		fmt.Fprintf(&b, "%s\n.RS\n.nf\n%s\n.fi\n.RE\n", cmdline.Roff(e.what), cmdline.Roff(e.call))
	}
	return b.String()
}
