// Package crm is the cluster resource manager, a daemon that runs on every node. The one that holds
// the manager lock is the master. It reads a snapshot of the cluster, passes it to package decide,
// executes the resulting plan, and writes manager_status. It also executes the actions of the
// fencing state machine in package fence.
//
// The package has no clock, goroutine or file of its own, and gets them from [Env]. The daemon, the
// simulator and the tests all call [CRM.Iterate]. [Manager.Round] is one round of the master.
//
// There is a full round every ten seconds, as in the Perl stack. Events trigger extra rounds in
// between, which decide and act like any other. Only full rounds do the periodic work: they refresh
// the lock and the watchdog, count idle and imbalanced rounds, try to migrate groups, renew
// completed commands, rewrite an unchanged status, and repeat warnings. During a long round, the
// lock and the watchdog are refreshed for as long as the round makes progress.
package crm
