package fencedrill

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// byShutdown proves BMCs. The only order that it gives to a device is "on".
func (d *drill) byShutdown(ctx context.Context) error {
	if !d.resumes {
		if err := d.shutDown(ctx); err != nil {
			return err
		}
	}
	if err := d.awaitPowerOff(ctx); err != nil {
		return err
	}
	result := d.judgeReports(ctx)
	// With swapped addresses, the node's BMC is the one that has gone off under another name.
	leading := reporting(off, slices.Concat(d.own, d.others))
	if len(leading) == 0 {
		return result
	}
	if err := d.powerOn(ctx, leading[0]); err != nil {
		return errors.Join(result, err)
	}
	return errors.Join(result, d.awaitReturn(ctx))
}

func (d *drill) shutDown(ctx context.Context) error {
	d.say("shutting %s down", d.Node)
	d.mayBeOff = true
	if err := d.Nodes.PowerOff(ctx, d.Node, d.boot); err != nil {
		// The shutdown may have ended the connection. It has not begun if the node still runs normally.
		if boot, askErr := d.Nodes.Boot(ctx, d.Node); askErr == nil && !boot.Stopping {
			d.mayBeOff = false
			return fmt.Errorf("cannot shut %s down: %w", d.Node, err)
		}
	}
	err := d.await(ctx, shutdownTime, func(online map[string]bool) bool { return !online[d.Node] })
	if errors.Is(err, errTimeout) {
		return fmt.Errorf("%s has not left the cluster within %.0f minutes", d.Node, shutdownTime.Minutes())
	}
	return err
}

// awaitPowerOff waits until any device reports "off", or the time is over. It leaves the answers in the connections.
func (d *drill) awaitPowerOff(ctx context.Context) error {
	d.say("%s has left the cluster; waiting for a device to report 'off', for up to %.0f minutes", d.Node, powerOffTime.Minutes())
	var isBack, wasOff bool
	err := d.await(ctx, powerOffTime, func(online map[string]bool) bool {
		isBack = online[d.Node]
		d.others = slices.DeleteFunc(d.others, func(c connection) bool { return !online[c.node] })
		d.ask(ctx, d.own)
		d.ask(ctx, d.others)
		// The power may go off between two answers, so only the next round of answers is consistent.
		complete := wasOff && len(reporting(unknown, d.own)) == 0
		wasOff = len(reporting(off, slices.Concat(d.own, d.others))) > 0
		return isBack || complete && wasOff
	})
	if isBack {
		d.mayBeOff = false
		return fmt.Errorf("%s has come back by itself, which proves nothing", d.Node)
	}
	if errors.Is(err, errTimeout) {
		return nil
	}
	return err
}

// judgeReports returns nil if exactly the devices of the node have reported "off".
func (d *drill) judgeReports(ctx context.Context) error {
	stillOn := reporting(on, d.own)
	wronglyOff := reporting(off, d.others)
	silent := reporting(unknown, d.own)
	switch {
	case len(wronglyOff) > 0:
		reason := fmt.Sprintf("%s reported 'off' when %s was shut down, so it has the address of %s", wronglyOff[0], d.Node, d.Node)
		d.Say(reason)
		return d.suspend(ctx, reason, slices.Concat(stillOn, wronglyOff))
	case len(stillOn) > 0:
		reason := fmt.Sprintf("%s still reported 'on' after the shutdown, so it leads to another machine, or the shutdown hung", stillOn[0])
		return d.suspend(ctx, reason, stillOn)
	case len(silent) > 0:
		return fmt.Errorf("%s does not answer while the node is off, so it cannot confirm a fencing: %s", silent[0], silent[0].fault)
	}
	for _, c := range reporting(unknown, d.others) {
		d.say("%s is not checked: %s", c, c.fault)
	}
	d.say("%s is reported as off, and no other node is", d.Node)
	return nil
}
