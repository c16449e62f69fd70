package probe

import (
	"strconv"
	"time"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
	"pveha/lrm/health"
)

// awaitTime is how long the probe keeps polling an agent after a call of PollAgent. It is longer than two rounds of
// the daemon.
const awaitTime = 30 * time.Second

// PollAgent reports whether the agent of a VM has answered since the VM's start. If not, it is asked
// in the background for a while, and its answer makes Changed readable.
func (p *Probe) PollAgent(sid ha.SID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered[sid] != "" {
		return true
	}
	if sid.Type() != "vm" || p.ctx.Err() != nil {
		return false
	}
	if _, asking := p.awaited[sid]; !asking {
		p.tasks.Go(supervise.Health, func() { p.await(sid) })
	}
	p.awaited[sid] = time.Now().Add(awaitTime)
	return false
}

// await polls a VM until its agent has answered or the daemon has stopped asking.
func (p *Probe) await(sid ha.SID) {
	var life string
	var misses int
	var rest ha.Seconds // pauses until the next question
	for p.continueWait(sid) {
		o := p.runInSlot(p.vms, health.Request{SID: sid, Ask: rest <= 0}, func(o *health.Observation) error { return p.examineVM(o, true) })
		rest--
		switch {
		case o.Answer == health.NoAgent || o.Life != "" && life != "" && o.Life != life:
			misses, rest = 0, 0
		case o.Answer == health.Silent:
			misses++
			rest = health.Pause(misses, 1) - 1
		}
		if o.Life != "" {
			life = o.Life
		}
		if !p.continueWait(sid) || !p.pause() {
			return
		}
	}
}

// continueWait reports whether polling an agent should continue, and ends the wait if not.
func (p *Probe) continueWait(sid ha.SID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered[sid] != "" || time.Now().After(p.awaited[sid]) {
		delete(p.awaited, sid)
		return false
	}
	return true
}

// noteAnswer remembers that an agent has answered, until the process of its VM ends.
func (p *Probe) noteAnswer(sid ha.SID, life string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered[sid] == life {
		return
	}
	pid, _ := strconv.Atoi(life) // see agent.Snapshot.Life
	vm, err := process.Open(pid)
	if err != nil {
		return
	}
	p.answered[sid] = life
	if _, waits := p.awaited[sid]; waits {
		p.wake()
	}
	stop := supervise.OnDone(p.ctx, supervise.Health, func() { _ = vm.Close() })
	p.tasks.Go(supervise.Health, func() {
		_ = vm.Wait() // after an error its end would not be noticed
		if stop() {
			_ = vm.Close() // nothing was written to it
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.answered[sid] == life {
			delete(p.answered, sid)
		}
	})
}
