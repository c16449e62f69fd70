package bed

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"pveha/internal/clock"
	"pveha/internal/journal"
	"pveha/internal/process"
	"pveha/watchdogmux"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/wdconfig"
)

// The programs inside a node that the test binary simulates, by the name under which it
// is started.
const (
	standInMux    = "watchdog-mux"
	standInHands  = "remote-hands"
	standInAction = "guest-action"
	standInVM     = "qemu-system-standin"
	standInCT     = "lxc-standin"

	standInQmeventd = "qmeventd"
	standInRelay    = "pmxcfs-relay"
	standInStatd    = "pvestatd"
	standInQM       = "qm"
	standInPCT      = "pct"
	standInLXCStart = "lxc-start"
	standInWrapper  = "pve-container-stop-wrapper"
)

// runStandIn runs the simulated program if the binary was started under its name.
func runStandIn() {
	switch filepath.Base(os.Args[0]) {
	case standInMux:
		os.Exit(runMux())
	case standInChassis:
		os.Exit(runChassis(os.Args[1], os.Args[2:]))
	case standInHands:
		os.Exit(runHands())
	case standInPerlCRM:
		os.Exit(runPerl(openPerlCRM))
	case standInPerlLRM:
		os.Exit(runPerlLRM(os.Args[1:]))
	case standInAction, standInAction + "-task":
		os.Exit(runActionProgram(os.Args[1:]))
	case standInWeb:
		os.Exit(runWeb(os.Args[1], os.Args[2]))
	case standInVM:
		os.Exit(runVM(os.Args))
	case standInCT:
		os.Exit(runCT(os.Args))
	case standInQmeventd:
		os.Exit(runQmeventd())
	case standInStatd:
		os.Exit(runStatd())
	case standInRelay:
		os.Exit(runRelay())
	case standInQM:
		os.Exit(runQM(os.Args[1:]))
	case standInPCT:
		os.Exit(runPCT(os.Args[1:]))
	case standInPvesh:
		os.Exit(runPvesh(os.Args[1:]))
	case standInLXCStart:
		os.Exit(runLXCStart(os.Args))
	case standInWrapper:
		os.Exit(runStopWrapper(os.Args[1]))
	}
}

// runMux runs watchdog-mux with the board instead of /dev/watchdog.
func runMux() int {
	runtime.GOMAXPROCS(1) // as in the real program, whose spare threads are sufficient for one processor
	log := journal.Open(journal.Config{Outputs: []journal.Output{journal.Lines(os.Stderr)}})
	settings, err := wdconfig.ReadNode(os.Getenv)
	if err != nil {
		return complain("%v", err)
	}
	mux := watchdogmux.Daemon{
		Socket:     watchdogmux.DefaultSocket,
		Marker:     watchdogmux.DefaultMarker,
		Journal:    log,
		Settings:   settings,
		Getenv:     os.Getenv,
		LoadDevice: func() error { return nil },
		OpenDevice: openBoardDevice,
		Harden:     func() error { return process.Protect(process.MultiplexerThreads) },
		Clock:      clock.System{}.Boot,
		Signals:    make(chan os.Signal, 8),
	}
	if filepath.Dir(os.Args[0]) != PerlDir { // the C daemon leaves no record
		mux.Expiry = expiry.DefaultPath
		mux.Drill = drill.DefaultFiles
	}
	return mux.Run()
}

func complain(format string, args ...any) int {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	return 1
}
