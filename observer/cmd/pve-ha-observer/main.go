// Command pve-ha-observer watches a cluster that runs the Perl stack, and changes nothing in it.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/version"
	"pveha/observer"
	"pveha/pmxcfsio/ipcc"
	"pveha/watchdogmux/expiry"
)

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	if version.Answer("pve-ha-observer", args, os.Stdout) {
		return 0
	}
	name, err := daemon.NodeName()
	switch {
	case err != nil:
	case len(args) != 1 || args[0] != "daemon":
		hactl.UseObserver()
		ipc := ipcc.New(ipcc.Config{})
		defer func() { _ = ipc.Close() }() // the process ends
		node := observer.Node{Name: name, IPC: ipc, Dir: observer.Dir, EncoderDir: encoderDir(), Machine: doctor.ThisMachine}
		return hactl.WithConsole(func(ctx context.Context, stdio hactl.Stdio) int { return node.Run(ctx, stdio, args) })
	default:
		err = serve(name)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// encoderDir returns where the package has its pve-ha-exposition, or "" if the package is not installed.
func encoderDir() string {
	const packaged = "/usr/libexec/pve-ha-observer"
	if _, err := os.Stat(packaged); err != nil {
		return ""
	}
	return packaged
}

// serve is what the unit runs.
func serve(node string) error {
	runtime.GOMAXPROCS(1) // as in the other daemons
	program, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log := func(e ha.Entry) { fmt.Fprintln(os.Stderr, inert.Line(e.Text)) }
	return observer.Watch(ctx, observer.WatchConfig{Node: node, Boot: expiry.BootID(), Dir: observer.Dir, Log: log, Program: program})
}
