// Package hactl is the ha-manager command.
//
// [Run] executes a call: it takes the environment, streams and arguments, and returns
// the exit status. The subcommands are in internal/commands, where table.go lists them,
// and internal/cli has what they share. Package cmdline derives option parsing, help,
// completion and the manual page from that table.
//
// Subcommands and options of the Perl command behave the same here: the same checks in
// the same order, the same output and messages. Additions are marked as new in the
// table.
package hactl
