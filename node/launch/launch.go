// Package launch is the common main function of the CRM and the LRM. It sets up the
// journal, the history, the cluster file system and the watch for events, and runs the rounds.
package launch

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/process"
	"pveha/internal/supervise"
	"pveha/node"
	"pveha/node/counters"
	"pveha/node/crashlog"
	"pveha/node/notify"
	"pveha/node/recorder"
	"pveha/node/resetlog"
	"pveha/watchdogmux/wdconfig"
)

// Program describes the differences between the two daemons.
type Program struct {
	Name     string        // "pve-ha-crm"
	StopWait time.Duration // how long a stop waits for the daemon
	// Verbs are commands of the program for internal use.
	Verbs map[string]func(args []string) int
	// Store opens the cluster store. Nil is [OpenPmxcfs].
	Store func() (Cluster, error)
	// Notify says how failures of the daemon itself are announced.
	Notify notify.Config
	// Open creates the parts of the daemon, in its own process.
	Open func(node.Config) (Parts, error)
}

// Parts are the parts of a daemon.
type Parts struct {
	Environment Environment
	Start       func() Rounds // creates the daemon, which may log
	Reload      func()        // see [daemon.Loop]; nil: nothing
	Close       func()        // releases other resources; may be nil
}

// Environment is the environment of the daemon; crm/pve and lrm/pve have one each.
type Environment interface {
	ReportReset()
	SurvivesCrash() bool
	HasOutdatedTimeouts() bool
	Run(ctx context.Context)
	Close()
}

// Rounds is a *crm.CRM or a *lrm.LRM, as [daemon.Loop] describes it.
type Rounds interface {
	Iterate() (alive bool, err error)
	RequestShutdown()
}

// Main runs the program and ends the process.
func Main(p Program) {
	// A daemon is mostly idle. With more than one processor, Go would wake a second
	// thread for each event, only to find no work. Blocked system calls do not count
	// towards this limit.
	runtime.GOMAXPROCS(1)
	program := daemon.Program{
		Name: p.Name, StopWait: p.StopWait, Verbs: p.Verbs,
		OpenJournal: func(watched bool) daemon.Journal { return OpenJournal(p.Name, watched) },
		Open:        p.open,
	}
	os.Exit(program.Main(daemon.ThisMachine(), os.Args[1:]))
}

// recordWait is how long an exiting daemon waits for its last event to reach the disk. Without that event, the
// history reports a crash.
const recordWait = 3 * time.Second

// launched is a running daemon.
type launched struct {
	Rounds
	parts      Parts
	waker      *node.Waker
	closeStore func() // closes the store
	stop       context.CancelFunc
	watch      supervise.Group
	record     *recorder.Recorder
	counters   *counters.Counters
	defects    *defects
	failed     failedRounds
	restart    func() error
}

func (p *Program) open(log func(ha.Entry)) (daemon.Loop, error) {
	cluster, err := p.OpenStore()
	if err != nil {
		return nil, err
	}
	if err := process.Protect(process.DaemonThreads); err != nil {
		log(ha.Entry{Level: ha.LevelInfo, Text: strings.ReplaceAll(err.Error(), "\n", "; ")})
	}
	if err := process.RelaxTimers(); err != nil {
		log(ha.Entry{Level: ha.LevelInfo, Text: fmt.Sprintf("cannot relax the timers, which costs CPU time - %v", err)})
	}
	l := &launched{waker: node.NewWaker(), closeStore: cluster.Close, restart: askForRestart}
	source := history.SourceOf(cluster.Node, history.Program(strings.TrimPrefix(p.Name, "pve-ha-")))
	l.record = recorder.Open(recorder.Config{Dir: recorder.DefaultDir, Source: source, Settings: wdconfig.File, Log: log, Patience: recordWait})
	l.defects = &defects{
		daemon: p.Name, node: cluster.Node, log: log, record: l.record.Record,
		file: crashlog.StateFileOf(crashlog.RunDir, p.Name), traces: crashlog.TracesOf(node.DefaultStateDir, p.Name),
		deliver: func(m notify.Message) error { return notify.Deliver(p.Notify, m) },
	}
	supervise.Start(supervise.Config{Failed: l.defects.partFailed, Changed: l.defects.partsChanged})
	crashesRepeatedly := l.defects.begin()
	l.counters = counters.Open(counters.DefaultDir, source)
	record := func(e history.Event) {
		supervise.Call(supervise.Metrics, func() { l.counters.Record(e) })
		l.record.Record(e)
	}
	if l.parts, err = p.Open(node.Config{Node: cluster.Node, Files: cluster.Files, Boot: BootID(), Log: log, Record: record, RecordThen: l.record.RecordThen, RunDir: resetlog.DefaultRunDir, Round: l.observeRound, Waker: l.waker}); err != nil {
		l.counters.Close()
		l.record.Close()
		l.closeStore()
		l.defects.close()
		return nil, err
	}
	l.parts.Environment.ReportReset()
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	monitorHangs(ctx, cluster, l.parts.Environment, log, record)
	l.watch.Go(supervise.Events, func() { l.parts.Environment.Run(ctx) })
	l.Rounds = l.parts.Start()
	if master, isReplaceable := l.Rounds.(Replaceable); isReplaceable && crashesRepeatedly {
		master.DeclineSuccession()
	}
	return l, nil
}

func (l *launched) observeRound(took time.Duration) {
	supervise.Call(supervise.Metrics, func() { l.counters.ObserveRound(took) })
}

// Wake ends the wait between two rounds.
func (l *launched) Wake() { l.waker.Wake() }

// Close ends everything but the workers of an LRM.
func (l *launched) Close() {
	l.stop()
	l.parts.Environment.Close()
	l.watch.Wait()
	if l.parts.Close != nil {
		l.parts.Close()
	}
	l.record.Close()
	l.counters.Close()
	l.closeStore()
	l.defects.close()
}

// BootID returns the first eight digits of the kernel's boot ID, or "" if it is unavailable.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return fmt.Sprintf("%.8s", id)
}
