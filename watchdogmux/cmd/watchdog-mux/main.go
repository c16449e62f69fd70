// Command watchdog-mux lets the CRM and the LRM share the watchdog of their node. If
// one of them stops responding, the node is reset.
package main

import (
	"fmt"
	"os"
	"runtime"

	"pveha/internal/clock"
	"pveha/internal/journal"
	"pveha/internal/version"
	"pveha/watchdogmux"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/watchdog"
	"pveha/watchdogmux/wdconfig"
)

func main() { os.Exit(run()) }

func run() int {
	if version.Answer("watchdog-mux", os.Args[1:], os.Stdout) {
		return 0
	}
	if len(os.Args) > 1 {
		fmt.Fprintln(os.Stderr, "usage: watchdog-mux [--version]")
		return 2
	}
	// One processor for the clients, one for the journal. More would only use memory on
	// a machine with many cores.
	runtime.GOMAXPROCS(2)

	log := journal.Open(journal.Config{Outputs: outputs(), Sync: watchdogmux.SyncSystemJournal})
	settings, err := wdconfig.Read(os.Getenv, wdconfig.File)
	if err != nil {
		log.Log(err.Error())
	}
	for _, problem := range wdconfig.Problems(wdconfig.File) {
		log.Log(fmt.Sprintf("%s:%d: %s", wdconfig.File, problem.Line, problem.Text))
	}
	daemon := watchdogmux.Daemon{
		Socket:   watchdogmux.DefaultSocket,
		Marker:   watchdogmux.DefaultMarker,
		Journal:  log,
		Settings: settings,
		Drill:    drill.DefaultFiles,
		Expiry:   expiry.DefaultPath,
		Getenv:   os.Getenv,
		LoadDevice: func() error {
			return watchdog.Loader{Path: watchdog.DefaultPath, Module: settings[wdconfig.Module], Log: log.Log}.Load()
		},
		OpenDevice: func() (watchdogmux.Device, error) { return watchdog.Open(watchdog.Config{}) },
		Harden:     watchdogmux.Harden,
		Clock:      clock.System{}.Boot,
		Signals:    make(chan os.Signal, 8),
	}
	return daemon.Run()
}

// outputs returns the standard error, which systemd connects to the journal, and the
// kernel log as a fallback when journald is not running.
func outputs() []journal.Output {
	outputs := []journal.Output{journal.Lines(os.Stderr)}
	if kmsg, err := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0); err == nil {
		outputs = append(outputs, journal.Lines(kmsg))
	}
	return outputs
}
