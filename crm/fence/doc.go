// Package fence proves that a node is dead, sooner than the expiry of its lock does.
//
// There are two such proofs. A node may promise that its watchdog resets it within some
// seconds after the last refresh of its lock; [Watch] measures that time. Or a fence device
// switches the node off and confirms it; [Controller] runs the fence agents for that. [Plan]
// says which proofs count for a node, both for the master and for what ha-manager shows.
//
// It has no clock, goroutine or file of its own. docs/reference/fencing.md has
// the times, and proofs.md beside it explains why the proofs hold.
package fence
