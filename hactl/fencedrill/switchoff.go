package fencedrill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
)

// drillUnfinished is the reason for which a device is suspended while a drill uses it.
const drillUnfinished = "a drill has told it to power off %s, and has not seen the result yet"

// bySwitchingOff proves a device by using it. The device is suspended before it gets the order, and stays so unless
// all goes well. That also covers a device that hits the node on which the drill runs.
func (d *drill) bySwitchingOff(ctx context.Context) error {
	c := d.own[0]
	if d.resumes {
		return d.undoSwitchOff(ctx, c)
	}
	pending := fencestate.Suspension{Device: c.level.Device, Node: d.Node, Time: d.now(), Reason: fmt.Sprintf(drillUnfinished, d.Node)}
	if err := d.change(ctx, func(s *fencestate.State) { s.Suspend(pending) }); err != nil {
		return err
	}
	d.say("switching off with %s", c)
	d.mayBeOff = true
	d.record(c, ha.FenceSwitchingOff)
	offErr := d.order(ctx, c, fence.Off)
	left, vanished := d.watchMembers(ctx)
	d.ask(ctx, d.own)
	// Whatever has been switched off gets its power back first, even after an interrupt.
	onErr := d.powerOn(context.WithoutCancel(ctx), c)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	d.mayBeOff = left
	var reason string
	switch {
	case len(vanished) > 0:
		reason = fmt.Sprintf("%s left the cluster when %s was switched off", strings.Join(vanished, " and "), c)
	case offErr != nil:
		reason = offErr.Error()
	case !left:
		reason = fmt.Sprintf("%s kept running when %s was switched off: it has another power supply, or that is another machine's outlet", d.Node, c)
	case d.own[0].power != off:
		reason = fmt.Sprintf("%s did not report 'off' after it had switched", c)
	}
	if reason != "" {
		return errors.Join(d.suspend(ctx, reason, d.own, vanished...), onErr)
	}
	d.record(c, ha.FenceOff)
	d.say("%s went down, and no other node did", d.Node)
	liftErr := d.change(ctx, func(s *fencestate.State) { s.Lift(pending.Device, pending.Node) })
	if err := errors.Join(onErr, liftErr); err != nil {
		return err
	}
	return d.awaitReturn(ctx)
}

func (d *drill) record(c connection, step ha.FenceStep) {
	d.Record(c.node, ha.FenceRecord{By: d.Local, Device: c.level.Device, Step: step, Time: d.now()})
}

// watchMembers reports whether the node has gone down, and which others have. It waits for as long as the cluster may
// need to notice a loss, but no longer than until the first harm.
func (d *drill) watchMembers(ctx context.Context) (left bool, vanished []string) {
	limit := d.Config.Corosync.Hang(len(d.members) + 1)
	_ = d.await(ctx, limit, func(online map[string]bool) bool { // the timeout is the good case
		left = left || !online[d.Node]
		vanished = slices.DeleteFunc(slices.Clone(d.members), func(node string) bool { return online[node] })
		return len(vanished) > 0
	})
	// sbd resets the node, which may be back before the agent has ended.
	return left || d.hasRebooted(ctx), vanished
}

// undoSwitchOff powers on after an interrupted drill. That proves nothing, because nobody has watched the other nodes.
func (d *drill) undoSwitchOff(ctx context.Context, c connection) error {
	if err := d.powerOn(ctx, c); err != nil {
		return err
	}
	if err := d.awaitReturn(ctx); err != nil {
		return err
	}
	return errors.New("the node is back, but the interrupted drill has proven nothing")
}
