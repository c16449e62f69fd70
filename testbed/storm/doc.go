// Package storm tests clusters with random faults. It runs random histories on
// simulated machines: faults of the network, corosync, pmxcfs, clocks, processes and power,
// while people use the cluster. It checks invariants all the time. A history that
// breaks one is reduced to the shortest one that still does. [Systematic] puts a fault at
// each call of each operation instead.
//
// The code under test is the same as on real nodes: the CRM and the LRM with their real
// environments (packages crm/pve and lrm/pve), the real client of the cluster file
// system with its locks, the real client of the watchdog multiplexer, and the core of
// the multiplexer. This package provides the emulated pmxcfs, machines, guests, fence
// devices and systemd. At every call to these, a process may be suspended or killed.
//
// Nodes with the Perl stack run the daemons of the reference (compat/reference), with
// the locks and clocks of the Perl stack.
package storm
