package drain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// restartWatch follows the tasks of one guest, because HA starts a crashed guest again so quickly that no state shows the
// crash. Tasks exist under either HA stack, and their order on one node does not depend on the clocks of others.
type restartWatch struct {
	// hasProcess is whether the guest should have a process on each node, by the tasks seen so far.
	hasProcess map[string]bool
	seen       map[string]bool // by the ID of the task
	// migrations has the latest migration from each node that has ended and has not been judged yet.
	migrations map[string]NodeTask
	// lastError is the cause of the latest failed migration, and startError that of the latest failed start.
	lastError, startError string
}

// read takes in the new tasks of a guest on one node. It reports whether one has started the guest although none had
// stopped it.
func (w *restartWatch) read(sid ha.SID, node string, host Host) (hasRestarted bool) {
	hasProcess, isWatched := w.hasProcess[node]
	if !isWatched {
		hasProcess = host.Guests[sid].Running
	}
	for _, task := range host.Tasks {
		if task.VMID != sid.Name() || task.Kind == OtherTask || w.seen[task.ID] {
			continue
		}
		needsResult := task.Kind == MigrateTask || task.Kind == StartTask && isWatched
		if task.Running && needsResult {
			break
		}
		lazymap.Set(&w.seen, task.ID, true)
		switch {
		case !isWatched:
			hasProcess = hasProcess && !task.Running
		case task.Kind == StartTask && task.Error != "":
			w.startError = task.Error
		case task.Kind == StartTask:
			hasRestarted = hasRestarted || hasProcess
			hasProcess = true
		case task.Kind == MigrateTask:
			hasProcess = hasProcess && task.Error != ""
			lazymap.Set(&w.migrations, node, task)
			w.lastError = cmp.Or(task.Error, w.lastError)
		case task.Kind == StopTask, task.Kind == RebootTask:
			hasProcess = false
		}
	}
	lazymap.Set(&w.hasProcess, node, hasProcess)
	return hasRestarted
}

// unwatchedTarget returns the target of a live migration that HA has begun before the watch, and otherwise "". That node does
// not list the guest yet, although it may have its process.
func (w *restartWatch) unwatchedTarget(v view, sid ha.SID) string {
	entry := v.Manager.ServiceStatus[sid]
	if entry == nil || entry.State != ha.Migrate || !v.host(entry.Node).isWorkingOn(sid) {
		return ""
	}
	if _, isWatched := w.hasProcess[entry.Target]; isWatched {
		return ""
	}
	return entry.Target
}

// hasStarted reports whether the latest task of a guest on this node is a start that has not failed.
func (h Host) hasStarted(sid ha.SID) bool {
	for _, task := range slices.Backward(h.Tasks) {
		if task.VMID == sid.Name() && task.Kind != OtherTask {
			return task.Kind == StartTask && task.Error == ""
		}
	}
	return false
}

// watchRestarts notes the harm if a VM that was to be migrated live has restarted, or if a migration has failed after the
// point at which the guest left its source.
func (d *driver) watchRestarts(ctx context.Context, v view, sid ha.SID) {
	p := d.progressOf(sid)
	restartedOn, target := "", p.restarts.unwatchedTarget(v, sid)
	for _, node := range slices.Sorted(maps.Keys(v.hosts)) {
		if host := v.hosts[node]; host.Err == nil && p.restarts.read(sid, node, host) {
			restartedOn = node
		}
	}
	if target != "" && v.host(target).Err == nil && v.host(target).hasStarted(sid) {
		p.restarts.hasProcess[target] = true
	}
	if _, isKnown := v.guest(sid); isKnown {
		d.judgeMigrations(ctx, v, sid)
	}
	if restartedOn != "" && d.movesLive(sid) {
		text := fmt.Sprintf("%s has gone down, and was started again on %s", sid, restartedOn)
		if cause := d.migrationError(ctx, v, sid); cause != "" {
			text += " after a failed migration (" + cause + ")"
		}
		p.harm(Objection{Text: text}, true)
	}
}

// judgeMigrations checks the migrations with which a guest that is at rest has left other nodes.
func (d *driver) judgeMigrations(ctx context.Context, v view, sid ha.SID) {
	p, home := d.progressOf(sid), v.Home(sid)
	w := &p.restarts
	for _, node := range slices.Sorted(maps.Keys(w.migrations)) {
		if node == home || v.host(node).Err != nil || v.host(node).isWorkingOn(sid) {
			continue
		}
		task := w.migrations[node]
		delete(w.migrations, node)
		w.hasProcess[node] = false
		// A VM that has died in one attempt is moved offline by the next, which then succeeds.
		mayHaveDied := w.lastError != "" && d.movesLive(sid) && isWanted(v.Service(sid))
		if task.Error == "" && !mayHaveDied {
			continue
		}
		switch log, err := d.Nodes.MigrationLog(ctx, node, task.ID); {
		case task.Error != "":
			p.harm(Objection{Text: fmt.Sprintf("the migration of %s has failed after it had left %s, so it may have crashed or be paused on %s (%s, task %s)",
				sid, node, home, cmp.Or(log.Cause, task.Error), task.ID)}, true)
		case err == nil && !log.Live:
			p.harm(Objection{Text: fmt.Sprintf("%s has gone down in a failed migration (%s), and was started again on %s", sid, w.lastError, home)}, true)
		}
	}
}

// migrationError returns the cause of the latest migration of a guest if that has failed, and otherwise "".
func (d *driver) migrationError(ctx context.Context, v view, sid ha.SID) string {
	w := &d.progressOf(sid).restarts
	for _, node := range slices.Sorted(maps.Keys(w.migrations)) {
		if task := w.migrations[node]; task.Error != "" && v.host(node).Err == nil {
			log, _ := d.Nodes.MigrationLog(ctx, node, task.ID) // the status of the task is left
			w.lastError = cmp.Or(log.Cause, task.Error)
			return w.lastError
		}
	}
	return ""
}

// movesLive reports whether a guest is to keep running through the turn.
func (d *driver) movesLive(sid ha.SID) bool {
	options := d.run.Options
	return sid.Type() == "vm" && !slices.Contains(options.Stop, sid) && !slices.Contains(options.Restart, sid)
}
