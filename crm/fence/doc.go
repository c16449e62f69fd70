// Package fence decides when a lost node is fenced, so that its guests may be started elsewhere.
//
// The invariant: a fencing completes only when no watchdog-protected guest runs on the node, and when the node
// cannot start one before it has read that its services are gone. A [Method] gives the first half, for example
// the node's self-fencing timeout or a fence device. The order of the steps gives the second half, because a
// node that was off a moment ago may already be booting:
//
//  1. Announce: the master refreshes its lock and writes the state fence. An LRM that starts later reads that
//     state and starts no guest.
//  2. Confirm: a device powers the node off, or the master checks that it has not rejoined in the meantime.
//  3. Take the lock: the master breaks the node's agent lock, or takes it after it has expired.
//
// These steps are the state machine [Attempt]. As in etcd-io/raft, it does no I/O and has no clock: it gets an
// [Observation] and returns an [Action]. The daemon executes the actions on the cluster. 'ha-manager simulate' and
// the observer's forecast execute them on a model, so all three follow the same rules.
//
// An attempt never waits. If it cannot complete, it ends, and the next round starts a new one, which checks every
// condition again. What has to last longer is kept by a [Detector], which lives as long as its CRM, and by a
// [Term], which lives as long as that CRM is the master. A [Controller] runs the fence agents for the daemon, and
// a [Guard] stops it from using a device that is wired to the wrong machine. A device whose wiring is unproven is
// only a last resort, see unproven.go.
//
// The manual explains the timeouts, and crm/model checks the rules with a model checker.
package fence
