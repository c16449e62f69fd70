// Package scenario defines the input of a simulation: the nodes, guests and files of a cluster, and the events that
// happen to it. It reads and writes the files with the suffix .storm.
package scenario
