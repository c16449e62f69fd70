// Package drain empties a node of all its guests, brings them back, and reboots a cluster node by node.
//
// The procedure runs outside the daemons, and no safety argument depends on it. It moves the guests in HA with the ordinary
// maintenance request, and the others with tasks of Proxmox VE, so it works under a Perl master too.
//
// A command makes a [Plan], writes a record, and starts the driver, which is [Drive] in a systemd unit. Each node then has
// a turn:
//
//	check    the plan is made again, and the [Gate] has to be open
//	drain    the guests are moved or shut down
//	verify   nothing runs on the node, the gate is still open, and its OSDs get the flag noout
//	reboot   the node gets a new boot ID ("node drain" stops before this phase)
//	return   the node works as before, the flags are cleared, and the guests come back
//
// The next step begins only if nothing is worse than before. The record has a baseline of what worked when the run began,
// and every step starts with a survey of all nodes that is compared with it.
//
// Three rules let any node continue a run whose driver has died:
//
//   - The driver writes each intention to the record before it acts. A write succeeds only with quorum, and only while no
//     later command has handed the run to another driver.
//   - What remains to be done is decided by looking at the cluster, never by the exit status of a program.
//   - The order to reboot names the boot that it is to end, so repeating it cannot reboot a node twice.
//
// The driver is one goroutine that polls. All its I/O goes through [Env], so it also runs in simulated time.
package drain
