package drain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// arrival is the phase in which the node gets its guests back.
type arrival struct {
	*driver
	lacksStorages, lacksCeph bool     // they have not been seen to work since the boot
	inactive                 []string // those storages

	maintenance repeater
	ended       time.Time // when the maintenance was seen to be over
}

// returnNode undoes what the turn has done. Every step looks at what is left to do, so the phase can be repeated.
func (d *driver) returnNode(ctx context.Context) error {
	turn := &d.run.Turn
	if turn.Boot == "" && !turn.Maintenance { // it was canceled before its first check had passed
		return nil
	}
	phase := arrival{driver: d}
	phase.maintenance.command = ha.Command{Kind: ha.CommandDisableMaintenance, Node: turn.Node}
	if err := phase.awaitNode(ctx); err != nil {
		return err
	}
	if err := d.awaitView(ctx, phase.advance); err != nil {
		return err
	}
	d.step("%s has returned", turn.Node)
	return nil
}

// advance does whatever can be done, and halts the run only when nothing else is left. Guests that are down are started
// first. Others move only to a node that is as good as before, and only while no move has harmed a guest.
func (d *arrival) advance(ctx context.Context, v view) (p pending, _ error) {
	lacks, err := d.checkNode(ctx, v)
	if err != nil {
		return p, err
	}
	if err := d.review(ctx, &p, v); err != nil {
		return p, err
	}
	c := d.compare(ctx, v)
	mayMove := lacks == nil && !c.disqualifies(d.run.Turn.Node) && !d.hasHarmfulMove() && !d.pausing
	if err := d.startStopped(ctx, &p, v); err != nil {
		return p, err
	}
	if err := d.returnOthers(ctx, &p, v, mayMove); err != nil {
		return p, err
	}
	if mayMove {
		if err := d.returnServices(ctx, &p, v); err != nil {
			return p, err
		}
	}
	failures := d.failures()
	all := slices.Concat(failures, c.objections(), lacks)
	isIdle := !p.waits() && len(d.jobs) == 0
	mayRecover := !mayMove && !d.hasHarmfulMove() && !c.overdue
	if isIdle && (failures != nil || c.overdue) && !mayRecover {
		return p, haltFor(all)
	}
	p.object(all...)
	p.busy = p.busy || c.hasTask
	if d.pausing {
		p.add("the run is being halted")
	}
	if left := d.run.Turn.Guests; len(left) > 0 && !p.waits() && len(d.jobs) == 0 {
		p.add("%s has not returned yet", left[0].SID)
	}
	return p, nil
}

func (d *arrival) hasHarmfulMove() bool {
	for _, state := range d.progress {
		if state.inMove {
			return true
		}
	}
	return false
}

// startStopped starts the guests of --stop in their order. The boot may have started some already. A guest that has failed
// holds up no other.
func (d *arrival) startStopped(ctx context.Context, p *pending, v view) error {
	guests, err := d.inStartOrder(ctx, v, func(g *record.Guest) bool {
		isBooting := g.Unready && slices.Contains(d.run.Options.Stop, g.SID) && v.host(d.run.Turn.Node).Guests[g.SID].Running
		return (g.Stopped || isBooting) && !g.Excused && d.progressOf(g.SID).failure == nil
	})
	if err != nil {
		return err
	}
	var ahead []orderedGuest
	for _, g := range guests {
		lacksStorage, err := d.lacksStorage(ctx, v, g.SID)
		if err != nil {
			return err
		}
		if lacksStorage { // a later guest may be its server
			continue
		}
		first := slices.IndexFunc(ahead, func(other orderedGuest) bool { return other.precedes(g) })
		ahead = append(ahead, g)
		if !g.Stopped || d.hasJob(g.SID) || d.pausing {
			continue
		}
		isTaken, err := d.takeOver(ctx, p, v, g.Guest)
		switch {
		case !isTaken:
		case first >= 0:
			p.add("%s starts when %s is ready", g.SID, ahead[first].SID)
		case d.countJobs(record.Start) < maxWorkers(v) && d.isFree(p, v, g.SID):
			err = d.start(ctx, v, g.Guest)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lacksStorage reports whether a guest on the node needs a storage that has not come back yet.
func (d *arrival) lacksStorage(ctx context.Context, v view, sid ha.SID) (bool, error) {
	if d.inactive == nil {
		return false, nil
	}
	predictor, err := d.Predict(ctx, v.Snapshot)
	if err != nil {
		return false, err
	}
	needed := predictor.StoragesOf(sid, d.run.Turn.Node)
	return slices.ContainsFunc(needed, func(id string) bool { return slices.Contains(d.inactive, id) }), nil
}

// returnOthers brings back the guests that the driver moves itself, also those that have been shut down meanwhile.
func (d *arrival) returnOthers(ctx context.Context, p *pending, v view, mayMove bool) error {
	turn := &d.run.Turn
	for _, entry := range slices.Clone(turn.Guests) {
		g, state := turn.Guest(entry.SID), d.progressOf(entry.SID)
		isMasters := g.Managed && (!g.Ignored || v.Service(g.SID).Status.State != "")
		if isMasters || g.Stopped && !g.Excused || state.isHarmed {
			continue
		}
		_, isKnown := v.guest(g.SID)
		var err error
		switch isPlaced := d.isPlaced(v, g); {
		case isPlaced && !g.InTransit && isKnown:
			if !g.Unready && !g.Managed {
				d.conclude(v, *g)
			}
		case isPlaced || state.failure != nil || !mayMove:
			if g.InTransit && d.isFree(p, v, g.SID) {
				err = d.start(ctx, v, g)
			}
		case d.isFree(p, v, g.SID) && (g.InTransit || d.freeWorkers(v) > 0):
			err = d.moveBack(ctx, p, v, g)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isPlaced reports whether a guest is on the node, or may stay where it is.
func (d *arrival) isPlaced(v view, g *record.Guest) bool {
	return v.Home(g.SID) == d.run.Turn.Node || d.run.Options.Accepts(nameOf(guestAway, g.SID))
}

// conclude ends the turn of a guest.
func (d *arrival) conclude(v view, g record.Guest) {
	d.drop(v, g)
	if home := v.Home(g.SID); home != d.run.Turn.Node {
		d.step("%s stays on %s", g.SID, home)
	}
}

func (d *arrival) moveBack(ctx context.Context, p *pending, v view, g *record.Guest) error {
	way, isOpen, err := d.wayBack(ctx, p, v, g.SID)
	switch {
	case err != nil:
		return err
	case isOpen:
		return d.move(ctx, v, g, way)
	case g.InTransit:
		return d.start(ctx, v, g)
	}
	return nil
}

// reportTime is how long a node may take after its boot until pvestatd and the LRM have reported its storages and links.
const reportTime = 30 * time.Second

// wayBack plans the return of a guest. One that stays blocked has failed.
func (d *arrival) wayBack(ctx context.Context, p *pending, v view, sid ha.SID) (way whatif.Departure, isOpen bool, _ error) {
	predictor, err := d.Predict(ctx, v.Snapshot)
	if err != nil {
		return way, false, err
	}
	now, _ := v.guest(sid)
	options, state := d.run.Options, d.progressOf(sid)
	if d.run.Turn.Guest(sid).InTransit { // it is down, and will be started on the node
		now.Running, options.Restart = true, []ha.SID{sid}
	}
	plan, err := predictor.Return(whatif.ReturnRequest{
		Node: d.run.Turn.Node, Guests: []whatif.Returning{{SID: sid, From: now.Node, Running: now.Running}},
		Restart: options.Restart, CopyDisks: options.CopyDisks, Accept: options.Accept,
	})
	if err != nil {
		return way, false, err
	}
	if way = bySID(plan)[sid]; way.Blocked == "" {
		return way, true, nil
	}
	objection := about(guestAway, sid, fmt.Sprintf("%s stays on %s: %s", sid, now.Node, way.Blocked))
	if state.blockedSince.IsZero() {
		state.blockedSince = d.Clock.Now()
	}
	if d.Clock.Now().Sub(state.blockedSince) >= reportTime {
		state.obstruct(objection)
	} else {
		p.object(objection)
	}
	return way, false, nil
}
