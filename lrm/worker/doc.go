// Package worker executes each command of the LRM in a process that outlives the daemon, and keeps the result until
// the daemon has reported it.
//
// The daemon has a [Pool]. For each command the pool starts a child, which is the daemon's own executable with the
// subcommand `worker` and calls [Child]. The two share a directory below /run:
//
//	orders/N.json       the record of one command: the job, the child's PID and the result
//	orders/N.err        standard error of the child, in case it crashes
//	guests/vm-100.lock  locked with flock while a child acts on the guest
//
// The pool takes the lock of the guest and passes it to the child, which holds it until it exits. Two commands
// therefore never act on a guest at the same time, even if the daemon dies, and a free lock shows that the child
// has exited. A record is always replaced atomically: by the pool when it creates the job, and by the child when it
// begins and when it has the result.
package worker
