// Package availability measures in the simulation how long guests are down, how often nodes are reset, and how often
// the administrator is called.
//
// The directory "events" has a scenario for each ordinary event. [Compare] fails if pve-ha-go does worse in one than
// the Perl stack, unless the wait is needed against a double run: the directories "hazards" and "unclean" have the
// scenarios that show this. "pve-ha-storm replay" plays any of them.
//
// [Combinations] generates further scenarios, each with two events in a row. Those are compared with the earlier
// results of pve-ha-go in a [Golden] file, and [PerlReport] compares them with the Perl stack.
package availability
