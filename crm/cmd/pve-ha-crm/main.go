// Command pve-ha-crm is the daemon of the cluster resource manager: one runs on
// every node, and one of them decides for the cluster.
package main

import (
	"pveha/crm/program"
	"pveha/node/launch"
)

func main() { launch.Main(program.CRM(program.Config{Tap: addClusterLog})) }
