// Package rollcall proves that a node has the files of the cluster, and that the cluster has those of
// this node.
//
// pmxcfs is a copy on each node. A write needs only the quorum of corosync, and succeeds when its sender
// has it. So a node with quorum may have old files, or new ones that no other node has.
//
// A daemon asks by writing a new word into one file that all share. Each LRM answers with a digest of
// that file in its status. All members get all writes in one order, so the two nodes then have the same
// files up to the question. A node that does not know the roll call answers by any write of its daemons.
//
// One rule follows from the answers, see [Roll.Current] and [Roll.Spread]: the nodes that have not
// answered must be unable to go on by themselves. docs/reference/fencing.md explains it.
package rollcall
