package cluster

import (
	"slices"
	"strconv"
	"time"

	"pveha/internal/ha"
	lrmhealth "pveha/lrm/health"
	lrmpve "pveha/lrm/pve"
)

// GuestFault is a failure inside a running guest. It lasts until the guest stops. In a container,
// every fault except IOError makes the health command fail.
type GuestFault string

// The faults.
const (
	Panicked  GuestFault = "panic"    // QEMU reports it
	Hung      GuestFault = "hang"     // its agent is silent, and it does no disk I/O
	Agentless GuestFault = "agent"    // its agent is silent, and it is busy
	IOError   GuestFault = "io-error" // QEMU has paused it
)

const (
	// bootTime is how long after the start of a guest its agent opens its port.
	bootTime = 8 * time.Second
	// examineTime is how long the probe takes for a round's requests.
	examineTime = time.Second
)

// life returns an ID that distinguishes this instance from other runs of the guest on the same
// node.
func (m *Instance) life() string { return strconv.FormatInt(int64(m.Since), 10) }

// IsDead reports whether a health policy may restart the machine.
func (m *Instance) IsDead() bool {
	return m.Fault == Panicked || m.Fault == Hung || m.Fault == Agentless && m.SID.Type() == "ct"
}

// observe returns what the probe sees of the machine, which may be nil. Every VM has an agent.
func (m *Instance) observe(r lrmhealth.Request) lrmhealth.Observation {
	o := lrmhealth.Observation{Request: r}
	if m == nil {
		return o
	}
	o.Life, o.State = m.life(), lrmhealth.Running
	if m.Node.Cluster.HeldByAdmin[m.SID] || m.Node.Tasks[m.SID] {
		o.Hold = "a task works on it"
	}
	vm, age := m.SID.Type() == "vm", m.Node.Cluster.Loop.Now()-m.Since
	switch {
	case vm && m.Fault == IOError:
		o.State = lrmhealth.IOError
	case vm && m.Fault == Panicked:
		o.State = lrmhealth.Panicked
	case vm && age < bootTime:
		o.Answer = lrmhealth.NoAgent
	case !r.Ask || o.Hold != "":
	case m.IsDead() || m.Fault == Agentless || age < bootTime:
		o.Answer, o.Trouble = lrmhealth.Silent, "exit status 1"
	default:
		o.Answer = lrmhealth.Answered
	}
	if vm {
		o.DiskRequests = 1
		if m.Fault != Hung {
			o.DiskRequests += uint64(age)
		}
	}
	return o
}

// prober simulates the health probe of one LRM process. It adds no calls at which a fault could
// interrupt the LRM.
type prober struct {
	lrm          *Daemon
	observations []lrmhealth.Observation
	awaited      []*Instance // whose agents will wake the LRM
}

var _ lrmpve.Probe = (*prober)(nil)

// PollAgent implements [lrmpve.Probe].
func (p *prober) PollAgent(sid ha.SID) bool {
	n := p.lrm.Host
	m := n.Guests[sid]
	if m == nil || sid.Type() != "vm" {
		return false
	}
	left := m.Since + bootTime - n.Cluster.Loop.Now()
	if left > 0 && !slices.Contains(p.awaited, m) {
		p.awaited = append(p.awaited, m)
		n.ifAlive(left, func() {
			p.awaited = slices.DeleteFunc(p.awaited, func(o *Instance) bool { return o == m })
			p.lrm.wake()
		})
	}
	return left <= 0 && m.Fault == ""
}

// Examine implements [lrmpve.Probe].
func (p *prober) Examine(requests []lrmhealth.Request) {
	if len(requests) == 0 {
		return
	}
	n := p.lrm.Host
	n.ifAlive(examineTime, func() {
		for _, r := range requests {
			o := n.Guests[r.SID].observe(r)
			p.observations = append(p.observations, o)
			if o.Urgent() {
				p.lrm.wake()
			}
		}
	})
}

// TakeObservations implements [lrmpve.Probe].
func (p *prober) TakeObservations() []lrmhealth.Observation {
	all := p.observations
	p.observations = nil
	return all
}

// Changed implements [lrmpve.Probe]. It is not needed, because the daemon is woken directly.
func (p *prober) Changed() <-chan struct{} { return nil }

// Life implements [action.Agent].
func (a Agent) Life(sid ha.SID) (life, task string, err error) {
	o := a.Host.Guests[sid].observe(lrmhealth.Request{})
	if a.Host.Tasks[sid] {
		o.Hold = "it is replicated or migrated"
	}
	return o.Life, o.Hold, nil
}

// Alert implements [lrm.HealthReports].
func (e lrmEnv) Alert(subject, _ string) { e.Printf("email %s", subject) }

// AlertFencing implements [lrm.HealthReports].
func (e lrmEnv) AlertFencing(subject, text string) {
	e.Alert(subject, text)
	e.Host.Cluster.Observer.Notified(e.Host, text)
}
