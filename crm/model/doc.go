// Package model has two models for the model checker spin, and the test that checks them: "make model".
// guard.pml is the rule of crm/fence. copies.pml has a copy of the files on each node, with the roll
// call, the door and the lists of guests. README.md ties their steps to the code.
package model
