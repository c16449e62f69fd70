// Command pve-ha-etcd is the HA stack on etcd. It acts by the name that it is called with, so that the
// processes of a node share one file and its pages in memory.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/admin"
	"pveha/etcd/internal/daemons"
	"pveha/etcd/internal/manager"
	"pveha/etcd/internal/settings"
	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/process"
)

func main() {
	hacfg.AllowUnits()
	hacfg.DefaultShutdownPolicy = ha.PolicyMigrate // no unit has memory that is worth the wait for its node
	platform.UseEtcd()
	switch filepath.Base(os.Args[0]) {
	case "pve-ha-crm":
		daemons.CRM()
	case "pve-ha-lrm":
		daemons.LRM()
	case "ha-manager":
		manager.Main()
	default:
		os.Exit(administer(os.Args[1:]))
	}
}

// administer runs the program's own commands.
func administer(args []string) int {
	host, err := daemon.NodeName()
	if err != nil {
		fmt.Fprintln(os.Stderr, "pve-ha-etcd:", err)
		return 1
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends it at once
	if len(args) > 0 && (args[0] == "attend" || args[0] == "member") {
		signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP) // the log may go away
		runtime.GOMAXPROCS(1)                          // more threads only wake each other
		_ = process.RelaxTimers()                      // or else it needs more CPU time
	}
	out, err := os.Stdout.Stat()
	return admin.Machine{
		Place: settings.Local, Host: host, Root: os.Geteuid() == 0, Systemctl: admin.Systemctl, Patience: admin.Patience,
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Terminal: err != nil || out.Mode()&os.ModeCharDevice != 0, Getenv: os.Getenv,
	}.Run(ctx, args)
}
