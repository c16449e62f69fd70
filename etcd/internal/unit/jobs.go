package unit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Limits, in seconds.
const (
	// riseSeconds is how long a stop waits for a start in progress to finish. systemd skips
	// ExecStop= if the start is interrupted.
	riseSeconds = 10
	// queueSeconds is how long a stop job may be queued behind the jobs of other units if the stop
	// has no timeout.
	queueSeconds = 600
	// killSeconds is the time that ExecStop= and ExecStopPost= get after the main process was
	// killed. All remaining processes are then killed, and get the same time to exit.
	killSeconds = 10
	// trialSeconds is how long a service must stay up for its start to count as successful. A
	// Type=simple service becomes active even if its program is missing. Without this wait, it
	// would be restarted forever instead of being relocated.
	trialSeconds = 1
)

// stopTries limits the attempts to stop a unit. A stop job can fail, for example on a busy mount,
// or be replaced by a start job.
const stopTries = 3

// finalPolls is how many more times a stop polls the unit after its final deadline. This ensures
// that a worker which was itself stalled past the deadline still kills the unit before giving up.
const finalPolls = 10

// driver submits jobs to systemd and waits for them. It polls the state of the unit and uses
// signals only to wake up early, because signals can be lost during a daemon-reexec.
type driver struct {
	*Config
	bus       *bus
	news      chan struct{}
	isService func(string) bool
	crashed   bool // the stop cleans up after a failure, and writes no marker
}

func newDriver(cfg *Config, isService func(string) bool) *driver {
	news := make(chan struct{}, 1)
	return &driver{cfg, newBus(cfg, func(string) { poke(news) }), news, isService, false}
}

func (d *driver) state(ctx context.Context, name string) (state, error) {
	return d.bus.state(ctx, name, d.isService)
}

// pause waits for a signal or a timeout. The exit of a leftover process causes no signal.
func (d *driver) pause(ctx context.Context) {
	select {
	case <-d.news:
	case <-time.After(d.seconds(1) / 4):
	case <-ctx.Done():
	}
}

// start starts a unit and waits until it is up or has failed. The wait is limited only by the
// unit's own timeouts and by calledOff, which is polled every second.
func (d *driver) start(ctx context.Context, name string, calledOff func() bool) error {
	// This also resets the counter for StartLimitBurst=, so that only the HA restart policy limits
	// the attempts.
	if err := d.bus.manage(ctx, "ResetFailedUnit", name); err != nil && !isNoSuchUnit(err) {
		return err
	}
	if err := d.bus.manage(ctx, "StartUnit", name, "replace"); err != nil {
		return fmt.Errorf("%s was not started: %w", name, err)
	}
	jobs := map[string]uint32{} // the first job ID seen for each unit
	for asked := time.Now(); ; d.pause(ctx) {
		s, err := d.state(ctx, name)
		if err != nil {
			return err
		}
		p := s.lacks()
		if p == nil {
			return d.lasts(ctx, s)
		}
		jobs[p.id] = cmp.Or(jobs[p.id], p.job)
		switch {
		case p.job == 0 && p.active == "inactive" && d.bus.lastResult(p.id) == "done":
			return fmt.Errorf("%s is inactive after its start: a condition is not met, or it has ended and lacks RemainAfterExit=yes", p.id)
		case p.job == 0:
			return fmt.Errorf("%s is %s after its start (job: %s): see 'journalctl -u %s'", p.id, p.active, cmp.Or(d.bus.lastResult(p.id), "unknown"), word(p.id))
		case p.job != jobs[p.id]: // for example, by the stop job of a shutdown
			return fmt.Errorf("the start of %s was replaced by another job", p.id)
		case time.Since(asked) >= d.seconds(1):
			asked = time.Now()
			if calledOff() {
				return fmt.Errorf("the start of %s is cancelled: %w", name, action.ErrCancelled)
			}
		}
		if !p.ended() {
			continue
		}
		// The start job is still queued. Give up if the LRM is stopping: a job that is ordered
		// after the LRM's stop job would start the unit after the watchdog has been closed.
		if ends, err := d.bus.lrmEnds(ctx); err != nil || ends {
			return cmp.Or(err, fmt.Errorf("%s is not started while the LRM ends", name))
		}
	}
}

// lasts returns an error if a newly started unit ends within trialSeconds. It waits only if the
// unit or one of its parts is a long-running .service unit.
func (d *driver) lasts(ctx context.Context, first state) error {
	if !slices.ContainsFunc(first, func(p properties) bool { return path.Ext(p.id) == ".service" && !p.oneshot }) {
		return nil
	}
	for end := time.Now().Add(d.seconds(trialSeconds)); time.Now().Before(end); {
		d.pause(ctx)
		s, err := d.state(ctx, first[0].id)
		if err != nil {
			return err
		}
		if p := s.lacks(); p != nil || s[0].since != first[0].since {
			name := cmp.Or(p, &s[0]).id
			return fmt.Errorf("%s has ended right after its start: see 'journalctl -u %s'", name, word(name))
		}
	}
	return nil
}

// ownTimeouts is the timeout value that leaves a stop to the unit's own timeouts.
const ownTimeouts = -1

// stop stops a unit, and kills it after timeout seconds. It returns nil only if the unit is down.
func (d *driver) stop(ctx context.Context, name string, timeout int) error {
	begun, tries, latePolls := time.Now(), 1, 0
	patient := timeout == ownTimeouts
	if patient {
		timeout = queueSeconds
	}
	var refused error
	reported := map[string]string{} // the mode of the last stop job, by unit
	killed := map[string]bool{}
	for rising := true; ; d.pause(ctx) {
		s, err := d.state(ctx, name)
		if err != nil {
			return err
		}
		d.bus.marks.sweep(s)
		if !slices.ContainsFunc(s, properties.busy) {
			return s.stopped()
		}
		if rising && !d.crashed && time.Since(begun) < d.seconds(min(timeout, riseSeconds)) && slices.ContainsFunc(s, properties.stopTooEarly) {
			continue
		}
		ending := slices.ContainsFunc(s, func(p properties) bool { return p.active == "deactivating" })
		if rising || patient && ending {
			rising, begun = false, time.Now()
		}
		overdue := time.Since(begun) - d.seconds(timeout)
		if len(reported) > 0 && !ending && !slices.ContainsFunc(s, func(p properties) bool { return p.job != 0 || p.left }) {
			clear(reported)
			tries++
		}
		if overdue > d.seconds(2*killSeconds) {
			latePolls++
		}
		if tries > stopTries || latePolls > finalPolls {
			return d.bus.withMountUsers(ctx, s, errors.Join(s.stopped(), refused))
		}
		if len(killed) > 0 || slices.ContainsFunc(s, func(p properties) bool { return strings.HasSuffix(p.sub, "sigkill") }) {
			if err := d.requireVerified(ctx, name, s); err != nil {
				return err
			}
		}
		ends, err := d.bus.lrmEnds(ctx)
		if err != nil {
			return err
		}
		mode := "replace"
		if ends || overdue > 0 && len(reported) > 0 {
			mode = "ignore-dependencies" // also applies to an already queued job, which then waits for no other job
		}
		for _, p := range s { // write all markers first, because stopping a unit also stops its parts
			if !d.crashed && reported[p.id] == "" {
				d.bus.marks.set(p)
			}
		}
		for _, p := range s {
			if p.busy() && reported[p.id] != mode {
				reported[p.id] = mode
				refused = cmp.Or(d.bus.manage(ctx, "StopUnit", p.id, mode), refused)
				poke(d.news)
			} else if whom := victims(p, overdue, d.seconds(killSeconds)); whom != "" {
				d.kill(ctx, p, whom, killed)
			}
		}
	}
}

// victims returns which processes of a stopping unit must be killed now, or "" for none. At first
// only the main process is killed, so that ExecStop= can still release resources such as an
// address.
func victims(p properties, overdue, grace time.Duration) string {
	switch {
	case p.left || p.busy() && overdue > grace:
		return "all"
	case p.busy() && overdue > 0:
		return "main"
	}
	return ""
}

// kill kills the processes of a unit, and logs that once. The call fails if no such process exists, so the
// caller relies on the state of the unit instead.
func (d *driver) kill(ctx context.Context, p properties, whom string, killed map[string]bool) {
	if d.bus.manage(ctx, "KillUnit", p.id, whom, int32(syscall.SIGKILL)) != nil || killed[p.id] {
		return
	}
	killed[p.id] = true
	text := p.id + " has not stopped in time, killing it"
	if p.left {
		text = p.id + " has left processes behind, killing them"
	}
	d.Log(ha.Entry{Level: ha.LevelWarning, Text: text})
}
