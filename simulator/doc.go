// Package simulator is a simulated cluster: nodes with power, network and watchdog, one
// cluster file system with locks and faults, and guests that start, stop, move, and
// fail on request. Each node runs the real CRM and the real LRM, in virtual time and in
// a single goroutine, so every run of a scenario gives the same log.
//
// The commands of a scenario and the format of the log are those of the Perl stack's
// simulator, because the log is compared with its recorded logs. Some commands are our
// own: steps with a time, the end, rules, groups, settings, and actions that fail (see
// [Verb]). A cluster can run a scenario with Run, or be controlled step by step with
// Round, EndRound, CutRound and Execute. The latter can be repeated, byte for byte, as
// a scenario of steps with times. The daemons take turns, or react to events: see
// [FileDaemons]. With max_workers in datacenter.cfg a live migration takes the steps of a
// real one, and can break off at each.
package simulator
