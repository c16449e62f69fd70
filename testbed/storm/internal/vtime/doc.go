// Package vtime runs processes on a virtual clock. A process is a set of coroutines,
// each of which runs until it waits. Time stands still while a coroutine runs, and then
// jumps to the next event. So an hour passes in milliseconds, and the same input always
// gives the same run.
//
// A process can be killed or suspended whenever it waits, like a real process by a
// signal. With [Clock], the code of a node can run in such a process.
package vtime
