// Command pve-ha-switch shows and changes which HA stack runs on this node: the daemons
// of this package or those of the Perl package.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"pveha/hactl/doctor"
	"pveha/internal/daemon"
	"pveha/internal/inert"
	"pveha/internal/process"
	"pveha/internal/version"
	"pveha/node"
	"pveha/packaging/switchover"
	"pveha/packaging/terminal"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
)

// Exit codes.
const (
	exitOK      = 0
	exitRefused = 1 // nothing was changed; for status and check: there is a problem
	exitUsage   = 2
	exitBroken  = 3 // the switch was started but is not complete
)

const usage = `usage: pve-ha-switch COMMAND

  status           show which stack is installed and which runs
  check [--force]  check whether this node can switch to the Go stack
  go [--force]     switch to the Go stack
  perl             switch back to the Perl stack
  --version        print the version

Guests keep running during a switch. --force only accepts a pve-ha-manager that is
newer than the release this package was compared with and has new modules.

Exit codes: 0 success; 1 refused, or there is a problem; 2 wrong usage;
3 interrupted: run the command again.
`

func main() {
	out, diag := inert.NewWriter(os.Stdout, inert.Rule{}), inert.NewWriter(os.Stderr, inert.Rule{})
	status := run(os.Args[1:], out, diag)
	out.Flush()
	diag.Flush()
	os.Exit(status)
}

// Commands for the maintainer scripts. configure activates the stack that the
// administrator chose last, with the programs that are installed now. retire activates
// the Perl stack, without recording this as a choice of the administrator. compare
// reports whether an upgrade of the Perl package has added something that pve-ha-go does not
// support. restart is for a daemon that needs one.
const (
	verbStatus    = "status"
	verbCheck     = "check"
	verbGo        = "go"
	verbPerl      = "perl"
	verbConfigure = "configure"
	verbRetire    = "retire"
	verbRecover   = "recover"
	verbCompare   = "compare"
	verbRestart   = "restart"
)

const (
	hereFlag  = "--here"  // switch in this process, not in a separate unit
	forceFlag = "--force" // for check and go
)

func run(args []string, out, diag io.Writer) int {
	if version.Answer("pve-ha-switch", args, out) {
		return exitOK
	}
	_ = process.NoCoreDumps() // for the passwords in fence.cfg; it fails only without /proc
	// The switch must continue even if the terminal is closed.
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT, syscall.SIGPIPE)
	if err := os.Setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin"); err != nil {
		fmt.Fprintln(diag, err)
		return exitUsage
	}
	here, force := slices.Contains(args, hereFlag), slices.Contains(args, forceFlag)
	args = slices.DeleteFunc(slices.Clone(args), func(a string) bool { return a == hereFlag || a == forceFlag })
	if len(args) != 1 || force && args[0] != verbCheck && args[0] != verbGo {
		fmt.Fprint(diag, usage)
		return exitUsage
	}
	if args[0] == "help" || args[0] == "--help" {
		fmt.Fprint(out, usage)
		return exitOK
	}
	if os.Geteuid() != 0 {
		fmt.Fprintln(diag, "please run as root")
		return exitRefused
	}
	node, end, err := thisNode(out)
	if err != nil {
		fmt.Fprintln(diag, err)
		return exitRefused
	}
	defer end()
	node.Force = force
	return obey(node, args[0], here, diag)
}

func obey(node *switchover.Node, verb string, here bool, diag io.Writer) int {
	switch verb {
	case verbStatus:
		whole, err := node.Status()
		return answer(whole, err, diag)
	case verbCheck:
		return answer(node.Check(context.Background()), nil, diag)
	case verbRecover:
		return answer(true, node.Recover(), diag)
	case verbCompare:
		return answer(true, node.Compare(), diag)
	case verbRestart:
		if !here {
			return elsewhere(verb, false, diag)
		}
		return outcome(node.Restart(context.Background()), diag)
	case verbGo, verbPerl, verbConfigure, verbRetire:
	default:
		fmt.Fprint(diag, usage)
		return exitUsage
	}
	if !here && booted() {
		status := elsewhere(verb, node.Force, diag)
		if status == exitOK && terminal.IsAttended(os.Stdin, os.Stdout) {
			dialog := terminal.Dialog{In: os.Stdin, Out: node.Out, Timeout: time.Minute}
			node.OfferStartAlone(context.Background(), dialog.Ask)
		}
		return status
	}
	to, choice := switchover.Stack(verb), true
	switch verb {
	case verbConfigure:
		to, choice = node.Wanted(), false
	case verbRetire:
		to, choice = switchover.Perl, false
	}
	return outcome(node.Switch(context.Background(), to, choice), diag)
}

func outcome(err error, diag io.Writer) int {
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, switchover.ErrRefused):
		fmt.Fprintln(diag, err)
		return exitRefused
	}
	fmt.Fprintln(diag, err)
	return exitBroken
}

func answer(good bool, err error, diag io.Writer) int {
	if err != nil {
		fmt.Fprintln(diag, err)
	}
	if err != nil || !good {
		return exitRefused
	}
	return exitOK
}

func booted() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// elsewhere switches in a separate systemd unit, so that it continues when the terminal
// or the package manager dies. If the unit itself is killed, systemd starts the stopped
// daemons again.
func elsewhere(verb string, force bool, diag io.Writer) int {
	program, err := os.Executable()
	if err != nil {
		fmt.Fprintln(diag, err)
		return exitRefused
	}
	args := []string{
		"--quiet", "--collect", "--service-type=exec",
		"--unit=pve-ha-switch", "--description=Change of the HA stack",
		"--property=ExecStopPost=" + program + " " + verbRecover,
	}
	if verb != verbRestart { // its caller is about to end, so its output goes to the journal
		args = append(args, "--wait", "--pipe")
	}
	args = append(args, program, verb, hereFlag)
	if force {
		args = append(args, forceFlag)
	}
	cmd := exec.Command("systemd-run", args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = nil, os.Stdout, os.Stderr
	err = cmd.Run()
	var exit *exec.ExitError
	if err == nil || errors.As(err, &exit) && exit.ExitCode() > 0 {
		return cmd.ProcessState.ExitCode()
	}
	fmt.Fprintln(diag, "cannot follow the change:", err)
	return exitBroken
}

func thisNode(out io.Writer) (*switchover.Node, func(), error) {
	name, err := daemon.NodeName()
	if err != nil {
		return nil, nil, err
	}
	client := ipcc.New(ipcc.Config{})
	end := func() { _ = client.Close() } // the process ends
	fs, err := pmxcfsio.New(pmxcfsio.Config{IPC: client})
	if err != nil {
		end()
		return nil, nil, fmt.Errorf("cluster file system: %w", err)
	}
	return &switchover.Node{Name: name, Cluster: node.Pmxcfs{FS: fs}, Out: out, Run: command, Now: time.Now, Sleep: time.Sleep}, end, nil
}

func command(name string, args ...string) (string, error) {
	return doctor.Output(context.Background(), name, args...)
}
