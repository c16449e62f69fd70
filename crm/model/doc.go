// Package model has two models for the spin model checker, and the test that "make model" runs.
// guard.pml models watchdog protection. copies.pml adds a replica of the files on each node, with
// the sync barrier, the watchdog disarm check and the guest lists. README.md maps their steps to
// the code.
package model
