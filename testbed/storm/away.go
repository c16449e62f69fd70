package storm

import (
	"context"
	"slices"
	"strconv"
	"time"

	"pveha/internal/barrier"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// The ways in which a node stays away.
const (
	powerLoss   = "off"
	networkLoss = "cut"
	oneWayLoss  = "mute" // the node cannot send, and its last writes succeed only locally
)

// unseenAtACall is how long a node's writes still succeed locally after a one-way cut that is
// injected at a call. With real corosync this lasted less than a second. The value here is longer,
// to cover a round of each daemon.
const unseenAtACall = 2 * time.Second

// leave removes a node's power or network until revive is called. Neither the event "calm" nor a
// fence device brings the node back.
func (n *node) leave(how string) {
	if how == oneWayLoss {
		n.c.must(n.c.emu.Mute(n.name, unseenAtACall))
	}
	if how != powerLoss {
		n.isolated = true
		n.c.relink()
		return
	}
	n.dead = true
	n.switchOff("it stays off")
}

// leaveAhead cuts a node's power after writes that no other node has received, so that its stale
// replica can win a later join. On real nodes, 200 writes were lost in this way while pmxcfs on the
// other nodes was suspended for two seconds.
func (n *node) leaveAhead(writes int) {
	if !n.emu.Member() || !n.emu.Writable() || n.delay > 0 {
		n.leave(powerLoss)
		return
	}
	n.c.must(n.c.emu.Mute(n.name, unseenAtACall))
	n.start(namePerson, func(*process) {
		for range writes {
			if n.emu.Write("notes", []byte("text")) != nil {
				break
			}
		}
	})
	n.c.loop.After(sameMoment, func() {
		n.leave(powerLoss)
		n.c.relink()
	})
}

// beginsToReceive is called when a live migration to the node begins.
func (n *node) beginsToReceive() {
	if n.leavesAsTarget > 0 {
		n.c.loop.After(n.leavesAsTarget, func() { n.leave(powerLoss) })
		n.leavesAsTarget = 0
	}
}

// revive gives a node its power and network back.
func (n *node) revive() {
	if n.isolated {
		n.isolated = false
		n.c.relink()
	}
	n.dead, n.confirmed = false, false
	n.switchOn()
}

// walkTime is how long the administrator takes from the power switch to the keyboard. The cluster has
// dropped the node by then.
const walkTime = 20 * time.Second

// confirm simulates an administrator who cuts a node's power and then runs "ha-manager fence
// confirm" on the master, or on any member if there is no master.
func (n *node) confirm() {
	n.leave(powerLoss)
	n.confirmed = true
	n.c.loop.After(walkTime, func() {
		delete(n.c.calls.open, n)
		n.c.person([]string{"confirm", n.name}, func(ctx context.Context, fs *pmxcfsio.FS, _ []string) error {
			at := n.c.master()
			if at == nil || !at.emu.Member() {
				at = n.c.quorate()
			}
			if at == nil || !n.dead {
				return nil
			}
			given := ha.Confirmation{By: "root@" + at.name, Time: ha.Epoch(at.clocks.wall().Unix())}
			questions, err := read(ctx, fs, pmxcfsio.RollCallFile)
			if err != nil {
				return err
			}
			text, err := read(ctx, fs, pmxcfsio.LRMStatusFile(n.name))
			if err != nil {
				return err
			}
			status, _ := ha.ParseLRMStatus("lrm_status", text) // the command does without one that is corrupt
			err = fs.Write(ctx, pmxcfsio.ConfirmedFile(n.name), barrier.Confirmation(given, n.name, questions, status))
			if err != nil {
				return err
			}
			return queueCommand(ctx, fs, []string{ha.Command{Kind: ha.CommandConfirm, Node: n.name, Confirmation: given}.String()})
		})
	})
}

// master returns the node that wrote the manager status last, or nil.
func (c *Cluster) master() *node {
	if c.audit.status == nil {
		return nil
	}
	return c.byName[c.audit.status.MasterNode]
}

// cue triggers an action at a given call, counting the calls of one node's daemons and workers and
// those of the master.
type cue struct {
	node  *node
	calls int // since it was set
	at    int
	what  func()

	// alike marks the reads that immediately follow another read. A fault at such a call has the
	// same effect as at the previous call.
	alike  map[int]bool
	readAt time.Duration // when the current sequence of reads began; 0 after any other call
}

// sameMoment is the time within which no node notices a fault.
const sameMoment = 100 * time.Millisecond

// distinct returns the call numbers from 1 to last, except those marked in alike.
func (q *cue) distinct(last int) (calls []int) {
	for call := 1; call <= last; call++ {
		if !q.alike[call] {
			calls = append(calls, call)
		}
	}
	return calls
}

// count is called before every call of a process to pmxcfs or to the watchdog.
func (c *Cluster) count(p *process, reads bool) {
	q := c.cue
	if q == nil || p.name == namePerson || p.node != q.node && p.peer != q.node && (p.name != nameCRM || p.node != c.master()) {
		return
	}
	q.calls++
	now := c.loop.Now()
	q.alike[q.calls] = reads && now-q.readAt < sameMoment
	if !reads {
		q.readAt = 0
	} else if !q.alike[q.calls] {
		q.readAt = now
	}
	if q.calls == q.at {
		q.what()
	}
}

// What may follow a fault at a call.
const (
	thenNothing = "nothing"
	thenLRM     = nameLRM // a node that is cut off restarts its LRM; one that is off boots
	thenCRM     = nameCRM // the master restarts its CRM
)

// The delays of these restarts. The LRM restarts after it has lost its lock, and the CRM after the
// fence delay.
const (
	lrmRestartDelay = 30 * time.Second
	crmRestartDelay = 75 * time.Second
)

// leaveAt makes a node leave at a call, and restarts a daemon afterwards.
func (n *node) leaveAt(call int, how, then string) {
	c := n.c
	c.cue = &cue{node: n, at: call, alike: map[int]bool{}, what: func() {
		c.note(n.name, "leaves at call %s: %s", strconv.Itoa(call), how)
		switch {
		case then == thenCRM:
			c.loop.After(crmRestartDelay, func() { args{node: c.master(), daemon: nameCRM}.on((*daemon).terminate) })
		case then == thenLRM && how != powerLoss:
			c.loop.After(lrmRestartDelay, func() { args{node: n, daemon: nameLRM}.on((*daemon).terminate) })
		case then == thenLRM:
			c.loop.After(time.Second, n.revive)
		}
		n.leave(how) // last, as it may end the calling process
	}}
}

// hasPerlCRM reports whether any node runs the CRM of the Perl stack.
func (c *Cluster) hasPerlCRM() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.stacks[nameCRM] == Perl })
}
