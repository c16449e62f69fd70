// Package crm is the cluster resource manager, the daemon that runs on every node. One of them is master.
// It gathers what package decide goes by, carries out what that returns, and writes manager_status.
// It also executes the actions of the fencing state machine in package fence.
//
// The package has no clock, goroutine or file of its own: they are in [Env]. The daemon, the simulator and
// the tests all call [CRM.Iterate]. [Manager.Round] is one round of the master.
//
// There is a full round every ten seconds, as in the Perl stack. Events bring extra
// rounds in between, which decide and act like any other. Only full rounds do what is
// due at regular times: they refresh lock and watchdog, count idle rounds and those
// with an imbalance, try to migrate groups, renew orders that were carried out, write
// an unchanged status, and repeat complaints. A round may take long: lock and watchdog
// are refreshed within it as long as it makes progress.
package crm
