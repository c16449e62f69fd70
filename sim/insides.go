package sim

import (
	"strconv"

	"pveha/internal/ha"
	"pveha/lrm/health"
)

const (
	// bootSeconds is how long after the start of a guest its agent answers.
	bootSeconds = 8
	// wellSeconds is how long after its start a guest that is set to fail is still well.
	wellSeconds = 60
)

// The ailments of "service SID fail AILMENT LIVES|always". One holds from now on, and for as many lives
// of the guest as are given: each stop ends one. In a container, all but ailIOError make its command fail.
const (
	ailPanic   = "panic"    // QEMU reports that the guest has panicked
	ailHang    = "hang"     // its agent is silent, and it does no disk I/O
	ailAgent   = "agent"    // its agent is silent from its start on, and it is busy
	ailIOError = "io-error" // QEMU has paused it
)

var ailments = []string{ailPanic, ailHang, ailAgent, ailIOError}

// insides is what the LRM of a node can see of its guests.
type insides struct {
	started      map[ha.SID]ha.Epoch // a guest that ran when the scenario began has no entry
	observations []health.Observation
}

// beginLife notes that a guest has been started by this round or worker.
func (e *env) beginLife(sid ha.SID) {
	in := &e.node.lrmEnv.insides
	if in.started == nil {
		in.started = map[ha.SID]ha.Epoch{}
	}
	in.started[sid] = e.now + ha.Epoch(e.spent)
}

// endLife stops a guest.
func (e *env) endLife(sid ha.SID) {
	if g := e.cluster.cfs.guests[sid]; g != nil && e.node.running[sid] {
		for _, ailment := range ailments {
			g.failsNow(ailment)
		}
	}
	e.node.running[sid] = false
	delete(e.node.husks, sid)
}

// isYounger reports whether a guest was started less than some seconds ago.
func (e *env) isYounger(sid ha.SID, seconds ha.Epoch) bool {
	start, known := e.node.lrmEnv.insides.started[sid]
	return known && e.Now() < start+seconds
}

// Life names the life of a guest by its start. The only task is a live migration.
func (a agent) Life(sid ha.SID) (life, task string, err error) {
	if a.node.migrates(sid) {
		task = "qmigrate"
	}
	if a.node.running[sid] {
		life = strconv.FormatInt(int64(a.node.lrmEnv.insides.started[sid]), 10)
	}
	return life, task, nil
}

// observe returns what the probe of a node would.
func (e *env) observe(r health.Request) health.Observation {
	o, g := health.Observation{Request: r}, e.cluster.cfs.guests[r.SID]
	if o.Life, _, _ = (agent{e}).Life(r.SID); g == nil || o.Life == "" {
		return o
	}
	has := func(ailment string) bool {
		return g.failures[ailment] != 0 && (ailment == ailAgent || !e.isYounger(r.SID, wellSeconds))
	}
	o.State = health.Running
	if g.lock != "" {
		o.Hold = "it is locked (" + g.lock + ")"
	}
	vm := r.SID.Type() != "ct"
	switch {
	case vm && has(ailIOError):
		o.State = health.IOError
	case vm && has(ailPanic):
		o.State = health.Panicked
	case vm && (!e.Traits(r.SID).Agent || e.isYounger(r.SID, bootSeconds)):
		o.Answer = health.NoAgent
	case !r.Ask || o.Hold != "":
	case has(ailPanic) || has(ailHang) || has(ailAgent) || e.isYounger(r.SID, bootSeconds):
		o.Answer, o.Trouble = health.Silent, "exit status 1"
	default:
		o.Answer = health.Answered
	}
	if vm {
		if o.DiskRequests = 1; !has(ailHang) {
			o.DiskRequests += uint64(e.Now())
		}
	}
	return o
}

// Examine implements [lrm.Insides]. It takes no time.
func (e *env) Examine(requests []health.Request) {
	for _, r := range requests {
		e.insides.observations = append(e.insides.observations, e.observe(r))
	}
}

// Observations implements [lrm.Insides].
func (e *env) Observations() []health.Observation {
	all := e.insides.observations
	e.insides.observations = nil
	return all
}

// AgentAnswers implements [lrm.Insides].
func (e *env) AgentAnswers(sid ha.SID) bool {
	g := e.cluster.cfs.guests[sid]
	if g == nil || !e.node.running[sid] || sid.Type() != "vm" || !e.Traits(sid).Agent || g.failures[ailAgent] != 0 {
		return false
	}
	if e.isYounger(sid, bootSeconds) {
		e.woken = true // it looks again in a second
		return false
	}
	return true
}

// PublishedHealth implements [lrm.HealthReports].
func (e *env) PublishedHealth(node string) (map[ha.SID]ha.GuestHealth, error) {
	status, err := e.ReadLRMStatus(node)
	if err != nil {
		return nil, err
	}
	return status.Health, nil
}

// Alert logs the subject of the notification.
func (e *env) Alert(subject, _ string) { e.cluster.logDaemon(e, "email", subject) }

// CallForHelp is the same.
func (e *env) CallForHelp(subject, text string) { e.Alert(subject, text) }
