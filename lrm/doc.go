// Package lrm is the local resource manager, a daemon on every node that carries out the
// orders of the master. It holds the agent lock of its node and a watchdog while it has
// services to protect.
//
// [LRM] runs the rounds. Each of its parts is a package below this one, and owns its state:
//
//	view         what a round knows of the master's status
//	protection   the lock, the watchdog, and the one door by which that is closed
//	orders       the queue, the results, and what is tried again; package action carries one out
//	shutdown     how the LRM ends, and the stops of a node that goes down
//	startorder   which starts and stops wait for others
//	healthcheck  the restart of guests that are dead
//	census       which guests are here, and that none runs twice
//	migration    the moves that may have left something
//	isolation    the stop of all guests in place of a reset
//	status       when the status is written
//
// None of them uses a clock, goroutines or files. [Env] provides all of them, and [action.Agent]
// the guests. The daemon, the simulator and the tests all call [LRM.Iterate].
//
// Full rounds come every ten seconds, or every five while the LRM is not active, as in the
// Perl stack. Events cause extra rounds in between. Only full rounds refresh the lock and
// the watchdog, count idle rounds, check services that run or are stopped, and repeat
// errors in the log. A guest whose death is reported by an event needs no checks, and is
// started again at once. After a failure a service is left alone for five seconds. A long
// round refreshes lock and watchdog after each step.
package lrm
