package storm

import (
	"context"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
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

// sameMoment is the time within which no node notices a fault.
const sameMoment = 100 * time.Millisecond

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
			questions, err := read(ctx, fs, store.BarrierFile)
			if err != nil {
				return err
			}
			text, err := read(ctx, fs, store.LRMStatusFile(n.name))
			if err != nil {
				return err
			}
			status, _ := ha.ParseLRMStatus("lrm_status", text) // the command does without one that is corrupt
			err = fs.Write(ctx, store.ConfirmedFile(n.name), barrier.Confirmation(given, n.name, questions, status))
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

// hasPerlCRM reports whether any node runs the CRM of the Perl stack.
func (c *Cluster) hasPerlCRM() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.stacks[nameCRM] == Perl })
}
