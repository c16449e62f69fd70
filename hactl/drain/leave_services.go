package drain

import (
	"context"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// moveServices has the master move the guests in HA, and reports whether all have left.
func (d *departure) moveServices(ctx context.Context, p *pending, v view) (haveLeft bool, _ error) {
	turn := &d.run.Turn
	if len(v.Services) == 0 { // a request would only wake a master, which opens its watchdog
		return true, nil
	}
	isRequested := v.Manager.NodeRequest[turn.Node].Maintenance
	if !isRequested && d.maintenance.tries == 0 {
		if isDone, err := d.moveFirstServices(ctx, p, v); !isDone {
			return false, err
		}
	}
	if isDone, err := d.takeOverServices(ctx, p, v); !isDone {
		return false, err
	}
	// A reboot leaves a maintenance in place that the administrator has begun.
	turn.Maintenance = turn.Maintenance || !isRequested || d.run.Kind == record.Drain
	if !isRequested {
		if err := d.sendIfDue(ctx, &d.maintenance); err != nil {
			return false, err
		}
	}
	if !isRequested || v.Manager.NodeStatus[turn.Node] != ha.NodeMaintenance {
		p.add("%s is not in maintenance yet", turn.Node)
		return false, nil
	}
	haveLeft = true
	for _, service := range v.ServiceList() {
		if !occupies(service, turn.Node) {
			continue
		}
		haveLeft = false
		if !service.Status.State.Moves() || turn.Guest(service.SID) == nil {
			p.add("%s is in state '%s' on %s", service.SID, service.State, service.Node)
		}
	}
	return haveLeft, d.redirectServices(ctx, p, v)
}

// isDriversService reports whether a guest in HA leaves in a way for which the driver takes it over.
func (d *driver) isDriversService(g *record.Guest) bool {
	return g.Managed && (slices.Contains(d.run.Options.Stop, g.SID) || slices.Contains(d.run.Options.Restart, g.SID))
}

// servicesLeft returns the guests on the node that the master is to move.
func (d *departure) servicesLeft(v view) (left []*record.Guest) {
	turn := &d.run.Turn
	for i := range turn.Guests {
		g := &turn.Guests[i]
		if service := v.Service(g.SID); isWanted(service) && service.Node == turn.Node && !d.isDriversService(g) {
			left = append(left, g)
		}
	}
	return left
}

// moveFirstServices reports whether the maintenance may be requested. With that request the master orders all moves at
// once, and no harm stops them. So the driver first moves services by command, max_workers at a time, until no more than
// that are left. It skips those with a rule, which the master might refuse to move or send back.
func (d *departure) moveFirstServices(ctx context.Context, p *pending, v view) (isDone bool, _ error) {
	var candidates []*record.Guest
	surplus := -maxWorkers(v)
	for _, g := range d.servicesLeft(v) {
		waits, err := d.awaitCommand(ctx, p, v, g.SID)
		if err != nil {
			return false, err
		}
		if waits || !d.isFree(p, v, g.SID) {
			continue
		}
		surplus++
		if !g.Commanded && !hasRule(v, g.SID) {
			candidates = append(candidates, g)
		}
	}
	count := min(surplus, len(candidates), d.freeWorkers(v))
	if count <= 0 {
		return !p.waits(), nil
	}
	departures, err := d.departures(ctx, v)
	if err != nil {
		return false, err
	}
	for _, g := range candidates[:count] {
		p.add("%s is still on %s", g.SID, d.run.Turn.Node)
		if way := departures[g.SID]; d.isOpen(p, way) && way.Target != "" {
			g.Commanded = true
			if err := d.commandMove(ctx, g.SID, way.Target); err != nil {
				return false, err
			}
		}
	}
	return false, nil
}

func hasRule(v view, sid ha.SID) bool {
	for _, rule := range v.Rules.ByID {
		if rule.Resources[sid] {
			return true
		}
	}
	return v.Services[sid].Group != ""
}

// takeOverServices takes over the guests of --stop and --restart, which the master would otherwise migrate.
func (d *departure) takeOverServices(ctx context.Context, p *pending, v view) (isDone bool, _ error) {
	turn := &d.run.Turn
	isDone = true
	for i := range turn.Guests {
		g := &turn.Guests[i]
		if !d.isDriversService(g) || v.Home(g.SID) != turn.Node || !g.Ignored && !isWanted(v.Service(g.SID)) {
			continue
		}
		isTaken, err := d.takeOver(ctx, p, v, g)
		if err != nil {
			return false, err
		}
		isDone = isDone && isTaken
	}
	return isDone, nil
}

// redirectServices names a target for each service whose move has failed. Without that, a Perl master would repeat the
// same move for ever, and ours would pause for up to ten minutes, even after a repair.
func (d *departure) redirectServices(ctx context.Context, p *pending, v view) error {
	var stuck []ha.SID
	for _, g := range d.servicesLeft(v) {
		status, state := v.Service(g.SID).Status, d.progressOf(g.SID)
		waits, err := d.awaitCommand(ctx, p, v, g.SID)
		if err != nil {
			return err
		}
		repeatsFailure := status.State.Moves() && slices.Contains(state.avoid, status.Target)
		pauses := status.State == ha.Started && (state.avoid != nil || status.FailedMoves != nil)
		if !waits && (repeatsFailure || pauses && d.isFree(p, v, g.SID)) {
			stuck = append(stuck, g.SID)
		}
	}
	if stuck == nil {
		return nil
	}
	departures, err := d.departures(ctx, v)
	if err != nil {
		return err
	}
	for _, sid := range stuck {
		way := departures[sid]
		isNewTarget := way.Target != "" && !slices.Contains(d.progressOf(sid).avoid, way.Target)
		if d.isOpen(p, way) && isNewTarget {
			if err := d.commandMove(ctx, sid, way.Target); err != nil {
				return err
			}
		}
	}
	return nil
}
