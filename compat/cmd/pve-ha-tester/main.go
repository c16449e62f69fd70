// Command pve-ha-tester runs scenarios of the HA stack on a simulated cluster, and
// compares the project with recordings of the Perl stack.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"pveha/compat/internal/cli"
	"pveha/compat/internal/drift"
	"pveha/compat/internal/formats"
	"pveha/compat/scenarios"
	"pveha/internal/version"
	"pveha/simulator"
	"pveha/testbed/kit/corpus"
)

const usage = `usage: pve-ha-tester PATH                      play a scenario and print its log
       pve-ha-tester check scenarios PATH...   compare logs with the recorded ones
       pve-ha-tester check formats FILE...     compare file formats with recorded vectors
       pve-ha-tester check cli FILE...         compare ha-manager with recorded calls
       pve-ha-tester drift DIR...              compare checkouts of Proxmox VE packages
       pve-ha-tester drift --index DIR         list a checkout of pve-ha-manager
       pve-ha-tester demo [--seed N] [PATH]    watch a cluster fail over
       pve-ha-tester replay FILE               play an exported history through the core
       pve-ha-tester --version

PATH is the directory of a scenario or a .txtar archive of one; check scenarios
also takes directories full of them, and of scenarios with the same name those from
the last directory. It plays as the Perl stack decides, mistakes included. A scenario
that is played alone and the demo show what a node does, and the two may differ:
check scenarios also counts the logs that are the same with the daemons of a node.

drift plays the tests that pve-ha-manager is published with, and prints what is new or
differs since the release that pve-ha-go follows. Of qemu-server, pve-container and
pve-manager it prints the calls of ha-manager that are new. --index prints the list
that is kept of a release, for compat/internal/drift/known.txt.

replay takes a file from 'ha-manager history --export'. It plays each round in which
a master has decided something, and prints what this release decides differently.

Exit status: 0 all is well, 1 something differs, or is new, or the simulation
failed, 2 wrong usage, or a scenario, checkout or history that cannot be read.
`

// Exit statuses.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run runs the command and returns the exit status.
func run(args []string, stdout, stderr io.Writer) int {
	if version.Answer("pve-ha-tester", args, stdout) {
		return exitOK
	}
	switch {
	case len(args) == 0:
		fmt.Fprint(stderr, usage)
		return exitUsage
	case args[0] == "-h" || args[0] == "--help" || args[0] == "help":
		fmt.Fprint(stdout, usage)
		return exitOK
	case args[0] == "check":
		return check(args[1:], stdout, stderr)
	case args[0] == "drift":
		return runDrift(args[1:], stdout, stderr)
	case args[0] == "replay":
		return runReplay(args[1:], stdout, stderr)
	case args[0] == "demo":
		return runDemo(args[1:], stdout, stderr)
	case strings.HasPrefix(args[0], "-"):
		return misuse(stderr, "unknown option %s", args[0])
	case len(args) > 1:
		return misuse(stderr, "one scenario is played at a time, not %d", len(args))
	}
	return play(args[0], stdout, stderr)
}

// misuse prints in one line what is wrong with the arguments.
func misuse(stderr io.Writer, format string, args ...any) int {
	fmt.Fprintf(stderr, "pve-ha-tester: %s (see pve-ha-tester --help)\n", fmt.Sprintf(format, args...))
	return exitUsage
}

// complain prints an error.
func complain(stderr io.Writer, err error) { fmt.Fprintln(stderr, "pve-ha-tester:", err) }

func play(path string, stdout, stderr io.Writer) int {
	c, err := corpus.Load(path)
	if err != nil {
		complain(stderr, err)
		return exitUsage
	}
	out := bufio.NewWriter(stdout)
	err = scenarios.Play(c, out, simulator.Options{})
	if err := out.Flush(); err != nil {
		complain(stderr, fmt.Errorf("cannot write the log: %w", err))
		return exitFailed
	}
	var input *scenarios.InputError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &input):
		complain(stderr, err)
		return exitUsage
	default: // the error is in the log
		return exitFailed
	}
}

// runDrift compares checkouts with the compatible release. It returns the worst status.
func runDrift(args []string, stdout, stderr io.Writer) int {
	index := len(args) > 0 && args[0] == "--index"
	if index {
		args = args[1:]
	}
	if len(args) == 0 || index && len(args) > 1 || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		return misuse(stderr, "drift wants the directories of checkouts, with --index only one")
	}
	status := exitOK
	for i, dir := range args {
		if i > 0 {
			fmt.Fprintln(stdout)
		}
		same, err := true, error(nil)
		if index {
			err = drift.Index(dir, stdout)
		} else {
			same, err = drift.Check(dir, stdout)
		}
		switch {
		case err != nil:
			complain(stderr, err)
			status = exitUsage
		case !same:
			status = max(status, exitFailed)
		}
	}
	return status
}

// check compares with recordings and prints the totals at the end.
func check(args []string, stdout, stderr io.Writer) int {
	if len(args) < 2 {
		return misuse(stderr, "check wants to know what to check, scenarios, formats or cli, and where it is")
	}
	what, paths := args[0], args[1:]
	var passed, failed int
	var err error
	switch what {
	case "scenarios":
		passed, failed, err = scenarios.Check(paths, stdout, simulator.Options{})
		if alike, all, err := scenarios.Alike(paths); err == nil { // the check has found the same error
			fmt.Fprintf(stdout, "the daemons of a node play %d of %d alike\n", alike, all)
		}
	case "formats":
		passed, failed, err = formats.Check(paths, stdout)
	case "cli":
		passed, failed, err = cli.Check(paths, stdout)
	default:
		return misuse(stderr, "cannot check %q, only scenarios, formats and cli", what)
	}
	if err != nil {
		complain(stderr, err)
		failed++
	}
	fmt.Fprintf(stdout, "%d passed, %d failed\n", passed, failed)
	if failed > 0 || passed == 0 {
		return exitFailed
	}
	return exitOK
}
