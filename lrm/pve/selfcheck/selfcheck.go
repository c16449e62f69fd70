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
	"os"
	"path/filepath"
	"reflect"
	"strings"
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
	// soundPause replaces longestPause on a machine without findings. An examination costs as much as an idle LRM does in a minute.
	soundPause = 10 * time.Minute
	// inputInterval is how often a pause is checked for a change of [Config.Inputs].
	inputInterval = 15 * time.Second
	// timeLimit allows for several questions to systemd and corosync that get no answer.
	timeLimit = 45 * time.Second
	// overdue is for how long a report stays valid after the next one was due. It outlasts one examination that fails.
	overdue = 2 * time.Minute
	// maxSize is the size of the largest report that is published, in bytes.
	maxSize = 64 << 10
)

// Config configures an [Examiner].
type Config struct {
	// Command prints a report as JSON.
	Command []string
	// Inputs are patterns of the files whose change ends a pause.
	Inputs []string
	// Profile is updated before each look at the inputs, and its failure is added to the report. It may be nil.
	Profile *ProfileCopy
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

	// Only Run uses these.
	pause   time.Duration // before the next examination
	failure string        // the last one that was logged
}

type result struct {
	report  ha.NodeReport
	expires time.Time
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
	if latest == nil || e.cfg.Now().After(latest.expires) {
		return nil
	}
	return &latest.report
}

// Changed is readable when the outline of the report has changed.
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
	for ctx.Err() == nil {
		inputs := e.inputs(ctx)
		supervise.Step(supervise.SelfCheck, func() { e.update(ctx) })
		e.wait(ctx, inputs)
	}
}

// wait makes the pause, unless there is a request or the inputs change.
func (e *Examiner) wait(ctx context.Context, inputs string) {
	for left := e.pause; left > 0 && e.inputs(ctx) == inputs; left -= inputInterval {
		select {
		case <-ctx.Done():
			return
		case <-e.request:
			return
		case <-time.After(min(left, inputInterval)):
		}
	}
}

// inputs returns a text that changes with the files.
func (e *Examiner) inputs(ctx context.Context) string {
	var text strings.Builder
	if profile := e.cfg.Profile; profile != nil {
		supervise.Step(supervise.SelfCheck, func() { profile.Update(ctx) })
		text.WriteString(profile.Failure())
	}
	for _, pattern := range e.cfg.Inputs {
		names, _ := filepath.Glob(pattern) // only a malformed pattern fails
		for _, name := range names {
			if info, err := os.Lstat(name); err == nil {
				fmt.Fprintln(&text, name, info.Size(), info.ModTime().UnixNano())
			}
		}
	}
	return text.String()
}

// update examines the machine, and chooses the next pause. If that fails, the previous report stays valid for a short time.
func (e *Examiner) update(ctx context.Context) {
	before := e.Report()
	deadline := e.cfg.Now().Add(overdue)
	if latest := e.latest.Load(); latest != nil && latest.expires.After(deadline) {
		e.latest.Store(&result{report: latest.report, expires: deadline})
	}
	report, err := e.examine(ctx)
	e.pause = min(max(2*e.pause, shortestPause), longestPause)
	if err != nil {
		e.logFailure(ctx, err)
		return
	}
	e.failure = ""
	hasChanged := !reflect.DeepEqual(before.Outline(), report.Outline())
	switch {
	case hasChanged:
		e.pause = shortestPause
	case e.pause == longestPause && len(report.Findings) == 0:
		e.pause = soundPause
	}
	e.latest.Store(&result{report: report, expires: e.cfg.Now().Add(e.pause + overdue)})
	if hasChanged {
		signal(e.changed)
	}
}

func (e *Examiner) logFailure(ctx context.Context, err error) {
	if ctx.Err() == nil && err.Error() != e.failure {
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
	if report.Watchdog != nil && e.cfg.Profile != nil {
		report.Watchdog.CopyFailure = e.cfg.Profile.Failure()
	}
	return report, err
}
