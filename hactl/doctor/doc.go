// Package doctor has the checks of a cluster and of this node, as one table: [Checks]. The commands
// "ha-manager doctor", "ha-manager lint" and "pve-ha-switch check" each run their part of it, and
// "status --check", the metrics and the alerts get theirs through [Facts.Signals].
//
// [Gather] reads everything once, and never fails: what it cannot read is a fact too. The checks
// are functions of these [Facts], without I/O. A check that lacks a fact finds nothing, and the
// checks "unreadable" and "no-answer" say what is missing.
package doctor
