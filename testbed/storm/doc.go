// Package storm is a deterministic simulation with fault injection. It runs simulated clusters through random
// scenarios, checks the invariants continuously, and shrinks a scenario that violates one to the shortest that still
// does. [Systematic] injects a fault at each call of each operation instead.
//
// Each of the packages below it imports only earlier ones of this list:
//
//   - scenario: the input of a run, and its text format.
//   - cluster: the simulated machines, on which the real daemons run.
//   - measure: the downtime and the resets of a run.
//   - invariants: the audit, which observes the cluster.
//   - faults: the events of a scenario, and the generator of random ones.
//
// Package availability uses this package to compare pve-ha-go with the Perl stack.
package storm
