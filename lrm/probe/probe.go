package probe

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/agent"
	"pveha/lrm/health"
)

const (
	// maxVMs and maxContainers are how many are examined at once.
	maxVMs        = 8
	maxContainers = 16
	// slotTime is how long a check counts against those limits. After that it is only waiting for its guest. If
	// hung checks kept their slots, no guest would be observed often enough for a verdict.
	slotTime = time.Second
	// snapshotAge is for how long the kernel's list of containers is used.
	snapshotAge = 100 * time.Millisecond
)

// Times are the timeouts and intervals of the probe. A zero field means the default.
type Times struct {
	Monitor time.Duration // for all questions to QEMU; 2 s
	Agent   time.Duration // for how long the agent's socket is held; 1 s
	Command time.Duration // in a container; 10 s
	// Pause is the polling interval for an agent that is in use or is being waited for; 2 s.
	Pause time.Duration
}

// Config configures a probe.
type Config struct {
	Node string // the local node
	// Files has the configurations of the guests. It must be a separate client, so that a hung read does not affect
	// the daemon.
	Files guest.Files
	Paths agent.Paths
	// Attach is the command line of lxc-attach, without its parameters; nil is that program.
	Attach []string
	Times  Times
}

// Probe checks the health of the local guests. It is safe for concurrent use, and only Close blocks.
type Probe struct {
	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	changed chan struct{}
	tasks   supervise.Group

	vms, containers, reads chan struct{} // semaphores

	mu           sync.Mutex
	busy         map[ha.SID]bool // guests that are being examined
	asking       map[ha.SID]bool // those to whose agent the probe is connected
	observations []health.Observation
	awaited      map[ha.SID]time.Time // agents that are asked in the background, until when
	answered     map[ha.SID]string    // the run of each VM in which its agent has answered
	syncID       int
	snapshot     *agent.Snapshot
	snapshotAt   time.Time
}

// New returns a probe that does nothing yet.
func New(cfg Config) *Probe {
	if cfg.Attach == nil {
		cfg.Attach = []string{"lxc-attach"}
	}
	t := cfg.Times
	cfg.Times = Times{
		Monitor: cmp.Or(t.Monitor, 2*time.Second), Agent: cmp.Or(t.Agent, time.Second),
		Command: cmp.Or(t.Command, 10*time.Second), Pause: cmp.Or(t.Pause, 2*time.Second),
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Probe{
		cfg: cfg, ctx: ctx, cancel: cancel, changed: make(chan struct{}, 1),
		vms: make(chan struct{}, maxVMs), containers: make(chan struct{}, maxContainers), reads: make(chan struct{}, 1),
		busy: map[ha.SID]bool{}, asking: map[ha.SID]bool{}, awaited: map[ha.SID]time.Time{}, answered: map[ha.SID]string{},
	}
}

// Close ends all examinations, and the commands in containers.
func (p *Probe) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.tasks.Wait()
}

// Changed is readable when an agent that was waited for has answered, or an observation is urgent.
func (p *Probe) Changed() <-chan struct{} { return p.changed }

func (p *Probe) wake() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// Examine starts health checks. It drops a request if the previous check of that guest is still running.
func (p *Probe) Examine(requests []health.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range requests {
		if p.busy[r.SID] || p.ctx.Err() != nil || guest.CheckType(r.SID.Type()) != nil {
			continue
		}
		p.busy[r.SID] = true
		p.tasks.Go(supervise.Health, func() {
			o := p.examine(r)
			p.mu.Lock()
			defer p.mu.Unlock()
			delete(p.busy, r.SID)
			p.observations = append(p.observations, o)
			if o.Urgent() {
				p.wake()
			}
		})
	}
}

// TakeObservations returns the results of the checks that have finished since the last call.
func (p *Probe) TakeObservations() []health.Observation {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.observations
	p.observations = nil
	return all
}

// occupiedChecks is how many consecutive checks must find another client before an agent counts as occupied. With
// the default pause that takes six seconds. Proxmox VE stays connected for at most five, except to freeze, thaw,
// trim or shut down.
const occupiedChecks = 4

func (p *Probe) examine(r health.Request) health.Observation {
	if r.SID.Type() == "ct" {
		return p.runInSlot(p.containers, r, p.examineContainer)
	}
	for look := 1; ; look++ {
		o := p.runInSlot(p.vms, r, func(o *health.Observation) error { return p.examineVM(o, false) })
		if o.Answer != health.Occupied || look == occupiedChecks {
			return o
		}
		if !p.pause() {
			return health.Observation{Request: r}
		}
	}
}

// runInSlot runs a check as soon as a slot is free, and dates the observation from that moment. An error yields an
// inconclusive observation.
func (p *Probe) runInSlot(slots chan struct{}, r health.Request, look func(*health.Observation) error) health.Observation {
	asked := time.Now()
	if !p.take(slots) {
		return health.Observation{Request: r}
	}
	free := sync.OnceFunc(func() { <-slots })
	defer free()
	defer supervise.AfterFunc(supervise.Health, slotTime, free).Stop()
	r.At = r.At.Add(ha.Seconds(time.Since(asked) / time.Second))
	o := health.Observation{Request: r}
	err := errors.New("the health probes have failed")
	supervise.Step(supervise.Health, func() { err = look(&o) })
	if err != nil {
		return health.Observation{Request: r, Trouble: err.Error()}
	}
	return o
}

// take waits for a slot. It returns false if the probe is closed first.
func (p *Probe) take(slots chan struct{}) bool {
	if p.ctx.Err() != nil {
		return false
	}
	select {
	case slots <- struct{}{}:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// pause returns false if the probe is closed before its end.
func (p *Probe) pause() bool {
	timer := time.NewTimer(p.cfg.Times.Pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// recentSnapshot returns a recent snapshot, which concurrent checks share.
func (p *Probe) recentSnapshot() *agent.Snapshot {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.snapshotAt) > snapshotAge {
		p.snapshot, p.snapshotAt = agent.NewSnapshot(p.cfg.Paths), time.Now()
	}
	return p.snapshot
}

// holdReason returns why a guest must be left alone, or "".
func (p *Probe) holdReason(sid ha.SID) (string, error) {
	if !p.take(p.reads) {
		return "", p.ctx.Err()
	}
	lock, err := guest.Lock(p.ctx, p.cfg.Files, sid, p.cfg.Node)
	<-p.reads
	switch {
	case err != nil:
		return "", err
	case lock != "":
		return "it is locked (" + lock[:min(len(lock), 40)] + ")", nil
	}
	return p.recentSnapshot().Task(sid)
}
