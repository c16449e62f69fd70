// Package barrier implements the sync barrier, which keeps the daemons from acting on a stale
// replica of /etc/pve.
//
// pmxcfs keeps a replica of the files on each node. A write succeeds as soon as its sender has
// applied it, and when partitions join, the replica with the most writes replaces the others. A
// node with quorum may therefore have stale files, or changes that no other node has, and any
// change can be rolled back. A daemon that trusted its files could start a guest that already runs
// elsewhere.
//
// A daemon starts a barrier by writing a request with a fresh nonce into a shared file. Each LRM
// answers with a digest of that file in its status. All members receive all writes in the same
// order, so a matching digest shows that both nodes have the same files up to the request. Three
// guarantees are built on these answers:
//   - [Barrier.EnsureCurrent]: no other nodes can have continued with newer files.
//   - [Barrier.EnsureReplicated]: every possible quorum has the files that this node has read.
//   - [Barrier.EnsureGuestLists]: the guest lists in the files have not been rolled back.
//
// These methods do not wait. Each call advances the protocol, which may write to the cluster, and
// reports whether the guarantee holds yet. The daemon calls again in its next round.
//
// A node that does not answer is reset by its watchdog, unless the watchdog is closed. For that
// case each LRM keeps a report of its guests outside the files; see [Barrier.ReportUnprotected] and
// [Barrier.CollectClaims].
//
// # Terms
//
// A node is "online" or "offline" as the local pmxcfs lists it, and "absent" means offline. The other words say
// what more is known about a node:
//   - lost: it is offline, and was seen so recently that it may still run guests under its watchdog.
//   - down: it is offline, and is known to run no guest under its watchdog.
//   - off: it has no power. Only the administrator or a fence device can confirm that.
//   - silent: it has not answered, whether it is online or not.
//   - ended: its LRM has announced its exit, and starts no more guests. They may still run.
//
// Two kinds of statement name a node's guests. Its "guest list" is in the files, and has all of them. Its "guest
// report" is outside the files, and has those that run without a watchdog. A report is "void" if the node has been off
// since. A "claim" is a guest that may run on a node although the files do not show it.
//
// In a cluster with a QDevice, either "half" can have quorum alone. The half that has continued without the other is
// the "survivor", and its "record" says so. That record is "contested" while the other half may continue alone too,
// and "settled" afterwards. The "record of contacts" is something else: an LRM's notes on which nodes it has met.
//
// # Files
//
// Only [Barrier] and its exchange of reports (exchange.go) do I/O. Barrier reads the files once for each decision
// (inputs.go), and passes them to parts whose rules do none. Each part states its invariants:
//
//	membership.go  what has changed since the last view of the cluster (with view.go)
//	generation.go  which rules another node follows
//	request.go     which nodes have answered, or have the request (with probe.go)
//	replica.go     whether the local replica is current, and whether it is replicated
//	survivor.go    whether one half may continue alone (with states.go and ownabsence.go)
//	progress.go    whether a restarted daemon continues the waits of the previous one
//	absent.go      which offline nodes are down; package seal keeps that across a clean reboot
//	interruption.go  whether the record of contacts outlasts a short loss of quorum
//	lists.go       whether the guest lists can be trusted
//	report.go      which guest report is the latest, and what it claims
//
// Start with guarantees.go, which shows how the parts are combined.
//
// docs/design/sync-barrier.md specifies the protocol.
package barrier
