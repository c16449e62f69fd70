package storm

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
	n          *node
	hangsUntil time.Duration
	late       map[ha.SID]bool // guests that died while the storage hung, and still have writes in flight
	killed     map[ha.SID]bool // guests whose last instance on this node crashed or was killed
}

func (d *disks) hangs() bool { return d.n.c.loop.Now() < d.hangsUntil }

// hang makes writes wait for a time.
func (d *disks) hang(lasts time.Duration) {
	d.hangsUntil = max(d.hangsUntil, d.n.c.loop.Now()+lasts)
	d.n.c.loop.After(lasts, d.land)
}

// await waits until the writes so far are done.
func (d *disks) await(p *process) {
	for d.hangs() {
		p.Wait(d.hangsUntil, func() bool { return !d.hangs() })
	}
}

// kill ends a guest in the middle of its work.
func (n *node) kill(sid ha.SID, how string) {
	if n.guests[sid] != nil {
		n.disks.killed[sid], n.disks.late[sid] = true, n.disks.late[sid] || n.disks.hangs()
	}
	n.end(sid, how)
}

func (d *disks) land() {
	if !d.hangs() {
		clear(d.late)
	}
}

// isolatedEnv is the real environment for a stop in place of a reset, except for the parts outside the cluster.
type isolatedEnv struct {
	lrmpve.Isolation
	lrm *daemon
}

// isolation returns the isolation environment of an LRM. It is nil without `on-isolation: stop`, so
// that the sequence of calls in older histories does not change.
func (d *daemon) isolation(env *lrmpve.LRM) isolation.Env {
	if !d.node.c.fencing.Isolation.Stop {
		return nil
	}
	return isolatedEnv{lrmpve.Isolation{LRM: env}, d}
}

func (e isolatedEnv) Killed(sid ha.SID) bool { return e.lrm.node.disks.killed[sid] }

func (e isolatedEnv) LoadIsolation() *ha.Isolation { return e.lrm.node.alone }

func (e isolatedEnv) SaveIsolation(record *ha.Isolation) { e.lrm.node.alone = record }

func (e isolatedEnv) AlertIsolation(subject, _ string) { e.lrm.log("email %s", subject) }

// Quiesce simulates package lrm/quiesce.
func (e isolatedEnv) Quiesce(guests []ha.SID, by ha.Epoch, giveUp func() bool) ([]ha.SID, error) {
	p, n := e.lrm.process, e.lrm.node
	n.c.observer.StopBegins(n)
	s := &silence{process: p, err: errors.New("the time is over")}
	p.Go(func() { s.run(guests) })
	for end := n.c.loop.Now() + n.clocks.lasts(by-e.Monotonic()-1); !s.over; {
		if !p.Wait(min(end, n.c.loop.Now()+time.Second), func() bool { return s.over }) {
			s.over = n.c.loop.Now() >= end || giveUp() || s.over
		}
	}
	if s.err == nil {
		n.c.observer.StopConfirmed(n)
		n.c.locks.silenced(n)
	}
	return s.ended, s.err
}

// silence is one attempt to stop all guests of a node. A VM that was already told to stop still
// stops after the attempt is abandoned.
type silence struct {
	*process
	over  bool
	ended []ha.SID
	err   error
}

func (s *silence) run(guests []ha.SID) {
	n := s.node
	s.enter()
	for _, other := range slices.Clone(n.processes) {
		if !s.over && (slices.Contains(guests, other.guest) || slices.Contains(guests, other.moves)) {
			delete(n.tasks, other.moves)
			other.kill()
		}
	}
	if job := n.backupJob(); job != nil && !s.over && quiesce.MustEndTask(job.title, guests) {
		if slices.Contains(guests, job.backsUp) && !n.hasProcess(job.backsUp) {
			s.ended = append(s.ended, job.backsUp)
		}
		job.kill()
	}
	var err error
	for _, sid := range guests {
		if n.hasProcess(sid) && err == nil && !s.over {
			s.ended = append(s.ended, sid)
			err = s.stop(sid)
		}
	}
	if !s.over {
		s.over, s.err = true, err
	}
}

func (s *silence) stop(sid ha.SID) error {
	n, a := s.node, agent{s.process}
	machine, husk := n.guests[sid], n.husks[sid]
	a.take(silenceTime)
	s.enter()
	n.disks.await(s.process)
	switch {
	case n.guests[sid] != machine || n.husks[sid] != husk:
		return fmt.Errorf("%s has ended before its disks were flushed", sid)
	case n.c.loop.Now() < n.stopsFailUntil:
		return fmt.Errorf("%s does not end", sid)
	case a.fails():
		n.kill(sid, "dies while it is stopped")
		return fmt.Errorf("%s has died before its disks were flushed", sid)
	}
	n.end(sid, "is stopped in place of a reset")
	return nil
}

// silenceTime is how long the stop of one guest takes at most, unless it is slow.
const silenceTime = time.Second
