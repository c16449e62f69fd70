package decide

import (
	"slices"

	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// queueMotion queues a command to move a service to target, and the same for the
// services that have to stay together with it. When the rules forbid the move it logs
// every reason instead: the service would not stay there, or services are there from
// which it is kept apart.
func (r *round) queueMotion(cmd ha.Command, line string, why history.Reason) {
	task, sid, target := string(cmd.Kind), cmd.SID, cmd.Node
	motion := r.placer.Motion(sid, target)
	if motion.Forbidden {
		r.refuse(ha.LevelErr, sid, "crm command '%s' error - service '%s' is not allowed on node '%s'", line, sid, target)
	}
	for _, other := range motion.Apart {
		r.refuse(ha.LevelErr, sid,
			"crm command '%s' error - service '%s' on node '%s' in negative affinity with service '%s'",
			line, other, target, sid)
	}
	if motion.Blocked() {
		return
	}
	if len(motion.Along) > 0 && r.reader.Steering().Unknown {
		r.refuse(ha.LevelErr, sid, "crm command '%s' error - cannot read whether a drain keeps other services from going along", line)
		return
	}
	r.log(ha.LevelInfo, sid, "got crm command: %s", line)
	setCommand(r.services[sid], task, target, cmd.Options)
	r.recordDecision(sid, target, why)
	r.noteCommandedMove(sid, why)
	why.Leader, why.Passed = sid, nil

	for _, other := range motion.Along {
		s := r.services[other]
		if s.Node == target || s.Target == target || r.staysBehind(other) {
			continue
		}
		r.log(ha.LevelInfo, other,
			"crm command '%s' - %s service '%s' to node '%s' (service '%s' in positive affinity with service '%s')",
			line, task, other, target, other, sid)
		setCommand(s, task, target, r.optionsAlong(cmd, other))
		r.recordDecision(other, target, why)
		r.noteCommandedMove(other, why)
	}
}

func isMoveTask(task string) bool { return task == taskMigrate || task == taskRelocate }

// anyMotion reports whether any service moves or is about to.
func (r *round) anyMotion() bool {
	for _, s := range r.services {
		if s.State == ha.Migrate || s.State == ha.Relocate {
			return true
		}
		if len(s.Cmd) > 0 && isMoveTask(s.Cmd[0]) {
			return true
		}
	}
	return false
}

// optionsAlong returns the options for a service that moves along with the one of a command. An LRM
// of the Perl stack passes them to the API as they are, which refuses an unknown one.
func (r *round) optionsAlong(cmd ha.Command, other ha.SID) ha.MigrateOptions {
	if other.Type() == cmd.SID.Type() {
		return cmd.Options
	}
	known := r.in.MigrateOptions
	if known == nil {
		known = ha.GuestOptions
	}
	return cmd.Options.Only(func(name string) bool { return slices.Contains(known[other.Type()], name) })
}

// balance starts one migration if the nodes have been loaded unevenly for long
// enough, and the migration improves that enough.
func (r *round) balance() {
	opts := r.in.Scheduling.AutoRebalance
	if !opts.Enabled || r.in.Extra {
		return // extra rounds do not count: a hold of one means ten seconds
	}
	if r.status.Cluster() != nil || r.anyMotion() {
		return // the load is about to change
	}
	if mode := r.in.Scheduling.Mode; mode != placement.SchedulerStatic && mode != placement.SchedulerDynamic {
		return
	}
	if opts.Threshold <= 0 && opts.Margin <= 0 {
		r.logRepeated(ha.LevelWarning, "", "auto-rebalance threshold and margin both 0%%, skipping load balancing -"+
			" set at least one to a positive value to avoid migration churn")
		return
	}
	imbalance := r.placer.Usage.Imbalance()
	if imbalance <= opts.Threshold/100 {
		r.memory.ImbalancedRounds = 0
		return
	}
	r.memory.ImbalancedRounds++
	if r.memory.ImbalancedRounds < opts.Hold {
		return
	}
	r.memory.ImbalancedRounds = 0
	found, passed, ok := r.placer.Rebalance(opts)
	if !ok || r.isGroupHeld(found.SID, found.Target) {
		return
	}
	sid, target := found.SID, found.Target
	task := taskRelocate
	if sid.Type() == "vm" {
		task = taskMigrate
	}
	r.log(ha.LevelInfo, sid, "auto rebalance - %s %s to %s (expected change for imbalance from %.1f%% to %.1f%%)",
		task, sid, target, 100*imbalance, 100*found.Imbalance)
	cmd := ha.Command{Kind: ha.CommandKind(task), SID: sid, Node: target}
	r.queueMotion(cmd, cmd.Name(), history.Reason{Cause: history.CauseBalance, Imbalance: []float64{imbalance, found.Imbalance}, Passed: passed})
}
