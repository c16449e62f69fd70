// Command ha-manager is the command line of the HA stack.
package main

import (
	"context"
	"fmt"
	"os"

	"pveha/hactl"
	"pveha/hactl/console"
	"pveha/hactl/doctor"
	"pveha/hactl/live"
	"pveha/hactl/perlcmd"
	"pveha/hactl/subcmd"
	"pveha/internal/counters"
	"pveha/internal/daemon"
	"pveha/internal/history/recorder"
	"pveha/internal/store"
	"pveha/internal/version"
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

func run() int {
	if version.Answer("ha-manager", os.Args[1:], os.Stdout) {
		return 0
	}
	// This comes first, so that the Perl program inherits no signal settings or limits of ours.
	if note := hactl.HandOver(perlcmd.Program{Path: perlProgram}, os.Args[1:]); note != "" {
		defer fmt.Fprintln(os.Stderr, note)
	}
	return console.Run(environment)
}

// environment returns the cluster of this node. pmxcfs can only be asked if the file
// system is at its usual mount point.
func environment() (subcmd.Env, func(), error) {
	node, err := daemon.NodeName()
	if err != nil {
		return subcmd.Env{}, nil, err
	}
	cfg := pmxcfsio.Config{Root: root}
	end := func() {}
	if root == pmxcfsio.DefaultRoot {
		client := ipcc.New(ipcc.Config{})
		cfg.IPC, end = client, func() { _ = client.Close() }
	}
	fs, err := pmxcfsio.New(cfg)
	if err != nil {
		return subcmd.Env{}, nil, err
	}
	files := store.Pmxcfs{FS: fs}
	env := live.New(live.Config{FS: files, IPC: cfg.IPC, Node: node, Root: os.Geteuid() == 0, HistoryDir: historyDir, Settings: wdconfig.File})
	env.Snapshot = func(ctx context.Context) (subcmd.Snapshot, error) { return console.Snapshot(ctx, node, files) }
	if root == pmxcfsio.DefaultRoot { // another mount is not that of this machine
		env.Machine = doctor.ThisMachine
	}
	env.Exporter = live.Exporter{FS: files, Node: node, CountsDir: counters.DefaultDir, Corosync: "/etc/corosync/corosync.conf"}
	return env, end, nil
}
