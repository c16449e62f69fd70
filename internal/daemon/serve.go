package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/sdnotify"
	"pveha/internal/supervise"
)

// serving is how the daemon is run.
type serving struct {
	debug  bool   // the administrator reads the output
	notify string // socket of systemd, "" for none
	// ready is called once: with nil when the daemon runs, or with the error.
	ready func(error)
}

// errorPause is the pause after a round that failed before its own wait.
const errorPause = 5 * time.Second

// serve runs the daemon until it ends. The caller holds the lock of the pid file.
func (c *command) serve(s serving) int {
	journal := c.OpenJournal(s.debug)
	defer journal.Close(closeTimeout)
	d := &served{log: func(level ha.Level, text string) { journal.Log(ha.Entry{Level: level, Text: text}) }}

	signals := d.catchSignals()
	defer signal.Stop(signals)

	file := c.pidFile()
	if err := file.write(); err != nil {
		s.ready(err)
		return exitFailure
	}
	defer file.remove()
	d.log(ha.LevelInfo, "starting server")

	loop, err := c.Open(journal.Log)
	if err != nil {
		s.ready(err)
		return exitFailure
	}
	d.loop = loop
	d.restartable = s.notify != ""
	d.watched = c.Getenv("WATCHDOG_USEC") != ""
	d.notifier, err = sdnotify.New(s.notify)
	if err != nil {
		d.log(ha.LevelWarning, fmt.Sprintf("cannot notify systemd: %v", err))
	}
	defer d.notifier.Close()

	messages, stopRelay := relay(signals, loop.Wake)
	defer stopRelay()
	s.ready(nil)
	d.notifier.Send("READY=1")
	d.run(messages)
	d.notifier.Send("STOPPING=1")
	d.log(ha.LevelInfo, "server stopped")
	loop.Close() // not deferred, because a panic must not look like an orderly exit
	return exitOK
}

// served is the state of the goroutine that owns the daemon.
type served struct {
	log      func(level ha.Level, text string)
	loop     Loop
	notifier *sdnotify.Notifier
	watched  bool // systemd expects a message after every round

	restartable bool // see [Defect]
}

// catchSignals subscribes to the signals that the Perl daemons handle, and ignores
// others that would end the process, because then the watchdog would reset the machine.
func (d *served) catchSignals() chan os.Signal {
	signal.Ignore(unix.SIGPIPE, unix.SIGUSR1, unix.SIGUSR2, unix.SIGALRM, unix.SIGVTALRM)
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, unix.SIGTERM, unix.SIGINT, unix.SIGQUIT, unix.SIGHUP)
	return signals
}

// run runs rounds until the daemon ends. Signals are handled between two rounds.
func (d *served) run(messages <-chan os.Signal) {
	for {
		for waiting := true; waiting; {
			select {
			case sig := <-messages:
				d.take(sig)
			default:
				waiting = false
			}
		}
		alive, err := d.iterate(messages)
		if err != nil {
			d.log(ha.LevelErr, fmt.Sprintf("got unexpected error - %s", strings.TrimSpace(err.Error())))
		}
		if !alive {
			return
		}
		if d.watched {
			d.notifier.Send("WATCHDOG=1")
		}
		if err != nil {
			d.pause(messages)
		}
	}
}

// iterate runs a round. A panic counts as an error of the round, like any failure in a round of the Perl daemons.
// The loop decides what follows if that keeps happening.
func (d *served) iterate(pending <-chan os.Signal) (alive bool, err error) {
	defect := catch(func() { alive, err = d.loop.Iterate() })
	if defect == nil {
		return alive, err
	}
	d.log(ha.LevelErr, fmt.Sprintf("a defect ended this round: %s\n%s", defect.Cause, defect.Stack))
	defect.Restartable = d.restartable && len(pending) == 0
	d.loop.RoundPanicked(*defect)
	return true, errors.New(defect.Cause)
}

func catch(round func()) (defect *Defect) {
	defer func() {
		if cause := recover(); cause != nil {
			defect = &Defect{Cause: fmt.Sprint(cause), Stack: string(debug.Stack())}
		}
	}()
	round()
	return nil
}

// pause waits until the next round, or until a signal arrives.
func (d *served) pause(messages <-chan os.Signal) {
	timer := time.NewTimer(errorPause)
	defer timer.Stop()
	select {
	case sig := <-messages:
		d.take(sig)
	case <-timer.C:
	}
}

var signalNames = map[os.Signal]string{unix.SIGTERM: "TERM", unix.SIGINT: "INT", unix.SIGQUIT: "QUIT", unix.SIGHUP: "HUP"}

// take handles a signal. A second SIGINT ends the process immediately, as with the Perl
// daemons. SIGHUP does not end it, because the configuration is read in every round. (A
// Perl daemon that got a SIGHUP restarts itself when it is told to end later, which is
// never wanted.)
func (d *served) take(sig os.Signal) {
	if sig == unix.SIGINT {
		signal.Reset(unix.SIGINT) // before the log line: its reader may send the next signal at once
	}
	d.log(ha.LevelInfo, "received signal "+signalNames[sig])
	switch sig {
	case unix.SIGHUP:
		d.notifier.Send(fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d", monotonic().Microseconds()))
		d.loop.Reload()
		d.notifier.Send("READY=1")
	default:
		d.restartable = false
		d.loop.RequestShutdown()
	}
}

// wakePeriod is how often the daemon is woken until it has handled a signal. One wake
// is not enough: a round may begin right after it and clear it.
const wakePeriod = 100 * time.Millisecond

// relay passes signals as messages to the goroutine that owns the daemon, and wakes it
// until it has taken them. If signals arrive faster than they are handled, some are
// dropped, as the kernel does.
func relay(signals <-chan os.Signal, wake func()) (messages <-chan os.Signal, stop func()) {
	out := make(chan os.Signal, cap(signals))
	quit, done := make(chan struct{}), make(chan struct{})
	supervise.Go(supervise.Events, func() {
		defer close(done)
		ticker := time.NewTicker(wakePeriod)
		ticker.Stop()
		defer ticker.Stop()
		for {
			select {
			case <-quit:
				return
			case sig := <-signals:
				select {
				case out <- sig:
				default:
				}
				wake()
				ticker.Reset(wakePeriod)
			case <-ticker.C:
				if len(out) == 0 {
					ticker.Stop()
					continue
				}
				wake()
			}
		}
	})
	return out, func() { close(quit); <-done }
}
