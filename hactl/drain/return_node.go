package drain

import (
	"context"
	"fmt"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// awaitNode waits until the node is online and answers.
func (d *arrival) awaitNode(ctx context.Context) error {
	turn := &d.run.Turn
	return d.await(ctx, slowPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		if !s.Online[turn.Node] {
			return waitFor(turn.Node + " is offline"), nil
		}
		boot, err := d.Nodes.Boot(ctx, turn.Node)
		if boot.Stopping {
			return waitFor(turn.Node + " is shutting down"), nil
		}
		hasRebooted := turn.Boot != "" && boot.ID != turn.Boot
		d.lacksStorages = hasRebooted
		d.lacksCeph = hasRebooted && !turn.Ceph.Empty()
		return pending{}, err
	})
}

// checkNode returns what the node still lacks of the things that need time after a boot.
func (d *arrival) checkNode(ctx context.Context, v view) (lacks []Objection, _ error) {
	turn := &d.run.Turn
	if err := v.host(turn.Node).Err; err != nil {
		return nil, err
	}
	if len(v.Services) > 0 && v.Freshness(turn.Node, v.LRM(turn.Node).Timestamp) == snapshot.OldStatus {
		for _, text := range v.WithWait("the LRM of " + turn.Node + " does not write its status") {
			lacks = append(lacks, Objection{Text: text})
		}
	}
	if d.lacksStorages {
		storages, err := d.Nodes.Storages(ctx, turn.Node)
		if err != nil {
			return nil, err
		}
		d.inactive = nil
		for _, id := range turn.Storages {
			name := partName(record.Storage, turn.Node, id)
			if active, enabled := storages[id]; enabled && !active && !d.run.Options.Accepts(name) {
				d.inactive = append(d.inactive, id)
				lacks = append(lacks, Objection{Name: name, Text: fmt.Sprintf("storage '%s' is not active on %s", id, turn.Node)})
			}
		}
		d.lacksStorages = d.inactive != nil
	}
	return append(lacks, d.checkCeph(ctx)...), nil
}

// checkCeph waits for the Ceph daemons of the node, and then clears the flags.
func (d *arrival) checkCeph(ctx context.Context) []Objection {
	turn := &d.run.Turn
	if name := partName(record.Service, turn.Node, "ceph"); d.lacksCeph && !d.run.Options.Accepts(name) {
		daemons, err := d.Ceph.Running(ctx, turn.Node)
		if err != nil {
			return []Objection{{Name: name, Text: err.Error()}}
		}
		if missing := turn.Ceph.Missing(daemons); len(missing) > 0 {
			return []Objection{{Name: name, Text: "Ceph is still without " + strings.Join(missing, ", ")}}
		}
		d.lacksCeph = false
	}
	if len(turn.Flagged) == 0 {
		return nil
	}
	if err := d.Ceph.ClearNoout(ctx, turn.Flagged); err != nil {
		return []Objection{{Text: err.Error()}}
	}
	turn.Flagged = nil
	d.step("the flag noout is cleared from the OSDs of %s", turn.Node)
	return nil
}

// endMaintenance reports whether the maintenance of the turn is over. It sends its command at least once, because the master
// may be about to take the opposite one.
func (d *arrival) endMaintenance(ctx context.Context, v view) (isOver bool, _ error) {
	turn := &d.run.Turn
	switch {
	case !turn.Maintenance:
		return true, nil
	case d.maintenance.tries == 0:
		return false, d.send(ctx, &d.maintenance)
	case v.Manager.NodeRequest[turn.Node].Maintenance:
		return false, d.sendIfDue(ctx, &d.maintenance)
	}
	queued, err := d.isQueued(ctx, d.maintenance.command)
	isOnline := v.Manager.NodeStatus[turn.Node] == ha.NodeOnline && v.LRM(turn.Node).Mode != ha.ModeMaintenance
	return err == nil && !queued && isOnline, err
}
