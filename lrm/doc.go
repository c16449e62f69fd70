// Package lrm is the local resource manager, the daemon on every node that executes the master's commands. It holds
// the node's agent lock and a watchdog for as long as it has services to protect.
//
// Start reading at statemachine.go, which has the states, transitions, exit paths and invariants. The runner
// (runner*.go) dispatches commands to workers and retries them, and status.go publishes the results. The other
// components are packages:
//
//	internal/view        the manager status as seen in the current round
//	internal/selffence   the agent lock, the watchdog and the disarm check
//	internal/queue       pending commands and their results
//	internal/inventory   the local guests, duplicate detection and migration records
//	internal/shutdown    the shutdown policy, and the stops of a node that goes down
//	internal/startorder  the start and stop order of guests
//	health               health checks and the restart of dead guests
//	isolation            stopping the guests in place of a reset
//	action               the execution of one command
//
// None of them uses a clock, goroutines or files directly. They reach the cluster through [Env] and the guests
// through [action.Agent], so the daemon, the simulator and the tests all run the same [LRM.Iterate]. On a real
// node, the packages pve, agent, worker, probe and quiesce provide the environment.
//
// # Rounds
//
// A full round runs every ten seconds, or every five while an LRM with services is not active, as in the Perl
// stack. Events cause extra rounds in between. Only full rounds make the regular refresh of the lock and the
// watchdog, count idle time, check services that are already running or stopped, and repeat errors in the log. A
// long round also refreshes the lock between its steps. A guest whose exit is reported by an event needs no routine
// check and is restarted at once. After a failure, a service is left alone for at least five seconds.
package lrm
