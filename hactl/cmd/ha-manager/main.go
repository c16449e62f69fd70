// Command ha-manager is the command line of the HA stack.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/report"
	"pveha/hactl/snapshot"
	"pveha/internal/daemon"
	"pveha/internal/version"
	hanode "pveha/node"
	"pveha/node/counters"
	"pveha/node/cpg"
	"pveha/node/crashlog"
	"pveha/node/recorder"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/watchdogmux/wdconfig"
)

// root is the mount point of the cluster file system. Test builds set a different one.
var root = pmxcfsio.DefaultRoot

// historyDir is the directory of the flight recorder. Test builds set a different one.
var historyDir = recorder.DefaultDir

// perlProgram is the command of the Perl package. Test builds set a different one.
var perlProgram = hactl.DivertedPerlProgram

func main() { os.Exit(run()) }

func run() int {
	if version.Answer("ha-manager", os.Args[1:], os.Stdout) {
		return 0
	}
	// This comes first, so that the Perl program inherits none of the signal settings or limits of this
	// process.
	if note := hactl.HandOver(hactl.PerlProgram{Path: perlProgram}, os.Args[1:]); note != "" {
		defer fmt.Fprintln(os.Stderr, note)
	}
	return hactl.Main(environment)
}

// environment returns the cluster of this node. pmxcfs can only be asked if the file
// system is at its usual mount point.
func environment() (cli.Env, func(), error) {
	node, err := daemon.NodeName()
	if err != nil {
		return cli.Env{}, nil, err
	}
	cfg := pmxcfsio.Config{Root: root}
	end := func() {}
	corosync := ""
	if root == pmxcfsio.DefaultRoot {
		corosync = cpg.DefaultName
		client := ipcc.New(ipcc.Config{})
		cfg.IPC, end = client, func() { _ = client.Close() }
	}
	fs, err := pmxcfsio.New(cfg)
	if err != nil {
		return cli.Env{}, nil, err
	}
	files := hanode.Pmxcfs{FS: fs}
	env := hactl.NewEnv(hactl.NodeConfig{
		FS: files, IPC: cfg.IPC, Node: node, Root: os.Geteuid() == 0, HistoryDir: historyDir, StateDir: hanode.DefaultStateDir,
		Settings: wdconfig.File, CorosyncSocket: corosync,
	})
	env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (cli.Predictor, error) {
		return hactl.NewPredictor(ctx, s, files)
	}
	if root == pmxcfsio.DefaultRoot { // another mount is not that of this machine
		env.Machine = doctor.ThisMachine
	}
	env.Report = &report.Machine{Manager: "/proc/self/exe", CrashDir: crashlog.TraceDir(hanode.DefaultStateDir), Patience: time.Minute}
	env.Exporter = hactl.Exporter{FS: files, Node: node, CountsDir: counters.DefaultDir, Corosync: "/etc/corosync/corosync.conf"}
	return env, end, nil
}
