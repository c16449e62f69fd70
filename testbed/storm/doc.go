// Package storm is a deterministic simulation with fault injection. It runs simulated clusters
// through random histories: faults of the network, corosync, pmxcfs, clocks, processes and power,
// mixed with the commands of an administrator. It checks the invariants continuously, and shrinks a
// history that violates one to the shortest that still does. [Systematic] injects a fault at each
// call of each operation instead.
//
// The code under test is the same as on real nodes: the CRM and the LRM with their real
// environments (packages crm/pve and lrm/pve), the clients of the cluster file system and of the
// watchdog multiplexer, and the core of the multiplexer. This package emulates pmxcfs, the
// machines, guests, fence devices and systemd. A process may be suspended or killed at every call
// to them.
//
// Nodes with the Perl stack run the daemons of testbed/perlstack, with the locks and clocks of the
// Perl stack.
package storm
