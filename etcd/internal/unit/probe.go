package unit

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
	"pveha/lrm/health"
	"pveha/lrm/pve"
)

// Timeouts and intervals of the health checks, in seconds.
const (
	networkSeconds = 5
	commandSeconds = 10
	// repeatSeconds is the delay before a failed check is repeated. The LRM itself requests a check
	// only every ten seconds.
	repeatSeconds = 1
	// requestSeconds is how long after the LRM's last request a failing check is still repeated.
	requestSeconds = 12
)

// Probe runs the health checks for the units of a watcher.
type Probe struct {
	watcher *Watcher
	ctx     context.Context //nolint:containedctx // the LRM asks without one
	failed  chan struct{}

	mu       sync.Mutex
	requests map[ha.SID]request // the latest request for each unit that is being checked
	made     []health.Observation
}

type request struct {
	health.Request
	came time.Time
}

var _ pve.Probe = (*Probe)(nil)

// NewProbe returns a probe whose checks end with ctx.
func NewProbe(ctx context.Context, w *Watcher) *Probe {
	return &Probe{watcher: w, ctx: ctx, failed: make(chan struct{}, 1), requests: map[ha.SID]request{}}
}

// PollAgent implements [pve.Probe]. A unit that is up is ready.
func (p *Probe) PollAgent(sid ha.SID) bool {
	alive, _ := p.watcher.Alive(sid)
	return alive
}

// Changed implements [pve.Probe].
func (p *Probe) Changed() <-chan struct{} { return p.failed }

// TakeObservations implements [pve.Probe]. The result includes the automatic restarts (Restart=) of
// all watched units.
func (p *Probe) TakeObservations() (all []health.Observation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all, p.made = p.made, nil
	for sid, n := range p.watcher.restarted() {
		all = append(all, health.Observation{Request: health.Request{SID: sid}, Crashes: n})
	}
	return all
}

// Examine implements [pve.Probe].
func (p *Probe) Examine(requests []health.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range requests {
		_, busy := p.requests[r.SID]
		p.requests[r.SID] = (request{r, time.Now()})
		if !busy {
			supervise.Go(supervise.Health, func() { p.follow(r.SID) })
		}
	}
}

// follow repeats the check of a unit for as long as it fails and the LRM keeps requesting it.
func (p *Probe) follow(sid ha.SID) {
	second := p.watcher.cfg.seconds(1)
	for again := true; again; {
		p.mu.Lock()
		r := p.requests[sid]
		p.mu.Unlock()
		r.At = r.At.Add(ha.Seconds(time.Since(r.came) / second))
		var o health.Observation
		if !supervise.Step(supervise.Health, func() { o = p.observe(r.Request) }) {
			return
		}
		if o.Answer == health.Silent {
			p.note(o)
			poke(p.failed)
			time.Sleep(repeatSeconds * second)
		}
		p.mu.Lock()
		if o.Answer != health.Silent {
			p.made = append(p.made, o)
		}
		again = o.Answer == health.Silent && time.Since(p.requests[sid].came) < requestSeconds*second && p.ctx.Err() == nil
		if !again {
			delete(p.requests, sid)
		}
		p.mu.Unlock()
	}
}

func (p *Probe) note(o health.Observation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.made = append(p.made, o)
}

func (p *Probe) observe(r health.Request) health.Observation {
	o := health.Observation{Request: r, Trouble: "it is not active"}
	life := p.watcher.life(r.SID)
	if life == "" {
		return o
	}
	err := p.check(r)
	if life != p.watcher.life(r.SID) || p.ctx.Err() != nil {
		return o
	}
	o.Life, o.State, o.Answer, o.Trouble = life, health.Running, health.Answered, ""
	if err != nil {
		o.Answer, o.Trouble = health.Silent, err.Error()
	}
	return o
}

// check makes all the checks of a request.
func (p *Probe) check(r health.Request) error {
	for _, c := range []struct {
		what    string
		seconds int
		try     func(context.Context, string) error
	}{{r.TCP, networkSeconds, connect}, {r.HTTP, networkSeconds, get}, {r.Command, commandSeconds, run}} {
		if c.what == "" {
			continue
		}
		ctx, cancel := context.WithTimeout(p.ctx, p.watcher.cfg.seconds(c.seconds))
		err := c.try(ctx, c.what)
		if err != nil && ctx.Err() != nil {
			err = errors.New("no answer in time")
		}
		cancel()
		if err != nil {
			return rootOf(err)
		}
	}
	return nil
}

// rootOf returns the innermost error. The wrapping errors only repeat the target, which the health
// policy already names.
func rootOf(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

func connect(ctx context.Context, address string) error {
	if !strings.Contains(address, ":") {
		address = "localhost:" + address
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // the check has already succeeded
	}
	return err
}

// transport uses no proxy and follows no redirects. It accepts any certificate, because restarting
// the server would not fix an invalid one.
var transport = &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}

func get(ctx context.Context, url string) error {
	question, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return err
	}
	answer, err := transport.RoundTrip(question)
	if err != nil {
		return err
	}
	_ = answer.Body.Close()
	if answer.StatusCode >= http.StatusBadRequest {
		return errors.New("HTTP status " + answer.Status)
	}
	return nil
}

func run(ctx context.Context, line string) error {
	command := process.GroupCommand(ctx, "/bin/sh", "-c", line)
	command.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	ended := make(chan error, 1)
	supervise.Go(supervise.Health, func() { ended <- process.Run(command) })
	select {
	case err := <-ended:
		return err
	case <-ctx.Done(): // do not wait for the exit: a process blocked in disk I/O cannot be killed
		return ctx.Err()
	}
}
