package fencedrill

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fencecheck"
	"pveha/internal/ha"
)

// connection is a device of a node, with its last answer.
type connection struct {
	node  string
	level hacfg.FenceLevel

	power power
	fault string // why the power state is unknown

	queryTime time.Duration // of the first query
	orderTime time.Duration // of the first order; zero if it has had none
}

// powerOffSeconds estimates how long a master needs for its three calls: query, power off, and query again. An agent
// takes the same steps to power on, so that order is as good a measure as the other.
func (c connection) powerOffSeconds() ha.Seconds {
	total := 2*c.queryTime + max(c.orderTime, c.queryTime)
	return ha.Seconds(math.Ceil(total.Seconds()))
}

// power is what all parts of a device report.
type power int

const (
	unknown power = iota
	on
	off
)

func (c connection) String() string { return fmt.Sprintf("device '%s' of %s", c.level.Device, c.node) }

// reporting returns the connections whose last answer was a given one.
func reporting(p power, all []connection) []connection {
	return slices.DeleteFunc(slices.Clone(all), func(c connection) bool { return c.power != p })
}

func deviceNames(all []connection) (names []string) {
	for _, c := range all {
		names = append(names, c.level.Device)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// findConnections asks the devices for the first time. Those that answer have the right login, so they may be asked
// as often as needed.
func (d *drill) findConnections(ctx context.Context) error {
	online, err := d.Members(ctx)
	if err != nil {
		return err
	}
	for _, level := range d.levels {
		d.own = append(d.own, connection{node: d.Node, level: level})
	}
	for _, node := range slices.Sorted(maps.Keys(online)) {
		if node == d.Node || !online[node] {
			continue
		}
		d.members = append(d.members, node)
		for _, level := range d.Config.Levels(node) {
			if d.method == Shutdown && d.methodFor(ctx, level) == Shutdown {
				d.others = append(d.others, connection{node: node, level: level})
			}
		}
	}
	d.say("asking the devices for the power state")
	for i := range d.own {
		began := d.Clock.Now()
		d.ask(ctx, d.own[i:i+1])
		d.own[i].queryTime = d.Clock.Now().Sub(began)
	}
	if failed := reporting(unknown, d.own); len(failed) > 0 {
		return fmt.Errorf("%s does not work: %s", failed[0], failed[0].fault)
	}
	d.ask(ctx, d.others)
	if wrong := reporting(off, slices.Concat(d.own, d.others)); len(wrong) > 0 && !d.resumes {
		return d.suspend(ctx, fmt.Sprintf("%s reported 'off' while that node was running", wrong[0]), wrong)
	}
	// Many servers cannot reach their own BMC, so this is usual for the node that runs the drill.
	for _, c := range reporting(unknown, d.others) {
		d.say("%s is not checked: %s", c, c.fault)
	}
	d.others = slices.DeleteFunc(d.others, func(c connection) bool { return c.power == unknown })
	return ctx.Err()
}

// ask updates the answers of some connections.
func (d *drill) ask(ctx context.Context, all []connection) {
	batch := fencecheck.Batch{Timeout: d.Config.Timeout}
	for _, c := range all {
		batch.Queries = append(batch.Queries, fencecheck.Queries(c.node, c.level)...)
	}
	replies := batch.Ask(ctx, d.Agents)
	for i := range all {
		parts := len(all[i].level.Commands)
		all[i].power, all[i].fault = powerOf(replies[:parts])
		replies = replies[parts:]
	}
}

func powerOf(parts []*fencecheck.Reply) (p power, fault string) {
	for _, reply := range parts {
		switch {
		case reply == nil:
			return unknown, "its address has failed twice"
		case reply.Error != "":
			return unknown, reply.Error
		case reply.Off != parts[0].Off:
			return unknown, "one of its parts is off, and another is on"
		}
	}
	if parts[0].Off {
		return off, ""
	}
	return on, ""
}

// order gives an order to all parts of a device at the same time, as the master does.
func (d *drill) order(ctx context.Context, c connection, action fence.AgentAction) error {
	errs := make([]error, len(c.level.Commands))
	began := d.Clock.Now()
	var running sync.WaitGroup
	for i, command := range c.level.Commands {
		running.Go(func() {
			errs[i] = d.Agents.Run(ctx, fence.Call{FenceCommand: command, Node: c.node, Action: action, Timeout: d.Config.Timeout}).Err
		})
	}
	running.Wait()
	d.noteOrderTime(c, d.Clock.Now().Sub(began))
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%s has failed to switch %s: %w", c, action, err)
	}
	return nil
}

func (d *drill) noteOrderTime(c connection, took time.Duration) {
	for i, own := range d.own {
		if own.node == c.node && own.level.Device == c.level.Device && own.orderTime == 0 {
			d.own[i].orderTime = took
		}
	}
}

// tooSlow returns the connections whose first order has run into the timeout. The device may still have obeyed, so that a
// second try succeeds at once. A master would lose that time in every fencing.
func (d *drill) tooSlow() []connection {
	timeout := time.Duration(d.Config.Timeout) * time.Second
	return slices.DeleteFunc(slices.Clone(d.own), func(c connection) bool { return c.orderTime < timeout })
}

// powerOnTries allows for a BMC that is busy just after its machine has gone off.
const powerOnTries = 3

func (d *drill) powerOn(ctx context.Context, c connection) (err error) {
	d.say("powering on with %s", c)
	for range powerOnTries {
		if err = d.order(ctx, c, fence.On); err == nil {
			return nil
		}
		if d.Clock.Sleep(ctx, pollInterval) != nil {
			break
		}
	}
	return err
}
