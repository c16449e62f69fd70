// Package cfsemu emulates pmxcfs, the cluster file system of Proxmox VE, for tests. In
// a [Cluster], each node has its own copy of the files, counters, lock timers and
// virtual files. The nodes exchange messages that all of them receive in the same
// order, as with corosync.
//
// A [Node] answers system calls in memory, with the same errors that a process on a
// real node would get. Package fusemount provides a real mount for each node.
//
// A node has a corosync and a pmxcfs. The corosyncs form the rings of the network (round.go). Each
// pmxcfs (pmxcfs.go) has a database of the files, the status of the nodes, and the view that the mount shows.
//
// A cluster has no goroutines of its own. Events that are due by its [Clock] happen
// during the next call, and a call that waits (for the end of a membership change, or
// because of an injected fault) checks them itself. With a [ManualClock] two hours pass
// in a microsecond.
//
// FACTS.md lists the measured facts by number, and whether they are emulated.
package cfsemu
