// Package demo shows a simulated cluster in the terminal: a table of nodes and guests,
// the log beside it, and a timeline at the end. It uses the simulated cluster of the
// tests, with the real CRM and LRM on each node. The demo only watches.
package demo
