// Package model has three models for the spin model checker, and the test that "make model" runs.
// protection.pml models watchdog protection. copies.pml adds a replica of the files on each node, with
// the sync barrier, the watchdog disarm check and the guest lists. absent.pml models the rule for
// absent nodes. README.md maps their steps to the code.
package model
