// Package availability compares pve-ha-go with the Perl stack in the simulation: how long guests
// are down, how often nodes are reset, and how often the administrator is called. A wait fails the
// comparison even if it is intended, unless it is needed against a hazard or is one of the accepted
// costs, which are counted by name.
//
// The directory "events" has a scenario for each ordinary event. The directory "hazards" has the
// scenarios that justify the exceptions, and "unclean" has double runs that the accepted wait after
// an unclean event prevents. "pve-ha-storm replay" shows any of them.
// [Combinations] generates further scenarios, each with two events in a row.
package availability
