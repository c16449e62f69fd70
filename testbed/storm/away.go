package storm

import (
	"context"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/pmxcfsio"
)

// sameMoment is the time within which no node notices a fault.
const sameMoment = 100 * time.Millisecond

// leaveAhead cuts a node's power after writes that no other node has received, so that its stale
// replica can win a later join. On real nodes, 200 writes were lost in this way while pmxcfs on the
// other nodes was suspended for two seconds.
func (c *injector) leaveAhead(n *node, writes int) {
	if !n.emu.Member() || !n.emu.Writable() || n.delay > 0 {
		n.leave(powerLoss)
		return
	}
	c.must(c.emu.Mute(n.name, unseenAtACall))
	n.start(namePerson, func(*process) {
		for range writes {
			if n.emu.Write("notes", []byte("text")) != nil {
				break
			}
		}
	})
	c.loop.After(sameMoment, func() {
		n.leave(powerLoss)
		c.relink()
	})
}

// walkTime is how long the administrator takes from the power switch to the keyboard. The cluster has
// dropped the node by then.
const walkTime = 20 * time.Second

// confirm simulates an administrator who cuts a node's power and then runs "ha-manager fence
// confirm" on the master, or on any member if there is no master.
func (c *injector) confirm(n *node) {
	n.leave(powerLoss)
	n.confirmed = true
	c.loop.After(walkTime, func() {
		c.audit.closeCall(n)
		c.person([]string{"confirm", n.name}, func(ctx context.Context, fs *pmxcfsio.FS, _ []string) error {
			at := c.master()
			if at == nil || !at.emu.Member() {
				at = c.quorate()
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

// confirmIfOff answers a call for the administrator, who can confirm only a node that stays off.
func (c *injector) confirmIfOff(n *node) {
	if n.dead {
		c.confirm(n)
	}
}
