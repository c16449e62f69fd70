// Package decide is the master's decision as a function. [Round] gets a snapshot of the cluster, and
// returns the next manager status, with what has to be done and why. It has no clock, does no I/O and
// changes none of its [Inputs], so the same inputs always give the same [Plan].
//
// The daemon, predictions and replays all call it in the same way:
//
//  1. Gather the inputs, and call Round.
//  2. Carry out the effects in their order. If one fails, note that in the inputs, and go to 4.
//  3. If there are no questions, the status is final. Else put the answers into the inputs.
//  4. Call Round again. Its effects begin with those that were carried out, so skip these.
//
// A [Question] is for what is too costly to gather for every round, or is found out only by acting,
// like the death of a node. Most rounds have none.
//
// [Lifecycle] lists how a service may change its state, and the files step*.go decide when.
package decide
