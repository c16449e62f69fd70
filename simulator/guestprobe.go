package simulator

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

// The faults of "service SID fail AILMENT LIVES|always". One holds from now on, and for as many lives
// of the guest as are given: each stop ends one. In a container, all but faultIOError make its command fail.
const (
	faultPanic   = "panic"    // QEMU reports that the guest has panicked
	faultHang    = "hang"     // its agent is silent, and it does no disk I/O
	faultAgent   = "agent"    // its agent is silent from its start on, and it is busy
	faultIOError = "io-error" // QEMU has paused it
)

var guestFaults = []string{faultPanic, faultHang, faultAgent, faultIOError}

// guestProbe is what the LRM of a node can see of its guests.
type guestProbe struct {
	lrm          *process
	cfs          *cfs
	observations []health.Observation
}

// endLife stops a guest.
func (a agent) endLife(sid ha.SID) {
	if g := a.cfs.guests[sid]; g != nil && a.node.running[sid] {
		for _, fault := range guestFaults {
			g.failsNow(fault)
		}
	}
	a.node.running[sid] = false
	delete(a.node.idleQEMUs, sid)
}

// isYounger reports whether a guest was started less than some seconds ago.
func (in *guestProbe) isYounger(sid ha.SID, seconds ha.Seconds) bool {
	start, known := in.lrm.node.started[sid]
	return known && in.lrm.Now() < start.Add(seconds)
}

// Life names the life of a guest by its start. The only task is a live migration.
func (a agent) Life(sid ha.SID) (life, task string, err error) {
	if a.node.migrates(sid) {
		task = "qmigrate"
	}
	return a.node.life(sid), task, nil
}

func (n *node) life(sid ha.SID) string {
	if !n.running[sid] {
		return ""
	}
	return strconv.FormatInt(int64(n.started[sid]), 10)
}

// observe returns what the probe of a node would.
func (in *guestProbe) observe(r health.Request) health.Observation {
	o, g := health.Observation{Request: r}, in.cfs.guests[r.SID]
	o.Life = in.lrm.node.life(r.SID)
	if g == nil || o.Life == "" {
		return o
	}
	has := func(fault string) bool {
		return g.failures[fault] != 0 && (fault == faultAgent || !in.isYounger(r.SID, wellSeconds))
	}
	o.State = health.Running
	if g.lock != "" {
		o.Hold = "it is locked (" + g.lock + ")"
	}
	vm := r.SID.Type() != "ct"
	switch {
	case vm && has(faultIOError):
		o.State = health.IOError
	case vm && has(faultPanic):
		o.State = health.Panicked
	case vm && (!in.cfs.Traits(r.SID).Agent || in.isYounger(r.SID, bootSeconds)):
		o.Answer = health.NoAgent
	case !r.Ask || o.Hold != "":
	case has(faultPanic) || has(faultHang) || has(faultAgent) || in.isYounger(r.SID, bootSeconds):
		o.Answer, o.Trouble = health.Silent, "exit status 1"
	default:
		o.Answer = health.Answered
	}
	if vm {
		o.DiskRequests = 1
		if !has(faultHang) {
			o.DiskRequests += uint64(in.lrm.Now())
		}
	}
	return o
}

// Examine implements [lrm.HealthProber]. It takes no time.
func (in *guestProbe) Examine(requests []health.Request) {
	for _, r := range requests {
		in.observations = append(in.observations, in.observe(r))
	}
}

// TakeObservations implements [lrm.HealthProber].
func (in *guestProbe) TakeObservations() []health.Observation {
	all := in.observations
	in.observations = nil
	return all
}

// PollAgent implements [lrm.HealthProber].
func (in *guestProbe) PollAgent(sid ha.SID) bool {
	g := in.cfs.guests[sid]
	if g == nil || !in.lrm.node.running[sid] || sid.Type() != "vm" || !in.cfs.Traits(sid).Agent || g.failures[faultAgent] != 0 {
		return false
	}
	if in.isYounger(sid, bootSeconds) {
		in.lrm.woken = true // it looks again in a second
		return false
	}
	return true
}
