// Package measure records what the users and the administrator of a simulated cluster notice: downtime, resets,
// double runs and requests for a confirmation.
package measure
