package drain

import (
	"context"
	"maps"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// check is the first phase. It waits until nothing blocks the plan, and notes what works on the node.
func (d *driver) check(ctx context.Context) error {
	turn := &d.run.Turn
	err := d.awaitView(ctx, func(ctx context.Context, v view) (p pending, _ error) {
		for _, g := range turn.Guests { // a resumed turn waits here for the migrations that it had begun
			d.watchRestarts(ctx, v, g.SID)
		}
		if _, err := d.requireNoWorse(ctx, &p, v); err != nil {
			return p, err
		}
		host := v.host(turn.Node)
		plan, err := d.planTurn(ctx, v.Snapshot, turn.Node, host, d.run.Options)
		if err != nil {
			return p, err
		}
		p.object(plan.objections...)
		host.activity(turn.Node).holdsUp(&p, d.run.Options)
		if isResumed := turn.Boot != ""; p.waits() || isResumed {
			return p, nil
		}
		storages, err := d.Nodes.Storages(ctx, turn.Node)
		if err != nil {
			return p, err
		}
		maps.DeleteFunc(storages, func(_ string, active bool) bool { return !active })
		d.raiseBaseline(v, turn.Node)
		turn.Boot, turn.Storages, turn.Ceph = plan.boot, slices.Sorted(maps.Keys(storages)), plan.Ceph
		return p, nil
	})
	if err == nil {
		turn.Phase = record.Draining
		d.step("%s is being drained", turn.Node)
	}
	return err
}

// departure is the phase in which the guests leave.
type departure struct {
	*driver
	maintenance repeater
}

func (d *driver) drain(ctx context.Context) error {
	phase := departure{driver: d}
	phase.maintenance.command = ha.Command{Kind: ha.CommandEnableMaintenance, Node: d.run.Turn.Node}
	if err := d.awaitView(ctx, phase.advance); err != nil {
		return err
	}
	d.run.Turn.Phase = record.Verifying
	d.forgetObstacles()
	return nil
}

// advance takes the next steps, if nothing is worse than before. The guests in HA go first, so that the others are placed
// around them. The shutdowns come last, so that a failed migration costs no downtime.
func (d *departure) advance(ctx context.Context, v view) (p pending, _ error) {
	if err := v.host(d.run.Turn.Node).Err; err != nil {
		return p, err
	}
	if err := d.noteGuests(ctx, &p, v); err != nil {
		return p, err
	}
	if err := d.review(ctx, &p, v); err != nil {
		return p, err
	}
	if err := d.finishMoves(ctx, &p, v); err != nil {
		return p, err
	}
	if isNoWorse, err := d.requireNoWorse(ctx, &p, v); !isNoWorse {
		return p, err
	}
	if d.pausing {
		p.add("the run is being halted")
		return p, nil
	}
	haveLeft, err := d.moveServices(ctx, &p, v)
	if err == nil && haveLeft {
		err = d.moveOthers(ctx, &p, v)
	}
	if err == nil && !p.waits() && !d.hasMigration() {
		err = d.shutDown(ctx, &p, v)
	}
	p.object(d.failures()...)
	return p, err
}

// noteGuests adds the guests that run on the node to the turn, with the signs by which each is known to work.
func (d *departure) noteGuests(ctx context.Context, p *pending, v view) error {
	turn := &d.run.Turn
	host := v.host(turn.Node)
	var guests []record.Guest
	var withAgent []ha.SID
	for _, sid := range slices.Sorted(maps.Keys(host.Guests)) {
		service, managed := v.Service(sid), isManaged(v.Snapshot, sid)
		hasToLeave := managed && isWanted(service) && service.Status.State != ha.Error || !managed && host.Guests[sid].Running
		if !hasToLeave || turn.Guest(sid) != nil || v.Home(sid) != turn.Node {
			continue
		}
		if !managed && !d.isFree(p, v, sid) { // it may run only for its backup
			continue
		}
		traits, err := d.traits(ctx, sid, turn.Node)
		if err != nil {
			return err
		}
		if traits.Agent {
			withAgent = append(withAgent, sid)
		}
		isHealthy := managed && v.LRM(turn.Node).Health[sid].Verdict == ha.VerdictWell
		guests = append(guests, record.Guest{SID: sid, Mark: traits.Mark, Managed: managed, Healthy: isHealthy})
	}
	answers, err := d.pingAll(ctx, withAgent)
	if err != nil {
		return err
	}
	for _, g := range guests {
		g.Agent = answers[g.SID]
		turn.Note(g)
		if host.Guests[g.SID].works() {
			d.run.Baseline.Running[g.SID] = true
		}
	}
	return nil
}

// pingAll asks the agents of some VMs on the node.
func (d *departure) pingAll(ctx context.Context, sids []ha.SID) (map[ha.SID]bool, error) {
	answers := map[ha.SID]bool{}
	for chunk := range slices.Chunk(sids, maxPings) {
		if err := d.publish(ctx, []string{"the agents of the VMs on " + d.run.Turn.Node + " are being asked"}); err != nil {
			return nil, err
		}
		vms := map[ha.SID]string{}
		for _, sid := range chunk {
			vms[sid] = d.run.Turn.Node
		}
		maps.Copy(answers, d.Nodes.PingAgents(ctx, vms))
	}
	return answers, nil
}

// finishMoves goes on with the guests that are down for their move, and hands those back to HA that have arrived. Nothing
// holds that up.
func (d *departure) finishMoves(ctx context.Context, p *pending, v view) error {
	turn := &d.run.Turn
	for i := range turn.Guests {
		g := &turn.Guests[i]
		state := d.progressOf(g.SID)
		now, isKnown := v.guest(g.SID)
		hasArrived := now.Node != turn.Node && !g.InTransit && !g.Unready
		isShutDown := g.Stopped && !now.Running
		var err error
		switch {
		case state.isHarmed:
		case g.Ignored && isKnown && (hasArrived || isShutDown):
			p.add("%s is being handed back to HA", g.SID)
			err = d.handBack(ctx, v, g, isShutDown)
		case !g.InTransit || !d.isFree(p, v, g.SID):
		case now.Node == turn.Node && state.failure == nil:
			err = d.moveOrStart(ctx, p, v, g)
		default:
			err = d.start(ctx, v, g)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// moveOrStart moves a guest that is down for its move, or starts it where it is if it has no target.
func (d *departure) moveOrStart(ctx context.Context, p *pending, v view, g *record.Guest) error {
	departures, err := d.departures(ctx, v)
	if err != nil {
		return err
	}
	if way := departures[g.SID]; d.isOpen(p, way) && way.Target != "" {
		return d.move(ctx, v, g, way)
	}
	return d.start(ctx, v, g)
}

// moveOthers begins the moves that the driver makes itself.
func (d *departure) moveOthers(ctx context.Context, p *pending, v view) error {
	turn := &d.run.Turn
	var departures map[ha.SID]whatif.Departure
	for i := range turn.Guests {
		g := &turn.Guests[i]
		if !d.isLeftToDriver(v, g) || slices.Contains(d.run.Options.Stop, g.SID) || !d.isFree(p, v, g.SID) {
			continue
		}
		if d.freeWorkers(v) <= 0 {
			p.add("further moves from %s wait for these", turn.Node)
			return nil
		}
		if departures == nil {
			var err error
			if departures, err = d.departures(ctx, v); err != nil {
				return err
			}
		}
		if way := departures[g.SID]; d.isOpen(p, way) && d.failures() == nil {
			if err := d.move(ctx, v, g, way); err != nil {
				return err
			}
		}
	}
	return nil
}

// isLeftToDriver reports whether a guest that HA does not manage runs on the node.
func (d *departure) isLeftToDriver(v view, g *record.Guest) bool {
	node := d.run.Turn.Node
	return !isManaged(v.Snapshot, g.SID) && v.Home(g.SID) == node && v.host(node).Guests[g.SID].Running
}

// isOpen reports whether a guest has a way to leave. If its moves have failed on all targets, it halts the run.
func (d *departure) isOpen(p *pending, way whatif.Departure) bool {
	if way.Blocked == "" {
		return true
	}
	if state := d.progressOf(way.SID); state.moveErrors != nil {
		state.giveUpMoving()
	}
	p.object(blocked([]whatif.Departure{way})...)
	return false
}

// departures places the guests that are still on the node around those that are being moved.
func (d *departure) departures(ctx context.Context, v view) (map[ha.SID]whatif.Departure, error) {
	predictor, err := d.Predict(ctx, v.Snapshot)
	if err != nil {
		return nil, err
	}
	r := request(d.run.Turn.Node, nil, d.run.Options)
	r.Moving, r.Avoid = map[ha.SID]string{}, map[ha.SID][]string{}
	for _, g := range d.run.Turn.Guests {
		if v.Home(g.SID) != r.Node || !g.InTransit && !v.host(r.Node).Guests[g.SID].Running {
			continue
		}
		r.Running, r.Avoid[g.SID] = append(r.Running, g.SID), d.progressOf(g.SID).avoid
		if d.hasJob(g.SID) && g.Target != "" {
			r.Moving[g.SID] = g.Target
		}
	}
	drain, err := predictor.Drain(r)
	if err != nil {
		return nil, err
	}
	return bySID(drain), nil
}

func bySID(drain *whatif.Drain) map[ha.SID]whatif.Departure {
	all := map[ha.SID]whatif.Departure{}
	for _, way := range drain.Guests {
		all[way.SID] = way
	}
	return all
}

// shutDown shuts down those guests of --stop that have the highest start order of all that still run.
func (d *departure) shutDown(ctx context.Context, p *pending, v view) error {
	guests, err := d.inStartOrder(ctx, v, func(g *record.Guest) bool {
		return slices.Contains(d.run.Options.Stop, g.SID) && (d.isLeftToDriver(v, g) || d.hasJob(g.SID))
	})
	if err != nil {
		return err
	}
	for _, g := range slices.Backward(guests) {
		if g.startup.Rank() < guests[len(guests)-1].startup.Rank() || d.freeWorkers(v) <= 0 {
			p.add("%s waits for its shutdown", g.SID)
			return nil
		}
		if !d.isFree(p, v, g.SID) {
			continue
		}
		g.Stopped = true
		task := record.Task{Action: record.Shutdown, SID: g.SID, Node: d.run.Turn.Node, Timeout: shutdownTimeout(g.startup)}
		if err := d.begin(ctx, task); err != nil {
			return err
		}
	}
	return nil
}
