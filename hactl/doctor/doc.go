// Package doctor has the checks of a cluster and of this node, as one table: [Checks]. The commands
// "ha-manager doctor", "ha-manager lint" and "pve-ha-switch check" each run their part of it, and
// "status --check", the metrics and the alerts get theirs through [Facts.Signals].
//
// [Gather] reads everything once, and never fails: what it cannot read is a fact too. The checks
// are functions of these [Facts], without I/O. A check that lacks a fact finds nothing, and the
// checks "unreadable" and "no-answer" say what is missing.
//
// [Facts.Protection] is the answer whether the guests are protected. It needs all of the evidence that
// evidence.go lists. The checks marked [Local] examine one machine, whose LRM publishes their findings
// for the other nodes; see [ExamineMachine].
package doctor
