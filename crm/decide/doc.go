// Package decide is the master's decision as a function. [Round] gets a snapshot of the cluster and a read-only
// [Reader], makes one pass, and returns a [Plan]: the next manager status, the effects to apply, and the nodes to
// fence. It has no clock, writes nothing and changes none of its [Inputs], like the scheduler of Nomad.
//
// Executing a plan can have [Results] that call for more decisions: a node is fenced, or a configuration could
// not be moved. They are the input of an immediate follow-up round, which starts from the new status. Nothing is
// decided twice. [Run] is that loop, and the daemon, predictions and replays all use it.
//
// [Lifecycle] lists how a service may change its state, and the files step*.go decide when.
package decide
