package drain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	// returnGrace is how long the master has to send a service back by itself.
	returnGrace = 5 * time.Second
	// returnTries is how often the master is asked to move a service back. It may refuse until the node has reported its
	// storages, or for good because of a rule.
	returnTries = 3
)

// serviceReturn follows the guests in HA back to their node. The master returns most of them by itself when the maintenance
// ends. It does not return those without failback, or those that a rule keeps together, so these get a command.
type serviceReturn struct {
	*driver
	begun    time.Time
	moves    moveWatch
	commands map[ha.SID]*repeater
}

func (d *driver) returnServices(ctx context.Context) error {
	r := serviceReturn{driver: d, begun: d.Clock.Now(), moves: moveWatch{}, commands: map[ha.SID]*repeater{}}
	return d.await(ctx, quickPoll, r.check)
}

func (d *serviceReturn) check(ctx context.Context, s *snapshot.Snapshot) (p pending, err error) {
	atRest := func(g record.Guest) bool { return g.Managed && !s.Service(g.SID).Status.State.Moves() }
	if err := d.dropChanged(ctx, s, atRest); err != nil {
		return p, err
	}
	for _, g := range slices.Clone(d.run.Turn.Guests) {
		if err := d.follow(ctx, &p, s, g); err != nil {
			return p, err
		}
	}
	return p, nil
}

// follow takes the next step for one service, and drops it from the record when it is done.
func (d *serviceReturn) follow(ctx context.Context, p *pending, s *snapshot.Snapshot, g record.Guest) error {
	node, service := d.run.Turn.Node, s.Service(g.SID)
	switch {
	case g.Stopped:
		p.add("%s is starting", g.SID)
		return d.start(ctx, service)
	case !isWanted(service):
		d.drop(g.SID)
	case !runs(service):
		d.moves.add(p, service)
	case service.Node == node:
		d.drop(g.SID)
		d.step("%s runs on %s again", g.SID, node)
	case s.Manager.NodeStatus[node] == ha.NodeMaintenance && !d.run.Turn.Maintenance:
		d.drop(g.SID)
		d.step("%s stays on %s, because %s remains in maintenance", g.SID, service.Node, node)
	case d.moves[g.SID].target == node: // it has set out, and has not arrived
		d.fail(p, service)
	default:
		return d.ask(ctx, p, service)
	}
	return nil
}

// fail makes the run halt.
func (d *serviceReturn) fail(p *pending, service snapshot.Service) {
	text := fmt.Sprintf("the migration of %s back to %s has failed, see the tasks of %s", service.SID, d.run.Turn.Node, service.Node)
	d.failures = append(d.failures, text)
	p.add("%s", text)
}

// start requests the start of a service that the drain has stopped, unless somebody has given it another state.
func (d *serviceReturn) start(ctx context.Context, service snapshot.Service) error {
	if service.Config != nil && service.Config.State == ha.RequestStopped {
		if err := d.save(ctx); err != nil {
			return err
		}
		state := ha.RequestStarted
		if d.run.Turn.Guest(service.SID).DefaultState {
			state = ""
		}
		if err := d.Request(ctx, service.SID, state); err != nil {
			return err
		}
	}
	d.run.Turn.Guest(service.SID).Stopped = false
	return nil
}

// ask has the master move a service back.
func (d *serviceReturn) ask(ctx context.Context, p *pending, service snapshot.Service) error {
	node, sid := d.run.Turn.Node, service.SID
	if d.commands[sid] == nil {
		kind := ha.CommandRelocate
		if sid.Type() == "vm" {
			kind = ha.CommandMigrate
		}
		d.commands[sid] = &repeater{command: ha.Command{Kind: kind, SID: sid, Node: node}}
	}
	command := d.commands[sid]
	due, err := d.isDue(ctx, command)
	_, hasFailed := service.Status.FailedMoves[node]
	switch {
	case !due || command.tries < returnTries:
	case hasFailed: // too quickly to be seen
		d.fail(p, service)
		return nil
	default:
		d.drop(sid)
		d.step("%s stays on %s, because the master does not move it back: see 'ha-manager explain %s'", sid, service.Node, sid)
		return nil
	}
	p.add("%s is still on %s", sid, service.Node)
	if !due || d.Clock.Now().Sub(d.begun) < returnGrace {
		return err
	}
	return d.send(ctx, command)
}
