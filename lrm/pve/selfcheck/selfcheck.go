// Package selfcheck examines the local machine for the LRM, which publishes the result as an [ha.NodeReport].
//
// The checks are those of "ha-manager doctor --local". They run in a child process, so they exist only once, and one that
// hangs cannot delay the daemon.
package selfcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

const (
	// After a change, the pause between two examinations doubles from shortestPause to longestPause. A passing state, such as
	// the restart of a daemon, is therefore withdrawn soon.
	shortestPause = 4 * time.Second
	longestPause  = time.Minute
	// timeLimit allows for several questions to systemd and corosync that get no answer.
	timeLimit = 45 * time.Second
	// lifetime is the age at which a report expires. It outlasts one examination that fails.
	lifetime = 3 * time.Minute
	// maxSize is the size of the largest report that is published, in bytes.
	maxSize = 64 << 10
)

// Config configures an [Examiner].
type Config struct {
	// Command prints a report as JSON.
	Command []string
	Log     func(ha.Entry)
	// Now is [time.Now] if it is nil.
	Now func() time.Time
}

// Examiner keeps a report up to date. It is safe for concurrent use.
type Examiner struct {
	cfg     Config
	latest  atomic.Pointer[result]
	changed chan struct{}
	request chan struct{}
	failure string // the last one that was logged; only Run uses it
}

type result struct {
	report ha.NodeReport
	time   time.Time
}

// New returns an examiner that has no report yet.
func New(cfg Config) *Examiner {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Examiner{cfg: cfg, changed: make(chan struct{}, 1), request: make(chan struct{}, 1)}
}

// Report returns the latest report, or nil if there is none or it has expired.
func (e *Examiner) Report() *ha.NodeReport {
	latest := e.latest.Load()
	if latest == nil || e.cfg.Now().Sub(latest.time) > lifetime {
		return nil
	}
	return &latest.report
}

// Changed is readable when other checks have findings than before.
func (e *Examiner) Changed() <-chan struct{} { return e.changed }

// Reexamine ends the present pause.
func (e *Examiner) Reexamine() { signal(e.request) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default: // the previous signal has not been received yet
	}
}

// Run examines the machine until the context ends. It belongs to the part [supervise.SelfCheck].
func (e *Examiner) Run(ctx context.Context) {
	pause := shortestPause
	for {
		before := e.Report().Outline()
		supervise.Step(supervise.SelfCheck, func() { e.update(ctx) })
		pause = min(2*pause, longestPause)
		if after := e.Report().Outline(); differ(before, after) {
			pause = shortestPause
			signal(e.changed)
		}
		select {
		case <-ctx.Done():
			return
		case <-e.request:
		case <-time.After(pause):
		}
	}
}

func differ(a, b *ha.NodeReport) bool {
	if a == nil || b == nil {
		return a != b
	}
	return !slices.Equal(a.Findings, b.Findings)
}

// update keeps the previous report if the examination fails.
func (e *Examiner) update(ctx context.Context) {
	report, err := e.examine(ctx)
	switch {
	case err == nil:
		e.failure = ""
		e.latest.Store(&result{report: report, time: e.cfg.Now()})
	case ctx.Err() == nil && err.Error() != e.failure:
		e.failure = err.Error()
		e.cfg.Log(ha.Entry{Level: ha.LevelWarning, Text: "unable to examine this node - " + e.failure})
	}
}

func (e *Examiner) examine(ctx context.Context) (ha.NodeReport, error) {
	ctx, cancel := context.WithTimeout(ctx, timeLimit)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := process.GroupCommand(ctx, e.cfg.Command[0], e.cfg.Command[1:]...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	var report ha.NodeReport
	if err := process.Start(cmd); err != nil {
		return report, err
	}
	if err := cmd.Wait(); err != nil {
		firstLine, _, _ := bytes.Cut(stderr.Bytes(), []byte("\n"))
		return report, fmt.Errorf("%s: %w: %.200s", e.cfg.Command[0], err, firstLine)
	}
	if stdout.Len() > maxSize {
		return report, fmt.Errorf("the report has more than %d bytes", maxSize)
	}
	err := json.Unmarshal(stdout.Bytes(), &report)
	return report, err
}
