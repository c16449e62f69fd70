package storm

import (
	"slices"
	"strconv"
	"time"

	"pveha/internal/ha"
	lrmhealth "pveha/lrm/health"
	lrmpve "pveha/lrm/pve"
)

// ailment is a failure inside a running guest. It lasts until the guest stops. In a container,
// every ailment except ioError makes the health command fail.
type ailment string

// The ailments.
const (
	panicked  ailment = "panic"    // QEMU reports it
	hung      ailment = "hang"     // its agent is silent, and it does no disk I/O
	agentless ailment = "agent"    // its agent is silent, and it is busy
	ioError   ailment = "io-error" // QEMU has paused it
)

const (
	// bootTime is how long after the start of a guest its agent opens its port.
	bootTime = 8 * time.Second
	// examineTime is how long the probe takes for a round's requests.
	examineTime = time.Second
)

// life returns an ID that distinguishes this instance from other runs of the guest on the same
// node.
func (m *machine) life() string { return strconv.FormatInt(int64(m.since), 10) }

// isDead reports whether a health policy may restart the machine.
func (m *machine) isDead() bool {
	return m.ailment == panicked || m.ailment == hung || m.ailment == agentless && m.sid.Type() == "ct"
}

// observe returns what the probe sees of the machine, which may be nil. Every VM has an agent.
func (m *machine) observe(r lrmhealth.Request) lrmhealth.Observation {
	o := lrmhealth.Observation{Request: r}
	if m == nil {
		return o
	}
	o.Life, o.State = m.life(), lrmhealth.Running
	if m.node.c.inHand[m.sid] || m.node.tasks[m.sid] {
		o.Hold = "a task works on it"
	}
	vm, age := m.sid.Type() == "vm", m.node.c.loop.Now()-m.since
	switch {
	case vm && m.ailment == ioError:
		o.State = lrmhealth.IOError
	case vm && m.ailment == panicked:
		o.State = lrmhealth.Panicked
	case vm && age < bootTime:
		o.Answer = lrmhealth.NoAgent
	case !r.Ask || o.Hold != "":
	case m.isDead() || m.ailment == agentless || age < bootTime:
		o.Answer, o.Trouble = lrmhealth.Silent, "exit status 1"
	default:
		o.Answer = lrmhealth.Answered
	}
	if vm {
		o.DiskRequests = 1
		if m.ailment != hung {
			o.DiskRequests += uint64(age)
		}
	}
	return o
}

// prober simulates the health probe of one LRM process. It adds no calls at which a fault could
// interrupt the LRM.
type prober struct {
	lrm          *daemon
	observations []lrmhealth.Observation
	awaited      []*machine // whose agents will wake the LRM
}

var _ lrmpve.Probe = (*prober)(nil)

// PollAgent implements [lrmpve.Probe].
func (p *prober) PollAgent(sid ha.SID) bool {
	n := p.lrm.node
	m := n.guests[sid]
	if m == nil || sid.Type() != "vm" {
		return false
	}
	left := m.since + bootTime - n.c.loop.Now()
	if left > 0 && !slices.Contains(p.awaited, m) {
		p.awaited = append(p.awaited, m)
		n.ifAlive(left, func() {
			p.awaited = slices.DeleteFunc(p.awaited, func(o *machine) bool { return o == m })
			p.lrm.wake()
		})
	}
	return left <= 0 && m.ailment == ""
}

// Examine implements [lrmpve.Probe].
func (p *prober) Examine(requests []lrmhealth.Request) {
	if len(requests) == 0 {
		return
	}
	n := p.lrm.node
	n.ifAlive(examineTime, func() {
		for _, r := range requests {
			o := n.guests[r.SID].observe(r)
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
func (a agent) Life(sid ha.SID) (life, task string, err error) {
	o := a.node.guests[sid].observe(lrmhealth.Request{})
	if a.node.tasks[sid] {
		o.Hold = "it is replicated or migrated"
	}
	return o.Life, o.Hold, nil
}

// PublishedHealth implements [lrm.HealthReports].
func (e lrmEnv) PublishedHealth(node string) (published map[ha.SID]ha.GuestHealth, err error) {
	err = advice(e.process, func() error {
		published, err = e.LRM.PublishedHealth(node)
		return err
	})
	return published, err
}

// Alert implements [lrm.HealthReports].
func (e lrmEnv) Alert(subject, _ string) { e.log("email %s", subject) }

// AlertFencing implements [lrm.HealthReports].
func (e lrmEnv) AlertFencing(subject, text string) {
	e.Alert(subject, text)
	e.node.c.observer.Notified(e.node, text)
}
