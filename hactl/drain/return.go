package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// returnNode undoes what the turn has done. Every step looks at what is left to do, so the phase can be repeated.
func (d *driver) returnNode(ctx context.Context) error {
	turn := &d.run.Turn
	if turn.Boot == "" && !turn.Maintenance { // it was canceled before its first check had passed
		return nil
	}
	for _, step := range []func(context.Context) error{d.awaitNode, d.clearFlags, d.startOthers, d.endMaintenance, d.returnOthers, d.returnServices} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	d.step("%s has returned", turn.Node)
	return nil
}

// awaitNode waits until the node is online. After a boot it also waits for everything that worked there before.
func (d *driver) awaitNode(ctx context.Context) error {
	turn := &d.run.Turn
	err := d.await(ctx, quickPoll, func(_ context.Context, s *snapshot.Snapshot) (pending, error) {
		switch {
		case !s.Online[turn.Node]:
			return waitFor(turn.Node + " is offline"), nil
		case len(s.Services) > 0 && s.Freshness(turn.Node, s.LRM(turn.Node).Timestamp) == snapshot.OldStatus:
			return waitFor(s.WithWait("the LRM of " + turn.Node + " does not write its status")...), nil
		}
		return pending{}, nil
	})
	if err != nil || turn.Boot == "" {
		return err
	}
	return d.await(ctx, slowPoll, d.checkAfterBoot)
}

func (d *driver) checkAfterBoot(ctx context.Context, _ *snapshot.Snapshot) (p pending, err error) {
	turn := &d.run.Turn
	boot, err := d.Nodes.Boot(ctx, turn.Node)
	switch {
	case err != nil:
		return p, err
	case boot.Stopping:
		return waitFor(turn.Node + " is shutting down"), nil
	case boot.ID == turn.Boot:
		return p, nil
	}
	storages, err := d.Nodes.Storages(ctx, turn.Node)
	if err != nil {
		return p, err
	}
	for _, id := range turn.Storages {
		if active, enabled := storages[id]; enabled && !active {
			p.add("storage '%s' is not active on %s", id, turn.Node)
		}
	}
	if turn.Ceph.Empty() {
		return p, nil
	}
	daemons, err := d.Ceph.Running(ctx, turn.Node)
	if missing := turn.Ceph.Missing(daemons); err == nil && len(missing) > 0 {
		p.add("Ceph is still without %s", strings.Join(missing, ", "))
	}
	return p, err
}

func (d *driver) clearFlags(ctx context.Context) error {
	turn := &d.run.Turn
	if len(turn.Flagged) == 0 {
		return nil
	}
	return d.await(ctx, slowPoll, func(ctx context.Context, _ *snapshot.Snapshot) (pending, error) {
		if err := d.Ceph.ClearNoout(ctx, turn.Flagged); err != nil {
			return pending{}, err
		}
		turn.Flagged = nil
		d.step("the flag noout is cleared from the OSDs of %s", turn.Node)
		return pending{}, d.save(ctx)
	})
}

// endMaintenance sends its command at least once, because the master may be about to take the opposite one.
func (d *driver) endMaintenance(ctx context.Context) error {
	turn := &d.run.Turn
	if !turn.Maintenance {
		return nil
	}
	end := repeater{command: ha.Command{Kind: ha.CommandDisableMaintenance, Node: turn.Node}}
	return d.await(ctx, quickPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		inMaintenance := waitFor(turn.Node + " is still in maintenance")
		if end.tries == 0 {
			return inMaintenance, d.send(ctx, &end)
		}
		if s.Manager.NodeRequest[turn.Node].Maintenance {
			return inMaintenance, d.sendIfDue(ctx, &end)
		}
		queued, err := d.isQueued(ctx, end.command)
		if queued || s.Manager.NodeStatus[turn.Node] != ha.NodeOnline || s.LRM(turn.Node).Mode == ha.ModeMaintenance {
			return inMaintenance, err
		}
		return pending{}, err
	})
}

// changeOf returns why the return leaves a guest alone, or "" if it is as the drain has left it or back on the node.
func (d *driver) changeOf(ctx context.Context, s *snapshot.Snapshot, g record.Guest) (string, error) {
	home := s.Home(g.SID)
	switch {
	case home == "":
		return "it has been removed", nil
	case home != d.run.Turn.Node && home != g.Target && (g.Target != "" || g.Stopped):
		return "it has been moved to " + home, nil
	case isManaged(s, g.SID) && !g.Managed:
		return "it has been put under HA", nil
	case !isManaged(s, g.SID) && g.Managed:
		return "it has been taken out of HA", nil
	}
	traits, err := d.traits(ctx, g.SID, home)
	hasOtherType := (s.Guests[g.SID.Name()].Type == store.GuestQemu) != (g.SID.Type() == "vm")
	if hasOtherType || err == nil && traits.Mark != g.Mark {
		return platform.Text("it has been replaced by another {guest} with the same ID"), nil
	}
	return "", err
}

// dropChanged removes those guests from the record that the return leaves alone.
func (d *driver) dropChanged(ctx context.Context, s *snapshot.Snapshot, concerned func(record.Guest) bool) error {
	for _, g := range slices.Clone(d.run.Turn.Guests) {
		if !concerned(g) {
			continue
		}
		change, err := d.changeOf(ctx, s, g)
		if err != nil {
			return err
		}
		if change != "" {
			d.drop(g.SID)
			d.step("%s is left alone: %s", g.SID, change)
		}
	}
	return nil
}

// drop removes a guest from the record, so that nothing more is done for it.
func (d *driver) drop(sid ha.SID) {
	turn := &d.run.Turn
	turn.Guests = slices.DeleteFunc(turn.Guests, func(g record.Guest) bool { return g.SID == sid })
}

// startOthers starts the guests outside HA that were shut down. The boot may have done that already.
func (d *driver) startOthers(ctx context.Context) error {
	isStopped := func(g record.Guest) bool { return !g.Managed && g.Stopped }
	return d.restoreOthers(ctx, isStopped, func(_ context.Context, _ *snapshot.Snapshot, sid ha.SID, now Guest) (record.Task, error) {
		if now.Running {
			return record.Task{}, errChanged
		}
		return record.Task{Action: record.Start, SID: sid, Node: now.Node, Runs: true}, nil
	})
}

// returnOthers moves the guests outside HA back, also those that have been shut down meanwhile.
func (d *driver) returnOthers(ctx context.Context) error {
	node := d.run.Turn.Node
	isMoved := func(g record.Guest) bool { return !g.Managed && !g.Stopped }
	return d.restoreOthers(ctx, isMoved, func(ctx context.Context, s *snapshot.Snapshot, sid ha.SID, now Guest) (record.Task, error) {
		if now.Node == node {
			return record.Task{}, errChanged
		}
		predictor, err := d.Predict(ctx, s)
		if err != nil {
			return record.Task{}, err
		}
		disks := d.run.Options.CopyDisks || predictor.HasLocalDisks(sid, now.Node, node)
		return record.Task{Action: record.Migrate, SID: sid, Node: now.Node, Target: node, LocalDisks: disks, Runs: now.Running}, nil
	})
}

// restore is [prepare] with the state of the guest.
type restore func(ctx context.Context, s *snapshot.Snapshot, sid ha.SID, now Guest) (record.Task, error)

// restoreOthers runs a task for each of some guests outside HA, once none of them is locked.
func (d *driver) restoreOthers(ctx context.Context, concerned func(record.Guest) bool, next restore) error {
	turn := &d.run.Turn
	if !slices.ContainsFunc(turn.Guests, concerned) {
		return nil
	}
	var guests map[ha.SID]Guest
	err := d.await(ctx, slowPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		err := d.dropChanged(ctx, s, concerned)
		if err == nil {
			guests, err = d.statesOf(ctx, s, concerned)
		}
		return waitFor(locked(guests)...), err
	})
	if err != nil {
		return err
	}
	err = d.runTasks(ctx, slices.Sorted(maps.Keys(guests)), func(ctx context.Context, s *snapshot.Snapshot, sid ha.SID) (record.Task, error) {
		if s.Home(sid) != guests[sid].Node || isManaged(s, sid) {
			return record.Task{}, errChanged
		}
		return next(ctx, s, sid, guests[sid])
	})
	if err == nil {
		turn.Guests = slices.DeleteFunc(turn.Guests, concerned)
	}
	return err
}

// statesOf asks the nodes for the state of some guests of the record.
func (d *driver) statesOf(ctx context.Context, s *snapshot.Snapshot, concerned func(record.Guest) bool) (map[ha.SID]Guest, error) {
	homes := map[ha.SID]string{}
	for _, g := range d.run.Turn.Guests {
		if concerned(g) {
			homes[g.SID] = s.Home(g.SID)
		}
	}
	all, err := d.Nodes.Guests(ctx, slices.Compact(slices.Sorted(maps.Values(homes)))...)
	if err != nil {
		return nil, err
	}
	guests := map[ha.SID]Guest{}
	for _, sid := range slices.Sorted(maps.Keys(homes)) {
		if guests[sid] = all[sid]; all[sid].Node != homes[sid] {
			return nil, fmt.Errorf("%s does not list %s", homes[sid], sid)
		}
	}
	return guests, nil
}
