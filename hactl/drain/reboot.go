package drain

import (
	"context"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// verify is the second check. It ends a drain, and orders the reboot otherwise.
//
// A guest that has been started on the node since the drain is not moved, because somebody wants it there. The slow questions
// come first, so that the answers that can change fastest are the freshest when the node goes down.
func (d *driver) verify(ctx context.Context) error {
	turn := &d.run.Turn
	return d.awaitView(ctx, func(ctx context.Context, v view) (p pending, _ error) {
		if d.run.Kind == record.Reboot {
			if rebooted, err := d.hasRebooted(ctx); rebooted || err != nil {
				return p, err
			}
		}
		if err := d.review(ctx, &p, v); err != nil {
			return p, err
		}
		if _, err := d.requireNoWorse(ctx, &p, v); err != nil {
			return p, err
		}
		gate, err := d.gate(ctx, v.Snapshot)
		if err != nil {
			return p, err
		}
		verdict, err := gate.Ask(ctx, d.absence(ctx))
		p.object(standing(objectionsOf(verdict.Objections), d.run.Options)...)
		if err != nil || p.waits() {
			return p, err
		}
		if err := d.flag(ctx, verdict.Ceph.OSDs); err != nil {
			return p, err
		}
		host := d.Nodes.Inspect(ctx, turn.Node)[turn.Node]
		if host.Err != nil {
			return p, host.Err
		}
		host.activity(turn.Node).holdsUp(&p, d.run.Options)
		if running := runningOn(host); len(running) > 0 {
			p.add("%s runs on %s", snapshot.SomeOf(running), turn.Node)
		}
		switch {
		case len(p.reasons) > 0:
			return p, nil
		case d.run.Kind == record.Reboot:
			return d.order(ctx)
		}
		return d.declareDrained(ctx)
	})
}

// hasRebooted ends the phase if the node has another boot ID than at the beginning of its turn, whoever has rebooted it.
func (d *driver) hasRebooted(ctx context.Context) (bool, error) {
	turn := &d.run.Turn
	boot, err := d.Nodes.Boot(ctx, turn.Node)
	if err != nil || boot.ID == turn.Boot {
		return false, err
	}
	turn.Phase = record.Returning
	d.step("%s has booted", turn.Node)
	return true, nil
}

func (d *driver) absence(ctx context.Context) whatif.Absence {
	absence := whatif.Absence{Node: d.run.Turn.Node}
	absence.Leaving = d.leavingNodes(ctx)
	for _, g := range d.run.Turn.Guests {
		if g.Stopped {
			absence.Stopped = append(absence.Stopped, g.SID)
		}
	}
	return absence
}

// leavingNodes returns the other nodes that are shutting down or do not answer. No file shows the shutdown of a node that is
// in maintenance or has no LRM, and its sshd ends long before it leaves the cluster.
func (d *driver) leavingNodes(ctx context.Context) (nodes []string) {
	for _, node := range d.run.Online {
		if node == d.run.Turn.Node {
			continue
		}
		if boot, err := d.Nodes.Boot(ctx, node); err != nil || boot.Stopping {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// flag sets noout on those OSDs that do not have it, so that Ceph does not begin to copy their data during the reboot. Only
// these are cleared later.
func (d *driver) flag(ctx context.Context, osds []int) error {
	if len(osds) == 0 {
		return nil
	}
	unflagged, err := d.Ceph.WithoutNoout(ctx, osds)
	if err != nil || len(unflagged) == 0 {
		return err
	}
	turn := &d.run.Turn
	turn.Flagged = slices.Compact(slices.Sorted(slices.Values(slices.Concat(turn.Flagged, unflagged))))
	if err := d.save(ctx); err != nil {
		return err
	}
	if err := d.Ceph.SetNoout(ctx, unflagged); err != nil {
		return err
	}
	d.step("the OSDs of %s have the flag noout", turn.Node)
	return nil
}

// finalCheck checks everything again that is quick to check.
func (d *driver) finalCheck(ctx context.Context) (p pending, err error) {
	node, absence := d.run.Turn.Node, d.absence(ctx)
	s, err := d.Snapshot(ctx)
	if err != nil {
		return p, err
	}
	gate, err := d.gate(ctx, s)
	if err != nil {
		return p, err
	}
	verdict, err := gate.askWithoutCeph(absence)
	if err != nil {
		return p, err
	}
	p.object(standing(objectionsOf(verdict.Objections), d.run.Options)...)
	if missing := d.missingNodes(s); missing != nil {
		p.add("%s has gone offline", snapshot.SomeOf(missing))
	}
	if len(s.Services) > 0 && (s.Manager.NodeStatus[node] != ha.NodeMaintenance || !s.Manager.NodeRequest[node].Maintenance) {
		p.add("%s is no longer in maintenance", node)
	}
	for _, service := range s.ServiceList() {
		if occupies(service, node) {
			p.add("%s is in state '%s' on %s", service.SID, service.State, service.Node)
		}
	}
	if asked, err := d.requestsFor(ctx, d.run); asked.cancel || asked.halt || err != nil {
		return waitFor("the run is being canceled or halted"), err
	}
	return p, d.lapse(d.run)
}

func (d *driver) declareDrained(ctx context.Context) (pending, error) {
	p, err := d.finalCheck(ctx)
	if err == nil && len(p.reasons) == 0 {
		d.run.State = record.Drained
		d.step("%s", platform.Sprintf("%s is drained: no {guest} runs there, and it may be switched off", d.run.Turn.Node))
	}
	return p, err
}

// order reboots the node. Writing the record may take seconds, so there is another check after it.
func (d *driver) order(ctx context.Context) (pending, error) {
	turn := &d.run.Turn
	p, err := d.finalCheck(ctx)
	if err != nil || len(p.reasons) > 0 {
		return p, err
	}
	turn.Phase, d.run.Waiting = record.Rebooting, nil
	if err = d.save(ctx); err == nil {
		p, err = d.finalCheck(ctx)
	}
	if err != nil || len(p.reasons) > 0 {
		turn.Phase = record.Verifying
		return p, err
	}
	d.ordered, d.orderErr = true, d.Nodes.Reboot(ctx, turn.Node, turn.Boot)
	d.step("%s is being rebooted", turn.Node)
	return p, nil
}

// orderDelay is how long a node may take to begin its shutdown.
const orderDelay = 30 * time.Second

// awaitBoot waits for the new boot. If the node does not even begin to shut down, the order has failed, or an earlier driver
// has died before it could give it. In the second case the turn begins again.
func (d *driver) awaitBoot(ctx context.Context) error {
	turn, begun := &d.run.Turn, d.Clock.Now()
	wasOffline := false
	return d.await(ctx, time.Second, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		rebooting := waitFor(turn.Node + " is rebooting")
		if !s.Online[turn.Node] {
			wasOffline = true
			return rebooting, nil
		}
		switch boot, err := d.Nodes.Boot(ctx, turn.Node); {
		case err != nil && wasOffline:
			return pending{}, err
		case err != nil:
			return rebooting, nil //nolint:nilerr // sshd ends early in a shutdown
		case boot.ID != turn.Boot:
			turn.Phase = record.Returning
			d.step("%s has booted", turn.Node)
		case boot.Stopping, d.Clock.Now().Sub(begun) < orderDelay:
			return rebooting, nil
		case d.orderErr != nil:
			return pending{}, haltf("%s has not begun to reboot: %v", turn.Node, d.orderErr)
		case d.ordered:
			return pending{}, haltf("%s has not begun to reboot", turn.Node)
		default:
			turn.Phase = record.Checking
		}
		return pending{}, nil
	})
}
