// Package barrier keeps the daemons from acting on stale files.
//
// pmxcfs keeps a copy of the files on each node. A write succeeds when its sender has it, and a join
// keeps the copy with the most writes. So a node with quorum may have stale files, or new ones that no
// other node has, and any change may be rolled back.
//
// A daemon asks by writing a new word into a file that all share. Each LRM answers with a digest of that
// file in its status. All members get all writes in one order, so the two nodes then have the same files
// up to the question. [Barrier.EnsureCurrent], [Barrier.EnsureReplicated] and [Barrier.EnsureGuestLists] follow from the answers.
//
// A node that does not answer is reset by its watchdog, unless that is closed. For this case each LRM
// keeps a report of its guests outside the files, see [Barrier.ReportUnprotected] and [Barrier.CollectClaims].
//
// survivor.go, silent.go and probe.go explain when a wait for another node can be shortened or left out.
//
// docs/reference/roll-call.md specifies the protocol.
package barrier
