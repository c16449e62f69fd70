// Package model has the rule of crm/guard.go as a model for the model checker spin, and the test
// that checks it: "make model". docs/model.md ties each step of the model to the code.
package model
