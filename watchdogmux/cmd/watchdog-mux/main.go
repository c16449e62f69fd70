// Command watchdog-mux lets the CRM and the LRM share the watchdog of their node. If
// one of them stops responding, the node is reset.
package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"pveha/internal/clock"
	"pveha/internal/journal"
	"pveha/internal/process"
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
	// With a second processor, the Go runtime would poll for ten milliseconds each time that the
	// server waits for events. Blocked system calls do not count towards this limit.
	runtime.GOMAXPROCS(1)

	log := journal.Open(journal.Config{Outputs: outputs(), Sync: watchdogmux.SyncSystemJournal})
	settings, err := wdconfig.ReadNode(os.Getenv)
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
		Harden:     harden,
		Clock:      clock.System{}.Boot,
		Signals:    make(chan os.Signal, 8),
	}
	return daemon.Run()
}

func harden() error {
	return errors.Join(process.Protect(process.MultiplexerThreads), watchdogmux.Harden())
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
