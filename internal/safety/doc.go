// Package safety decides the three acts that can make a guest run on two nodes, and is the only package that does them.
//
//	act                                  permit         rule
//	start a guest, or resume a VM        [StartPermit]  [PermitStart], [PermitResume]
//	take a configuration from a node     [TakePermit]   [PermitRecovery], [PermitReassignment], [PermitReclaim]
//	close a watchdog                     [ClosePermit]  [PermitLRMClose], [PermitMasterClose], [PermitReplacement]
//
// The fields of a permit are private, so only a rule can make a valid one, and each act is a method of its permit.
// Everything else in the daemons, such as placement, policies and health checks, can only propose an act.
// TestDangerousActsNeedAPermit in testbed/repocheck fails if other code calls a function that does one.
//
// # Why these rules suffice
//
// A guest starts only on the node that has its configuration, and Proxmox VE refuses a start anywhere else. It can therefore
// run twice only if its configuration leaves a node on which it still runs, or if two nodes disagree about where the
// configuration is.
//
//  1. The master takes a configuration only from a node that it has fenced, and only if the service is protected: its guest
//     does not run there, or runs under the watchdog of that node (take.go). Package fence decides when a node is fenced.
//     The one exception is a stopped guest that the LRM of its node has yielded (reassign.go).
//  2. A service is protected only while the LRM of its node has to keep its watchdog open (protection.go).
//  3. An LRM closes its watchdog only when no present or future master can rely on it (close.go).
//  4. An LRM starts a guest only with an open watchdog, from current files, and if no other node says that it has the
//     guest (start.go). Package barrier decides when files are current.
//  5. If a guest is found without its configuration after all, the nodes agree on the one copy that survives (verdict.go).
//
// A migration is none of these acts, because the node that has the guest gives it away itself. Proxmox VE pauses a VM on the source
// before it resumes it on the target, and the LRM sends it only to a node that has acknowledged it (lrm/runner_targets.go). An LRM
// also hands over the configuration of a guest whose stop it has verified (lrm/action/move.go).
//
// The argument has assumptions, which docs/design/safety.md lists. The least obvious one concerns step 3: a later join can roll
// back the status that has released a guest. The LRM therefore also reports the guest outside the files, and at least one other
// node has to receive that report ([RevokeProtection]).
//
// # Assertions
//
// A rule refuses if its conditions do not hold yet, which is normal. An assertion fails only if the caller has a defect, for
// example if it uses the permit of another guest. The act is then refused with a [*Violation], which the daemons log and
// treat like any other failure of that act. They keep running, because an exit would turn a refused act into a reset.
//
// The package has no clock and does no I/O. A rule gets its facts as values, or through an interface if they are expensive,
// and an act calls the interface that it is given.
package safety
