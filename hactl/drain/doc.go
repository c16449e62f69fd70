// Package drain empties a node of all its guests, brings them back, and updates and reboots a cluster node by node.
//
// The procedure runs outside the daemons, and no safety argument depends on it. The master moves and stops the guests in HA on
// its commands, and tasks of Proxmox VE do that for the others.
//
// A command makes a [Plan], writes a record, and starts the driver, which is [Drive] in a systemd unit. Each node then has
// a turn:
//
//	check    the plan is made again, and the [Gate] has to be open
//	drain    the guests are moved or shut down
//	verify   nothing runs on the node, the gate is still open, and its OSDs get the flag noout ("node drain" ends here)
//	upgrade  apt installs the updates, and verify follows again
//	reboot   the node gets a new boot ID
//	return   the node works as before, the flags are cleared, and the guests come back
//
// All decisions are made by [Step], which is a function: a record and a [Survey] go in, and the next record and some actions
// come out. Each guest has one [record.GuestState]. Whatever keeps a phase from ending is an [Objection], whose weight says
// whether the run waits or halts. The driver only gathers surveys, stores records and executes actions. It is one goroutine,
// and all its I/O goes through [Env], so it also runs in simulated time.
//
// A step begins nothing while the cluster is worse than in the baseline of the record, or while a node that the run has
// updated shows harm.
//
// Three rules let any node continue a run whose driver has died:
//
//   - The driver writes each intention to the record before it acts. A write succeeds only with quorum, and only while no
//     later command has handed the run to another driver.
//   - What remains to be done is decided by looking at the cluster, never by the exit status of a program.
//   - The order to reboot names the boot that it is to end, and an upgrade has an ID, so neither can happen twice.
package drain
