// Package protection has the test that compares the answer of "ha-manager doctor" with what really happens when a node is
// lost. It judges by the simulated machines alone, and reads the answer from the JSON output like any script.
package protection
