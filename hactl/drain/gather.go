package drain

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// maxPings is how many guest agents are asked at a time.
const maxPings = 8

// gather makes the survey for the next step. The slow questions come first, so that the answers that can change fastest are the
// freshest when the node goes down. The survey can be used until ctx ends.
func (d *driver) gather(ctx context.Context) *Survey {
	v := &Survey{ActionErr: d.actionErr, Jobs: map[ha.SID]Result{}}
	if v.Snapshot, v.Err = d.quorateSnapshot(ctx); v.Err == nil {
		v.Err = d.ask(ctx, v)
	}
	if v.Snapshot == nil {
		v.Snapshot = snapshot.Read(ctx, d.Cluster, d.Node, d.Clock.Now)
	}
	v.Predictor = sync.OnceValues(func() (Predictor, error) { return d.Predict(ctx, v.Snapshot) })
	v.Time = d.Clock.Now()
	return v
}

func (d *driver) quorateSnapshot(ctx context.Context) (*snapshot.Snapshot, error) {
	s, err := d.Snapshot(ctx)
	if err == nil && !s.Quorate {
		err = fmt.Errorf("there is no quorum on node '%s'", d.Node)
	}
	return s, err
}

func (d *driver) ask(ctx context.Context, v *Survey) (err error) {
	turn := d.run.Turn
	asked := onlineNodes(v.Snapshot)
	if v.Online[turn.Node] {
		d.askAboutNode(ctx, v)
	}
	needsHosts := turn.Phase != record.Upgrading && turn.Phase != record.Rebooting
	if needsHosts {
		if err := d.askHosts(ctx, v); err != nil {
			return err
		}
	}
	d.askBoots(ctx, v, asked)
	files := snapshot.NewFiles(d.Cluster, io.Discard)
	lines, err := files.PendingCommands(ctx)
	if err != nil {
		return err
	}
	if v.Snapshot, err = d.quorateSnapshot(ctx); err != nil {
		return err
	}
	hasJoined := func(node string) bool { return !slices.Contains(asked, node) }
	if slices.ContainsFunc(onlineNodes(v.Snapshot), hasJoined) { // the step would take its missing answers for empty ones
		return d.ask(ctx, v)
	}
	for _, line := range lines {
		if command, err := ha.ParseCommand(line); err == nil {
			v.Queued = append(v.Queued, command)
		}
	}
	if needsHosts {
		v.ReadFaults(ctx, snapshot.FaultSources{Cluster: d.Cluster, Read: func(name string) ([]byte, error) { return files.Read(ctx, name) }})
	}
	v.Requests, err = d.requestsFor(ctx, d.run.Record)
	return err
}

// askAboutNode asks Ceph, apt and the storages what the phase has to know about the node of the turn.
func (d *driver) askAboutNode(ctx context.Context, v *Survey) {
	turn, memory := d.run.Turn, d.run.turn
	gate := Gate{Snapshot: v.Snapshot, Cluster: d.Cluster, Ceph: d.Ceph, CephPatience: d.CephPatience}
	var osds []int
	switch turn.Phase {
	case record.Checking:
		d.askUpdates(ctx, v)
		v.Ceph = gate.cephVerdict(ctx, turn.Node)
	case record.Verifying:
		v.Ceph = gate.cephVerdict(ctx, turn.Node)
		osds = v.Ceph.Ceph.OSDs
	case record.Upgrading:
		if turn.Upgrade != "" {
			v.Upgrade.Value, v.Upgrade.Err = d.Apt.Progress(ctx, turn.Node, turn.Upgrade)
		}
	case record.Returning:
		if !memory.hasCeph && !turn.Ceph.Empty() {
			v.CephDaemons.Value, v.CephDaemons.Err = d.Ceph.Running(ctx, turn.Node)
		}
		osds = turn.Flagged
	case record.Draining, record.Rebooting:
	}
	if len(osds) > 0 {
		v.Unflagged.Value, v.Unflagged.Err = d.Ceph.WithoutNoout(ctx, osds)
	}
	d.beat(ctx)
	if turn.Phase == record.Checking && turn.Boot == "" || turn.Phase == record.Returning && !memory.hasStorages {
		v.Storages.Value, v.Storages.Err = d.Nodes.Storages(ctx, turn.Node)
		d.beat(ctx)
	}
}

// askUpdates fetches the package lists of the node until that has succeeded once.
func (d *driver) askUpdates(ctx context.Context, v *Survey) {
	node := d.run.Turn.Node
	if !d.run.Options.Upgrade {
		return
	}
	v.Updates.Value, v.Updates.Err = d.Apt.Updates(ctx, node, d.refreshed != node)
	if v.Updates.Err == nil {
		d.refreshed = node
	}
	d.beat(ctx)
	if first := firstUpdated(d.run.Record); first != "" && len(v.Updates.Value.Packages) > 0 {
		v.Tried.Value, v.Tried.Err = d.Apt.Updates(ctx, first, false)
		d.beat(ctx)
	}
}

// askHosts asks all online nodes for their state, and then for the logs of migrations and the answers of agents.
func (d *driver) askHosts(ctx context.Context, v *Survey) (err error) {
	for sid, job := range d.jobs {
		v.Jobs[sid] = job.Result()
	}
	if v.Before, err = d.quorateSnapshot(ctx); err != nil {
		return err
	}
	v.Hosts, v.Logs = d.Nodes.Inspect(ctx, onlineNodes(v.Before)...), map[string]MigrationLog{}
	for _, node := range slices.Sorted(maps.Keys(v.Hosts)) {
		for _, task := range d.run.suspectMigrations(node, v.Hosts[node]) {
			if log, err := d.Nodes.MigrationLog(ctx, node, task.ID); err == nil { // otherwise the status of the task is left
				v.Logs[task.ID] = log
			}
		}
	}
	v.Snapshot = v.Before
	if err := d.readTraits(ctx, v); err != nil {
		return err
	}
	v.Agents = map[ha.SID]bool{}
	for chunk := range slices.Chunk(d.run.agentsToAsk(v), maxPings) {
		d.beat(ctx)
		vms := map[ha.SID]string{}
		for _, sid := range chunk {
			vms[sid], v.Agents[sid] = v.Home(sid), false
		}
		maps.Copy(v.Agents, d.Nodes.PingAgents(ctx, vms))
	}
	return nil
}

// askBoots asks the online nodes whether they are shutting down, before one goes down. While it is down, only that one is asked.
func (d *driver) askBoots(ctx context.Context, v *Survey, online []string) {
	v.Boots = map[string]Answer[Boot]{}
	turn := d.run.Turn
	for _, node := range online {
		isAwaited := turn.Phase == record.Rebooting && node == turn.Node
		if isAwaited || turn.Phase == record.Verifying || d.run.turn.cleared {
			boot, err := d.Nodes.Boot(ctx, node)
			v.Boots[node] = Answer[Boot]{boot, err}
		}
	}
	boot, isAsked := v.Boots[turn.Node]
	v.NextBoot.Err = boot.Err
	if isAsked && boot.Err == nil && boot.Value.ID != turn.Boot && d.run.Kind == record.Reboot {
		v.NextBoot.Value, v.NextBoot.Err = d.Nodes.NextBoot(ctx, turn.Node, turn.Boot)
	}
}

// readTraits reads the configurations of the guests of the turn and of its node. One that is just being moved may be missed.
func (d *driver) readTraits(ctx context.Context, v *Survey) error {
	sids := slices.Sorted(maps.Keys(v.host(d.run.Turn.Node).Guests))
	for _, g := range d.run.Turn.Guests {
		sids = append(sids, g.SID)
	}
	v.Traits = map[ha.SID]guest.Traits{}
	for _, sid := range sids {
		name, err := guest.ConfigName(sid, v.Home(sid))
		if _, isRead := v.Traits[sid]; isRead || err != nil || v.Home(sid) == "" {
			continue
		}
		switch config, err := d.Cluster.Read(ctx, name); {
		case err == nil:
			v.Traits[sid] = guest.ParseTraits(config)
		case !isAbsent(err):
			return fmt.Errorf("cannot read %s: %w", snapshot.Path(name), err)
		}
	}
	return nil
}
