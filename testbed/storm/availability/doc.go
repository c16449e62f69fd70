// Package availability compares pve-ha-go with the Perl stack in the simulation: how long guests
// are down, how often nodes are reset, and how often the administrator is called. It knows none of
// the product's rules for waiting, so an unnecessary wait fails the comparison even if it is
// intended.
//
// The directory "events" has a scenario for each ordinary event. The directory "hazards" has the
// scenarios that justify the exceptions. "pve-ha-storm replay" shows any of them.
// [Combinations] generates further scenarios, each with two events in a row.
package availability
