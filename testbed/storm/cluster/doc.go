// Package cluster simulates the machines of a cluster on a virtual clock: pmxcfs, corosync, systemd, guests,
// watchdog devices and fence devices. A process may be suspended or killed at every call to them.
//
// The code under test is the same as on real nodes: the CRM and the LRM with their real environments (packages crm/pve
// and lrm/pve), the clients of the cluster file system and of the watchdog multiplexer, and the core of the
// multiplexer. Nodes with the Perl stack run the daemons of testbed/perlstack, with the locks and clocks of that stack.
//
// The package judges nothing and causes no fault of its own accord. It reports what happens to an [Observer], and
// its exported methods let other packages break things.
package cluster
