// Package health decides when a guest that runs counts as dead. It does no I/O and has no clock.
//
// The LRM has a [Watch] for each guest with a health policy. In each full round the watch makes a
// [Request], package probe answers it with an [Observation], and the watch turns these into a verdict.
// Only what was seen counts: what is unknown, and each gap between observations, begins the count of
// silence anew.
package health
