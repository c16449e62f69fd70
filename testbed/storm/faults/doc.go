// Package faults has everything that happens to a simulated cluster from outside: faults of the network, corosync,
// pmxcfs, clocks, processes and power, and the actions of an administrator. The [Injector] carries out the events of
// a scenario, which events.go lists. A [Profile] generates random scenarios.
package faults
