package storm

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/isolation"
	lrmpve "pveha/lrm/pve"
)

// disks is the storage as a node reaches it. QEMU's `stop` answers only when all requests are done (do_vm_stop),
// and those of a process that is killed go on without it (io_uring, the page cache). lrm/quiet has tests that show
// both with a real QEMU. A reset ends them.
type disks struct {
	n          *node
	hangsUntil time.Duration
	late       map[ha.SID]bool // guests that have ended while it hangs, with writes under way
	killed     map[ha.SID]bool // guests whose last life here has ended without their part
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

// isolation returns that of an LRM. Histories from before the setting have none, and so keep their calls.
func (d *daemon) isolation(env *lrmpve.LRM) isolation.Env {
	if !d.node.c.fencing.Isolation.Stop {
		return nil
	}
	return isolatedEnv{lrmpve.Isolation{LRM: env}, d}
}

func (e isolatedEnv) Killed(sid ha.SID) bool { return e.lrm.node.disks.killed[sid] }

func (e isolatedEnv) Isolated() *ha.Isolation { return e.lrm.node.alone }

func (e isolatedEnv) KeepIsolated(record *ha.Isolation) { e.lrm.node.alone = record }

func (e isolatedEnv) TellOfIsolation(subject, _ string) { e.lrm.log("email %s", subject) }

// Silence stands in for package lrm/quiet. It goes on when the LRM has given up.
func (e isolatedEnv) Silence(guests []ha.SID, by ha.Epoch) (ended []ha.SID, err error) {
	p, n := e.lrm.process, e.lrm.node
	n.c.audit.stopBegins(n)
	err = errors.New("the time is over")
	done := false
	p.Go(func() { ended, err = silence(p, guests); done = true })
	p.Wait(n.c.loop.Now()+n.clocks.lasts(by-e.Monotonic()-1), func() bool { return done })
	if n.vitals.stop.unproven = err != nil; err == nil {
		n.c.locks.silenced(n)
	}
	return ended, err
}

func silence(p *process, guests []ha.SID) (ended []ha.SID, err error) {
	n := p.node
	p.enter()
	for _, other := range slices.Clone(n.processes) {
		if slices.Contains(guests, other.guest) || slices.Contains(guests, other.moves) {
			delete(n.tasks, other.moves)
			other.kill()
		}
	}
	for _, sid := range guests {
		if !n.hasProcess(sid) {
			continue
		}
		ended = append(ended, sid)
		agent{p}.take(silenceTime)
		switch p.enter(); {
		case n.c.loop.Now() < n.stopsFailUntil:
			return ended, fmt.Errorf("%s does not end", sid)
		case agent{p}.fails():
			n.kill(sid, "dies while it is stopped")
			return ended, fmt.Errorf("%s has died before its disks were flushed", sid)
		}
		n.disks.await(p)
		n.end(sid, "is stopped in place of a reset")
	}
	return ended, nil
}

// silenceTime is how long the stop of one guest takes at most, unless it is slow.
const silenceTime = time.Second
