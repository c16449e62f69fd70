// Command ha-manager is the command line of the HA stack.
package main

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
	"pveha/hactl/doctor"
	"pveha/hactl/perlcmd"
	"pveha/hactl/whatif"
	"pveha/internal/process"
	"pveha/internal/version"
	hanode "pveha/node"
	"pveha/node/recorder"
	"pveha/node/store"
	"pveha/node/tally"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/watchdogmux/wdconfig"
)

// root is the mount point of the cluster file system. Test builds set a different one.
var root = pmxcfsio.DefaultRoot

// historyDir is the folder of the flight recorder. Test builds set a different one.
var historyDir = recorder.DefaultDir

// perlProgram is the command of the Perl package. Test builds set a different one.
var perlProgram = perlcmd.Diverted

func main() { os.Exit(run()) }

// heapGrowth lets the heap grow to a few dozen MB before the first garbage collection.
// Most commands have ended by then.
const heapGrowth = 1000

func run() int {
	if version.Answer("ha-manager", os.Args[1:], os.Stdout) {
		return 0
	}
	// This comes first, so that the Perl program inherits no signal settings or limits of ours.
	if note := hactl.HandOver(perlcmd.Program{Path: perlProgram}, os.Args[1:]); note != "" {
		defer fmt.Fprintln(os.Stderr, note)
	}
	debug.SetGCPercent(heapGrowth)
	_ = process.NoCoreDumps() // for the passwords in fence.cfg; it fails only without /proc
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	env, end, err := environment()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer end()
	stdio := hactl.Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv}
	if term.IsTerminal(int(os.Stdout.Fd())) {
		stdio.Terminal = terminal{}
	}
	return hactl.Run(ctx, env, stdio, os.Args[1:])
}

// environment returns the cluster of this node. pmxcfs can only be asked if the file
// system is at its usual mount point.
func environment() (hactl.Env, func(), error) {
	node, err := hactl.Hostname()
	if err != nil {
		return hactl.Env{}, nil, err
	}
	cfg := pmxcfsio.Config{Root: root}
	end := func() {}
	if root == pmxcfsio.DefaultRoot {
		client := ipcc.New(ipcc.Config{})
		cfg.IPC, end = client, func() { _ = client.Close() }
	}
	fs, err := pmxcfsio.New(cfg)
	if err != nil {
		return hactl.Env{}, nil, err
	}
	env := hactl.Live(hactl.LiveConfig{FS: store.Pmxcfs{FS: fs}, IPC: cfg.IPC, Node: node, Root: os.Geteuid() == 0, HistoryDir: historyDir, Settings: wdconfig.File})
	env.Snapshot = func(ctx context.Context) (hactl.Snapshot, error) { return snapshot(ctx, node, fs) }
	if root == pmxcfsio.DefaultRoot { // another mount is not that of this machine
		env.Machine = doctor.ThisMachine
	}
	env.Exporter = hactl.LiveExporter{FS: store.Pmxcfs{FS: fs}, Node: node, CountsDir: tally.DefaultDir, Corosync: "/etc/corosync/corosync.conf"}
	return env, end, nil
}

// snapshot takes a snapshot of the cluster through the environment of the master, which
// is only read. That stays open until ctx ends, for the files of the guests.
func snapshot(ctx context.Context, node string, fs *pmxcfsio.FS) (hactl.Snapshot, error) {
	master, err := pve.New(pve.Config{Config: hanode.Config{Node: node, Files: store.Pmxcfs{FS: fs}}, OnlyKnownAgents: true})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, master.Close)
	return whatif.Take(master)
}

// terminal is the terminal that the command was started from.
type terminal struct{}

func (terminal) Size() (columns, rows int) {
	columns, rows, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0, 0
	}
	return columns, rows
}

func (terminal) Keys() (<-chan byte, func(), error) {
	in := int(os.Stdin.Fd())
	if !term.IsTerminal(in) {
		return nil, func() {}, nil
	}
	state, err := term.MakeRaw(in)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read single keys: %w", err)
	}
	keys := make(chan byte)
	go func() {
		for {
			var key [1]byte
			if n, err := os.Stdin.Read(key[:]); n == 0 || err != nil {
				return
			}
			keys <- key[0]
		}
	}()
	return keys, func() { _ = term.Restore(in, state) }, nil
}
