package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// check is the first phase. It waits until nothing blocks the plan, and notes what works on the node.
func (d *driver) check(ctx context.Context) error {
	turn := &d.run.Turn
	err := d.await(ctx, slowPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		plan, err := d.planTurn(ctx, s, turn.Node, d.run.Options)
		if err != nil || len(plan.Blockers) > 0 {
			return waitFor(plan.Blockers...), err
		}
		if turn.Boot != "" { // the turn has been resumed
			return pending{}, nil
		}
		storages, err := d.Nodes.Storages(ctx, turn.Node)
		if err != nil {
			return pending{}, err
		}
		maps.DeleteFunc(storages, func(_ string, active bool) bool { return !active })
		turn.Boot, turn.Storages, turn.Ceph = plan.boot, slices.Sorted(maps.Keys(storages)), plan.Ceph
		return pending{}, nil
	})
	if err == nil {
		turn.Phase = record.Draining
		d.step("%s is being drained", turn.Node)
	}
	return err
}

// drain is the phase in which the guests leave. Those in HA go first, so that the others are placed around them.
func (d *driver) drain(ctx context.Context) error {
	services := serviceDrain{driver: d, moves: moveWatch{}}
	services.maintenance.command = ha.Command{Kind: ha.CommandEnableMaintenance, Node: d.run.Turn.Node}
	if err := d.await(ctx, quickPoll, services.check); err != nil {
		return err
	}
	if err := d.drainOthers(ctx); err != nil {
		return err
	}
	d.run.Turn.Phase = record.Verifying
	return nil
}

// serviceDrain has the master move or stop the guests in HA.
type serviceDrain struct {
	*driver
	maintenance repeater
	moves       moveWatch
}

func (d *serviceDrain) check(ctx context.Context, s *snapshot.Snapshot) (p pending, err error) {
	turn := &d.run.Turn
	if len(s.Services) == 0 { // a request would only wake a master, which opens its watchdog
		return p, nil
	}
	if err := d.noteServices(ctx, s); err != nil {
		return p, err
	}
	// A reboot leaves a maintenance in place that the administrator has begun.
	requested := s.Manager.NodeRequest[turn.Node].Maintenance
	turn.Maintenance = turn.Maintenance || !requested || d.run.Kind == record.Drain
	if !requested {
		if err := d.sendIfDue(ctx, &d.maintenance); err != nil {
			return p, err
		}
	}
	if !requested || s.Manager.NodeStatus[turn.Node] != ha.NodeMaintenance {
		p.add("%s is not in maintenance yet", turn.Node)
	}
	for _, service := range s.ServiceList() {
		d.followService(&p, service)
	}
	return p, nil
}

// noteServices adds the node's services to the record, and stops those that are named for that.
func (d *serviceDrain) noteServices(ctx context.Context, s *snapshot.Snapshot) error {
	turn := &d.run.Turn
	for _, sid := range slices.Sorted(maps.Keys(s.Services)) {
		config := s.Services[sid]
		if config.Node != turn.Node || config.State != ha.RequestStarted || s.Service(sid).Status.State == ha.Error {
			continue
		}
		stops := slices.Contains(d.run.Options.Stop, sid)
		if known := turn.Guest(sid); known != nil && known.Managed && !stops {
			continue
		}
		traits, err := d.traits(ctx, sid, turn.Node)
		if err != nil {
			return err
		}
		hasNoState := s.Resources.ByID[sid].State == ""
		turn.Note(record.Guest{SID: sid, Mark: traits.Mark, Managed: true, Stopped: stops, DefaultState: stops && hasNoState})
		if !stops {
			continue
		}
		if err := d.save(ctx); err != nil {
			return err
		}
		if err := d.Request(ctx, sid, ha.RequestStopped); err != nil {
			return err
		}
	}
	return nil
}

// followService adds to p what a service still has to do. One that has left the node has to run on its target.
func (d *serviceDrain) followService(p *pending, service snapshot.Service) {
	turn := &d.run.Turn
	entry := turn.Guest(service.SID)
	isLeaving := entry != nil && entry.Managed && !entry.Stopped && entry.Target == "" && isWanted(service)
	switch {
	case occupies(service, turn.Node), isLeaving && !runs(service):
		d.moves.add(p, service)
	case isLeaving:
		entry.Target = service.Node
		d.step("%s has moved from %s to %s", service.SID, turn.Node, service.Node)
	}
}

// occupies reports whether a service runs on a node, or is about to.
func occupies(service snapshot.Service, node string) bool {
	state := service.Status.State
	atRest := state == ha.Error || (state == ha.Stopped || state == "") && !isWanted(service)
	return service.Node == node && !atRest || service.Status.Target == node
}

func isWanted(service snapshot.Service) bool {
	return service.Config != nil && service.Config.State == ha.RequestStarted && service.Config.Node != ""
}

func runs(service snapshot.Service) bool {
	return service.Status.State == ha.Started && service.Status.Running
}

// moveWatch has the first move that was seen of each service. Only that one counts as progress, because a master may repeat
// a move that fails without end.
type moveWatch map[ha.SID]move

type move struct{ uid, target string }

// add adds a service that is not where it should be to p.
func (w moveWatch) add(p *pending, service snapshot.Service) {
	sid, status := service.SID, service.Status
	_, hasMoved := w[sid]
	if !hasMoved && status.State.Moves() {
		w[sid] = move{uid: status.UID, target: status.Target}
	}
	switch {
	case status.State.Moves() && w[sid].uid == status.UID:
		p.busy = true
		p.add("%s is moving from %s to %s", sid, service.Node, status.Target)
	case status.State.Moves(), status.FailedMoves != nil:
		p.add("a migration of %s has failed, see the tasks of %s", sid, service.Node)
	default:
		p.add("%s is in state '%s' on %s", sid, service.State, service.Node)
	}
}

// drainOthers moves and shuts down the guests outside HA, until none runs. The shutdowns come last, so that a failed
// migration costs no downtime.
func (d *driver) drainOthers(ctx context.Context) error {
	for {
		var moves, stops []ha.SID
		err := d.await(ctx, slowPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
			guests, err := d.Nodes.Guests(ctx, d.run.Turn.Node)
			if err != nil {
				return pending{}, err
			}
			departures, err := d.departures(ctx, s, runningOn(guests, d.run.Turn.Node))
			moves, stops = splitByWay(departures)
			return waitFor(slices.Concat(blocked(departures), locked(guests))...), err
		})
		switch {
		case err != nil:
			return err
		case moves != nil:
			err = d.runTasks(ctx, moves, func(ctx context.Context, s *snapshot.Snapshot, sid ha.SID) (record.Task, error) {
				return d.prepareMove(ctx, s, moves[slices.Index(moves, sid):])
			})
		case stops != nil:
			err = d.runTasks(ctx, stops, d.prepareShutdown)
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func splitByWay(departures []whatif.Departure) (moves, stops []ha.SID) {
	for _, d := range departures {
		if d.Way == whatif.Stop {
			stops = append(stops, d.SID)
		} else {
			moves = append(moves, d.SID)
		}
	}
	return moves, stops
}

// departures places some guests outside HA around those that are being moved.
func (d *driver) departures(ctx context.Context, s *snapshot.Snapshot, sids []ha.SID) ([]whatif.Departure, error) {
	if len(sids) == 0 {
		return nil, nil
	}
	predictor, err := d.Predict(ctx, s)
	if err != nil {
		return nil, err
	}
	r := request(d.run.Turn.Node, slices.Clone(sids), d.run.Options)
	r.Moving = map[ha.SID]string{}
	for _, j := range d.jobs {
		if s.Home(j.task.SID) == r.Node {
			r.Running, r.Moving[j.task.SID] = append(r.Running, j.task.SID), j.task.Target
		}
	}
	drain, err := predictor.Drain(r)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(drain.Guests, func(d whatif.Departure) bool { return d.Managed || !slices.Contains(sids, d.SID) }), nil
}

// prepareMove chooses the target for the first of the guests that are left to move.
func (d *driver) prepareMove(ctx context.Context, s *snapshot.Snapshot, left []ha.SID) (record.Task, error) {
	turn, sid := &d.run.Turn, left[0]
	departures, err := d.departures(ctx, s, left)
	if err != nil {
		return record.Task{}, err
	}
	i := slices.IndexFunc(departures, func(d whatif.Departure) bool { return d.SID == sid })
	if i < 0 || s.Home(sid) != turn.Node {
		return record.Task{}, errChanged
	}
	if departures[i].Blocked != "" {
		return record.Task{}, fmt.Errorf("%s: %s", sid, departures[i].Blocked)
	}
	traits, err := d.traits(ctx, sid, turn.Node)
	if err != nil {
		return record.Task{}, err
	}
	target := departures[i].Target
	turn.Note(record.Guest{SID: sid, Mark: traits.Mark, Target: target})
	return record.Task{
		Action: record.Migrate, SID: sid, Node: turn.Node, Target: target, Runs: true,
		LocalDisks: departures[i].LocalDisks || d.run.Options.CopyDisks,
	}, nil
}

// defaultShutdownTimeout is what the shutdown of a node gives a guest whose setting startup has no value for it.
const defaultShutdownTimeout ha.Epoch = 180

func (d *driver) prepareShutdown(ctx context.Context, s *snapshot.Snapshot, sid ha.SID) (record.Task, error) {
	turn := &d.run.Turn
	if s.Home(sid) != turn.Node || isManaged(s, sid) {
		return record.Task{}, errChanged
	}
	traits, err := d.traits(ctx, sid, turn.Node)
	if err != nil {
		return record.Task{}, err
	}
	turn.Note(record.Guest{SID: sid, Mark: traits.Mark, Stopped: true})
	task := record.Task{Action: record.Shutdown, SID: sid, Node: turn.Node, Timeout: defaultShutdownTimeout}
	if down := traits.Startup.Down; down != nil && *down > 0 {
		task.Timeout = *down
	}
	return task, nil
}

func isManaged(s *snapshot.Snapshot, sid ha.SID) bool {
	config, configured := s.Services[sid]
	return configured && config.State != ha.RequestIgnored
}

// traits reads the configuration of a guest on its node.
func (d *driver) traits(ctx context.Context, sid ha.SID, node string) (guest.Traits, error) {
	name, err := guest.ConfigName(sid, node)
	if err != nil {
		return guest.Traits{}, err
	}
	config, err := d.Cluster.Read(ctx, name)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("cannot read %s: %w", snapshot.Path(name), err)
	}
	return guest.ParseTraits(config), nil
}
