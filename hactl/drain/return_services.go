package drain

import (
	"context"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

const (
	// returnGrace is how long the master has to send a service back by itself.
	returnGrace = 5 * time.Second
	// returnTries is how often the master is asked to move a service back. It may refuse until the node has reported its
	// storages, or for good because of a rule.
	returnTries = 3
)

// returnServices ends the maintenance, and follows the guests in HA back to their node. The master returns most of them by
// itself. It does not return those that have left by a command, those without failback, or those that a rule keeps
// together, so these get a command, unless the node has a fault for which the master would hold them back.
func (d *arrival) returnServices(ctx context.Context, p *pending, v view) error {
	turn := &d.run.Turn
	if d.ended.IsZero() {
		if isPrepared, err := d.prepareServices(ctx, p, v); !isPrepared {
			return err
		}
		if isOver, err := d.endMaintenance(ctx, v); !isOver {
			p.add("%s is still in maintenance", turn.Node)
			return err
		}
		d.ended = d.Clock.Now()
	}
	for _, g := range slices.Clone(turn.Guests) {
		if !g.Managed || d.progressOf(g.SID).failure != nil {
			continue
		}
		if err := d.returnService(ctx, p, v, turn.Guest(g.SID)); err != nil {
			return err
		}
	}
	return nil
}

// prepareServices reports whether the master may begin to send the services back. It must not move one that a backup is
// about to read, or migrate a VM of --restart.
func (d *arrival) prepareServices(ctx context.Context, p *pending, v view) (isPrepared bool, _ error) {
	turn := &d.run.Turn
	if d.maintenance.tries > 0 || d.remainsInMaintenance(v) {
		return true, nil
	}
	isPrepared = true
	for i := range turn.Guests {
		g := &turn.Guests[i]
		home := v.Home(g.SID)
		switch {
		case !g.Managed || home == turn.Node || d.progressOf(g.SID).failure != nil:
		case d.isDriversService(g) && (g.Ignored || isWanted(v.Service(g.SID))):
			isTaken, err := d.takeOver(ctx, p, v, g)
			if err != nil {
				return false, err
			}
			isPrepared = isPrepared && isTaken
		case !g.Commanded:
			tasks := activity{tasks: v.host(home).activityOf(home, g.SID).tasks}
			isPrepared = !tasks.holdsUp(p, d.run.Options) && isPrepared
		}
	}
	return isPrepared, nil
}

// remainsInMaintenance reports whether the node has a maintenance that the administrator has begun.
func (d *arrival) remainsInMaintenance(v view) bool {
	return v.Manager.NodeStatus[d.run.Turn.Node] == ha.NodeMaintenance && !d.run.Turn.Maintenance
}

// returnService takes the next step for one service, and drops it from the turn when it is done.
func (d *arrival) returnService(ctx context.Context, p *pending, v view, g *record.Guest) error {
	service := v.Service(g.SID)
	_, isKnown := v.guest(g.SID)
	switch {
	case !isKnown, g.Unready, g.InTransit, g.Stopped && !g.Excused:
	case g.Ignored && !d.isPlaced(v, g):
	case g.Ignored, g.Stopped:
		p.add("%s is being handed back to HA", g.SID)
		return d.handBack(ctx, v, g, false)
	case !isWanted(service), g.Excused && !runs(service):
		d.drop(v, *g)
	case !runs(service), service.Status.Cmd != nil:
	case d.isPlaced(v, g):
		d.conclude(v, *g)
	case d.remainsInMaintenance(v):
		d.drop(v, *g)
		d.step("%s stays on %s, because %s remains in maintenance", g.SID, service.Node, d.run.Turn.Node)
	default:
		return d.askMaster(ctx, p, v, g)
	}
	return nil
}

// askMaster has the master move a service back.
func (d *arrival) askMaster(ctx context.Context, p *pending, v view, g *record.Guest) error {
	sid, home := g.SID, v.Home(g.SID)
	if waits, err := d.awaitCommand(ctx, p, v, sid); waits {
		return err
	}
	if d.progressOf(sid).refusals >= returnTries {
		d.drop(v, *g)
		d.step("%s stays on %s, because the master does not move it back: see 'ha-manager explain %s'", sid, home, sid)
		return nil
	}
	if !d.isFree(p, v, sid) {
		return nil
	}
	if d.Clock.Now().Sub(d.ended) < returnGrace || d.freeWorkers(v) <= 0 {
		p.add("%s is still on %s", sid, home)
		return nil
	}
	if _, isOpen, err := d.wayBack(ctx, p, v, sid); !isOpen {
		return err
	}
	p.add("%s is still on %s", sid, home)
	return d.commandMove(ctx, sid, d.run.Turn.Node)
}
