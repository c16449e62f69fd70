// Package hactl is the ha-manager command.
//
// [Run] executes a call: it takes the environment, streams and arguments, and returns
// the exit status. One table (table.go) lists all subcommands; package cmdline derives
// option parsing, help, completion and manual page from it. Each subject has its
// subcommands in a package below this one, and package subcmd has what they share.
//
// Subcommands and options of the Perl command behave the same here: the same checks in
// the same order, the same output and messages. Additions are marked as new in the
// table.
package hactl
