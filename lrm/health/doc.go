// Package health detects guests that are dead although their process runs, and restarts them. It does no I/O and
// has no clock of its own.
//
// The [Checker] has a [Watch] for each guest with a health policy. In each full round the watch makes a [Request],
// package probe answers with an [Observation], and the watch derives a verdict. The checker stops dead guests
// within the policy's restart limit, and notifies the administrator.
//
// A wrong restart harms a healthy guest, so only observed silence counts. An inconclusive observation or a gap
// between observations resets the count.
package health
