package unit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"syscall"
	"time"

	"pveha/internal/ha"
)

// Limits, in seconds.
const (
	// riseSeconds is how long a stop waits for the end of a start, so that systemd runs ExecStop=.
	riseSeconds = 10
	// queueSeconds is how long the job of a stop without a timeout may wait for those of other units.
	queueSeconds = 600
	// killSeconds is for ExecStop= and ExecStopPost= after the main process was killed, and then again for
	// the end of all processes.
	killSeconds = 10
	// trialSeconds is how long a service has to stay up for its start to count. One of Type=simple is active even
	// if its program is missing, and would be started again and again instead of on another node.
	trialSeconds = 1
)

// stopTries is how many stop jobs may fail, as for a mount that is in use, or be replaced by a start.
const stopTries = 3

// lastLooks is how often a stop looks again when its time is over. So a process that was held up itself still
// kills before it gives up.
const lastLooks = 10

// driver gives jobs to systemd and waits for them. It relies on the state of the unit: a signal only ends a
// wait early, and may be lost in a daemon-reexec.
type driver struct {
	*Config
	bus       *bus
	news      chan struct{}
	isService func(string) bool
	crashed   bool // a stop clears up after a failure, and leaves no mark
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

// start returns when the unit is up, or its start has failed. Only the unit's own timeouts limit that, and
// calledOff, which is asked every second.
func (d *driver) start(ctx context.Context, name string, calledOff func() bool) error {
	// This also resets the count for StartLimitBurst=: the restart policy of the service decides.
	if err := d.bus.manage(ctx, "ResetFailedUnit", name); err != nil && !isNoSuchUnit(err) {
		return err
	}
	if err := d.bus.manage(ctx, "StartUnit", name, "replace"); err != nil {
		return fmt.Errorf("%s was not started: %w", name, err)
	}
	jobs := map[string]uint32{} // as they were first seen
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
		case p.job != jobs[p.id]: // as by the stop at a shutdown
			return fmt.Errorf("the start of %s was replaced by another job", p.id)
		case time.Since(asked) >= d.seconds(1):
			asked = time.Now()
			if calledOff() {
				return fmt.Errorf("the start of %s is called off: the master has given another order", name)
			}
		}
		if !p.ended() {
			continue
		}
		// Its job is still queued. If it were ordered after the LRM's own job, it would run once the
		// watchdog is closed.
		if ends, err := d.bus.lrmEnds(ctx); err != nil || ends {
			return cmp.Or(err, fmt.Errorf("%s is not started while the LRM ends", name))
		}
	}
}

// lasts returns an error if a unit that has come up ends within trialSeconds. Only a program can.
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

// ownTimeouts is the timeout of a stop that only those of the unit limit.
const ownTimeouts = -1

// stop returns nil when the unit is down. After timeout seconds it kills it.
func (d *driver) stop(ctx context.Context, name string, timeout int) error {
	begun, tries, lateLooks := time.Now(), 1, 0
	patient := timeout == ownTimeouts
	if patient {
		timeout = queueSeconds
	}
	var refused error
	told := map[string]string{} // the mode of the last stop job, by unit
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
		if len(told) > 0 && !ending && !slices.ContainsFunc(s, func(p properties) bool { return p.job != 0 || p.left }) {
			clear(told)
			tries++
		}
		if overdue > d.seconds(2*killSeconds) {
			lateLooks++
		}
		if tries > stopTries || lateLooks > lastLooks {
			return errors.Join(s.stopped(), refused)
		}
		ends, err := d.bus.lrmEnds(ctx)
		if err != nil {
			return err
		}
		mode := "replace"
		if ends || overdue > 0 && len(told) > 0 {
			mode = "ignore-dependencies" // a job that is queued already takes this on, and waits for no other
		}
		for _, p := range s { // first, as the stop of one takes its parts with it
			if !d.crashed && told[p.id] == "" {
				d.bus.marks.set(p)
			}
		}
		for _, p := range s {
			if p.busy() && told[p.id] != mode {
				told[p.id] = mode
				refused = cmp.Or(d.bus.manage(ctx, "StopUnit", p.id, mode), refused)
				poke(d.news)
			} else if whom := victims(p, overdue, d.seconds(killSeconds)); whom != "" {
				d.kill(ctx, p, whom, killed)
			}
		}
	}
}

// victims returns which processes of a unit that is to stop are killed now; "" for none. The main process
// comes first: ExecStop= may still have to give up an address.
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
