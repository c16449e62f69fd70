package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/isolation"
	lrmpve "pveha/lrm/pve"
	"pveha/lrm/quiesce"
)

// disks models a node's access to storage. QEMU's `stop` returns only when all I/O requests have
// completed (do_vm_stop), whereas the requests of a killed process stay in flight (io_uring, the
// page cache). Tests in lrm/quiesce show both with a real QEMU. A reset discards the pending
// requests.
type disks struct {
	n          *Node
	HangsUntil time.Duration
	Late       map[ha.SID]bool // guests that died while the storage hung, and still have writes in flight
	Killed     map[ha.SID]bool // guests whose last instance on this node crashed or was killed
}

func (d *disks) hangs() bool { return d.n.Cluster.Loop.Now() < d.HangsUntil }

// Hang makes writes wait for a time.
func (d *disks) Hang(lasts time.Duration) {
	d.HangsUntil = max(d.HangsUntil, d.n.Cluster.Loop.Now()+lasts)
	d.n.Cluster.Loop.After(lasts, d.land)
}

// await waits until the writes so far are done.
func (d *disks) await(p *Process) {
	for d.hangs() {
		p.Wait(d.HangsUntil, func() bool { return !d.hangs() })
	}
}

// KillGuest ends a guest in the middle of its work.
func (n *Node) KillGuest(sid ha.SID, how string) {
	if n.Guests[sid] != nil {
		n.Disks.Killed[sid] = true
		n.Disks.Late[sid] = n.Disks.Late[sid] || n.Disks.hangs()
	}
	n.EndGuest(sid, how)
}

func (d *disks) land() {
	if !d.hangs() {
		clear(d.Late)
	}
}

// isolatedEnv is the real environment for a stop in place of a reset, except for the parts outside the cluster.
type isolatedEnv struct {
	lrmpve.Isolation
	lrm *Daemon
}

// isolation returns the isolation environment of an LRM. It is nil without `on-isolation: stop`, so
// that the sequence of calls in older scenarios does not change.
func (d *Daemon) isolation(env *lrmpve.LRM) isolation.Env {
	if !d.Host.Cluster.Fencing.Isolation.Stop {
		return nil
	}
	return isolatedEnv{lrmpve.Isolation{LRM: env}, d}
}

func (e isolatedEnv) Killed(sid ha.SID) bool { return e.lrm.Host.Disks.Killed[sid] }

func (e isolatedEnv) LoadIsolation() *ha.Isolation { return e.lrm.Host.IsolationRecord }

func (e isolatedEnv) SaveIsolation(record *ha.Isolation) { e.lrm.Host.IsolationRecord = record }

func (e isolatedEnv) AlertIsolation(subject, _ string) { e.lrm.Printf("email %s", subject) }

// Quiesce simulates package lrm/quiesce.
func (e isolatedEnv) Quiesce(guests []ha.SID, by ha.Instant, giveUp func() bool) ([]ha.SID, error) {
	p, n := e.lrm.Process, e.lrm.Host
	n.Cluster.Observer.StopBegins(n)
	s := &stopAttempt{Process: p, err: errors.New("the time is over")}
	p.Go(func() { s.run(guests) })
	for end := n.Cluster.Loop.Now() + n.Clocks.lasts(by.Sub(e.Monotonic())-1); !s.over; {
		if !p.Wait(min(end, n.Cluster.Loop.Now()+time.Second), func() bool { return s.over }) {
			s.over = n.Cluster.Loop.Now() >= end || giveUp() || s.over
		}
	}
	if s.err == nil {
		n.Cluster.Observer.StopConfirmed(n)
		n.Cluster.Locks.stoppedGuests(n)
	}
	return s.ended, s.err
}

// stopAttempt is one attempt to stop all guests of a node. A VM that was already told to stop still
// stops after the attempt is abandoned.
type stopAttempt struct {
	*Process
	over  bool
	ended []ha.SID
	err   error
}

func (s *stopAttempt) run(guests []ha.SID) {
	n := s.Host
	s.enter()
	for _, other := range slices.Clone(n.Processes) {
		if !s.over && (slices.Contains(guests, other.Guest) || slices.Contains(guests, other.moves)) {
			delete(n.Tasks, other.moves)
			other.kill()
		}
	}
	if job := n.backupJob(); job != nil && !s.over && quiesce.MustEndTask(job.title, guests) {
		if slices.Contains(guests, job.backsUp) && !n.HasProcess(job.backsUp) {
			s.ended = append(s.ended, job.backsUp)
		}
		job.kill()
	}
	var err error
	for _, sid := range guests {
		if n.HasProcess(sid) && err == nil && !s.over {
			s.ended = append(s.ended, sid)
			err = s.stop(sid)
		}
	}
	if !s.over {
		s.over, s.err = true, err
	}
}

func (s *stopAttempt) stop(sid ha.SID) error {
	n, a := s.Host, Agent{s.Process}
	instance, qemu := n.Guests[sid], n.IdleQEMUs[sid]
	a.take(guestStopTime)
	s.enter()
	n.Disks.await(s.Process)
	switch {
	case n.Guests[sid] != instance || n.IdleQEMUs[sid] != qemu:
		return fmt.Errorf("%s has ended before its disks were flushed", sid)
	case n.Cluster.Loop.Now() < n.StopsFailUntil:
		return fmt.Errorf("%s does not end", sid)
	case a.fails():
		n.KillGuest(sid, "dies while it is stopped")
		return fmt.Errorf("%s has died before its disks were flushed", sid)
	}
	n.EndGuest(sid, "is stopped in place of a reset")
	return nil
}

// guestStopTime is how long the stop of one guest takes at most, unless it is slow.
const guestStopTime = time.Second
