// Package invariants checks what must hold in a simulated cluster. The [Audit] judges by what the simulated machines
// really do, not by what the daemons report. docs/development/invariants.md describes each invariant and its exemptions.
package invariants
