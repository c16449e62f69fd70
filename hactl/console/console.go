// Package console runs ha-manager as a process, whatever its store: with signals, a terminal, and the
// parts of the environment that a node has.
package console

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"golang.org/x/term"

	"pveha/crm/pve"
	"pveha/hactl"
	"pveha/hactl/subcmd"
	"pveha/hactl/whatif"
	hanode "pveha/internal/node"
	"pveha/internal/process"
	"pveha/internal/store"
)

// heapGrowth lets the heap grow to a few dozen MB before the first garbage collection.
// Most commands have ended by then.
const heapGrowth = 1000

// heapLimit ends that growth, which would take gigabytes for the largest files.
const heapLimit = 256 << 20

// Run executes the call of this process, and returns its exit status. environment also returns what ends it.
func Run(environment func() (subcmd.Env, func(), error)) int {
	return Main(func(ctx context.Context, stdio hactl.Stdio) int {
		env, end, err := environment()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer end()
		return hactl.Run(ctx, env, stdio, os.Args[1:])
	})
}

// Main gives a call the signals and the streams of this process, and returns its exit status.
func Main(call func(context.Context, hactl.Stdio) int) int {
	debug.SetGCPercent(heapGrowth)
	debug.SetMemoryLimit(heapLimit)
	_ = process.NoCoreDumps() // for the passwords in fence.cfg; it fails only without /proc
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	stdio := hactl.Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv}
	if term.IsTerminal(int(os.Stdout.Fd())) {
		stdio.Terminal = terminal{}
	}
	return call(ctx, stdio)
}

// Snapshot takes a snapshot of the cluster through the environment of the master, which
// is only read. That stays open until ctx ends, for the files of the guests.
func Snapshot(ctx context.Context, node string, files store.Store) (subcmd.Snapshot, error) {
	master, err := pve.New(pve.Config{Config: hanode.Config{Node: node, Files: files}, OnlyKnownAgents: true})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, master.Close)
	return whatif.Take(master)
}
