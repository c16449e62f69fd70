package unit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"pveha/internal/ha"
)

// Limits, in seconds.
const (
	// jobSeconds is for a start, and for a stop without a timeout. Usually those of the unit end it earlier.
	jobSeconds = 600
	// killSeconds is for ExecStop= and ExecStopPost= after the main process was killed, and then again for
	// the end of all processes.
	killSeconds = 10
	// trialSeconds is how long a unit has to stay up for its start to count. One of Type=simple is active even
	// if its program is missing, and would be started again and again instead of on another node.
	trialSeconds = 1
)

// stopTries is how many stop jobs may fail, as for a mount that is in use, or be replaced by a start.
const stopTries = 3

// lastLooks is how often a stop looks again when its time is over. So a process that was held up itself still
// kills before it gives up.
const lastLooks = 10

// driver gives jobs to systemd and waits for them. It goes by the state of the unit: a signal only ends a
// wait early, and may be lost in a daemon-reexec.
type driver struct {
	*Config
	bus       *bus
	news      chan struct{}
	isService func(string) bool
}

func newDriver(cfg *Config, isService func(string) bool) *driver {
	news := make(chan struct{}, 1)
	return &driver{cfg, newBus(cfg, func(string) { poke(news) }), news, isService}
}

func (d *driver) state(ctx context.Context, name string) (state, error) {
	return d.bus.state(ctx, name, d.isService)
}

// pause waits for news. The end of a process that was left behind brings none.
func (d *driver) pause(ctx context.Context) {
	select {
	case <-d.news:
	case <-time.After(d.seconds(1) / 4):
	case <-ctx.Done():
	}
}

// start returns when the unit is up, or its start has failed.
func (d *driver) start(ctx context.Context, name string) error {
	// This also resets the count for StartLimitBurst=: the restart policy of the service decides.
	if err := d.bus.manage(ctx, "ResetFailedUnit", name); err != nil && !isNoSuchUnit(err) {
		return err
	}
	if err := d.bus.manage(ctx, "StartUnit", name, "replace"); err != nil {
		return fmt.Errorf("%s was not started: %w", name, err)
	}
	for end := time.Now().Add(d.seconds(jobSeconds)); time.Now().Before(end); d.pause(ctx) {
		p, err := d.bus.properties(ctx, name)
		switch {
		case err != nil:
			return err
		case p.up():
			return d.lasts(ctx, name, p.since)
		case p.job == 0 && p.active == "inactive" && d.bus.lastResult(name) == "done":
			return fmt.Errorf("%s is inactive after its start: a condition is not met, or it has ended and lacks RemainAfterExit=yes", name)
		case p.job == 0:
			return fmt.Errorf("%s is %s after its start (job: %s): see 'journalctl -u %s'", name, p.active, cmp.Or(d.bus.lastResult(name), "unknown"), word(name))
		case !p.ended():
			continue
		}
		// Its job still waits. Behind that of the LRM it would run when the watchdog is closed.
		if ends, err := d.bus.lrmEnds(ctx); err != nil || ends {
			return cmp.Or(err, fmt.Errorf("%s is not started while the LRM ends", name))
		}
	}
	return fmt.Errorf("%s has not started within %d s", name, jobSeconds)
}

// lasts returns an error if a unit that has come up ends within trialSeconds.
func (d *driver) lasts(ctx context.Context, name string, since uint64) error {
	for end := time.Now().Add(d.seconds(trialSeconds)); time.Now().Before(end); {
		d.pause(ctx)
		if p, err := d.bus.properties(ctx, name); err != nil || !p.up() || p.since != since {
			return cmp.Or(err, fmt.Errorf("%s has ended right after its start: see 'journalctl -u %s'", name, word(name)))
		}
	}
	return nil
}

// stop returns nil when the unit is down. After timeout seconds it kills it.
func (d *driver) stop(ctx context.Context, name string, timeout int) error {
	begun, tries, lateLooks := time.Now(), 1, 0
	var refused error
	told := map[string]string{} // the mode of the last stop job, by unit
	killed := map[string]bool{}
	for ; ; d.pause(ctx) {
		overdue := time.Since(begun) - d.seconds(timeout)
		s, err := d.state(ctx, name)
		if err != nil || !s.runs() {
			return err
		}
		if len(told) > 0 && !slices.ContainsFunc(s, func(p properties) bool { return p.job != 0 || p.left || p.active == "deactivating" }) {
			clear(told)
			tries++
		}
		if overdue > d.seconds(2*killSeconds) {
			lateLooks++
		}
		if tries > stopTries || lateLooks > lastLooks {
			return errors.Join(fmt.Errorf("%s does not stop: see 'systemctl status %s'", name, word(name)), refused)
		}
		ends, err := d.bus.lrmEnds(ctx)
		if err != nil {
			return err
		}
		mode := "replace"
		if ends || overdue > 0 && len(told) > 0 {
			mode = "ignore-dependencies" // a job that is queued already takes this on, and waits for no other
		}
		for _, p := range s {
			if p.runs() && told[p.id] != mode {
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
	case p.left || p.runs() && overdue > grace:
		return "all"
	case p.runs() && overdue > 0:
		return "main"
	}
	return ""
}

// kill says so once for each unit. It fails if there is no such process, and the state tells the rest.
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
