package faults

import (
	"context"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/pmxcfsio"
	"pveha/testbed/storm/cluster"
)

// sameMoment is the time within which no node notices a fault.
const sameMoment = 100 * time.Millisecond

// leaveAhead cuts a node's power after writes that no other node has received, so that its stale
// replica can win a later join. On real nodes, 200 writes were lost in this way while pmxcfs on the
// other nodes was suspended for two seconds.
func (in *Injector) leaveAhead(n *cluster.Node, writes int) {
	if !n.Emu.Member() || !n.Emu.Writable() || n.Delay > 0 {
		n.Leave(cluster.PowerLoss)
		return
	}
	in.Must(in.Emu.Mute(n.Name, cluster.UnseenAtACall))
	n.Start(cluster.NameAdmin, func(*cluster.Process) {
		for range writes {
			if n.Emu.Write("notes", []byte("text")) != nil {
				break
			}
		}
	})
	in.Loop.After(sameMoment, func() {
		n.Leave(cluster.PowerLoss)
		in.Relink()
	})
}

// WalkTime is how long the administrator takes from the power switch to the keyboard. The cluster has
// dropped the node by then.
const WalkTime = 20 * time.Second

// confirm simulates an administrator who cuts a node's power and then runs "ha-manager fence
// confirm" on the master, or on any member if there is no master.
func (in *Injector) confirm(n *cluster.Node) {
	n.Leave(cluster.PowerLoss)
	n.Confirmed = true
	in.Loop.After(WalkTime, func() {
		in.audit.CloseCall(n)
		in.Administer([]string{"confirm", n.Name}, func(ctx context.Context, fs *pmxcfsio.FS, _ []string) error {
			at := in.Master()
			if at == nil || !at.Emu.Member() {
				at = in.Quorate()
			}
			if at == nil || !n.StaysOff {
				return nil
			}
			given := ha.Confirmation{By: "root@" + at.Name, Time: ha.Epoch(at.Clocks.Wall().Unix())}
			questions, err := read(ctx, fs, store.BarrierFile)
			if err != nil {
				return err
			}
			text, err := read(ctx, fs, store.LRMStatusFile(n.Name))
			if err != nil {
				return err
			}
			status, _ := ha.ParseLRMStatus("lrm_status", text) // the command does without one that is corrupt
			err = fs.Write(ctx, store.ConfirmedFile(n.Name), barrier.Confirmation(given, n.Name, questions, status))
			if err != nil {
				return err
			}
			return QueueCommand(ctx, fs, []string{ha.Command{Kind: ha.CommandConfirm, Node: n.Name, Confirmation: given}.String()})
		})
	})
}

// confirmIfOff answers a call for the administrator, who can confirm only a node that stays off.
func (in *Injector) confirmIfOff(n *cluster.Node) {
	if n.StaysOff {
		in.confirm(n)
	}
}
