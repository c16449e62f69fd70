package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/store"
)

// The functions in this file are those of the commands. The caller has made sure that the run has no living driver, and
// that no other command on this node does the same at the same time. After a run is stored, [Env.Launch] starts its driver.

// Begin starts a new run for some nodes.
func (e *Env) Begin(ctx context.Context, s *snapshot.Snapshot, kind record.Kind, nodes []string, options record.Options, user string) (*record.Record, error) {
	r := e.newRecord(kind, nodes, options, user)
	e.addStep(r, fmt.Sprintf("%s begins %s", user, r.Name()))
	if kind == record.Reboot {
		e.addStep(r, "the nodes are rebooted in this order: "+strings.Join(nodes, ", "))
	}
	return r, e.handOver(ctx, s, nil, r, user)
}

// ForgottenRun returns the last run if it has ended without the return of a node, and nobody has ended that node's maintenance
// since. Otherwise it returns nil.
func (e *Env) ForgottenRun(ctx context.Context, s *snapshot.Snapshot, node string) *record.Record {
	last, _ := e.LastRecord(ctx) // a damaged one has nothing to go by
	if last == nil || last.State != record.Forgotten || last.Turn.Node != node {
		return nil
	}
	if last.Turn.Maintenance && !s.Manager.NodeRequest[node].Maintenance {
		return nil
	}
	last.Options.Accept, last.Options.Step = nil, false // they were for that run
	return last
}

// BeginReturn starts a run that ends the maintenance of a node. It also undoes the turn of a forgotten run, unless that is nil.
func (e *Env) BeginReturn(
	ctx context.Context, s *snapshot.Snapshot, node string, forgotten *record.Record, options record.Options, user string,
) (*record.Record, error) {
	r := e.newRecord(record.Drain, []string{node}, options, user)
	if forgotten != nil {
		r.Turn, r.Baseline = forgotten.Turn, forgotten.Baseline.OfNode(node)
		r.Turn.Phase = record.Returning
	}
	r.Canceling, r.Turn.Maintenance = true, s.Manager.NodeRequest[node].Maintenance
	e.addStep(r, fmt.Sprintf("%s asks for the return of %s", user, node))
	return r, e.handOver(ctx, s, nil, r, user)
}

func (e *Env) newRecord(kind record.Kind, nodes []string, options record.Options, user string) *record.Record {
	return &record.Record{
		ID: fmt.Sprintf("%s-%d", e.Node, e.Clock.Now().UnixMilli()), Kind: kind, By: user, Began: e.now(),
		Options: options, Turn: record.Turn{Node: nodes[0], Phase: record.Checking}, Left: nodes[1:],
	}
}

// Resume continues a run on this node, with new options. Unless its node has been ordered to reboot, the turn begins
// again, because anything may have changed meanwhile. What the turn has to undo is kept.
func (e *Env) Resume(ctx context.Context, s *snapshot.Snapshot, old *record.Record, options record.Options, user string) (*record.Record, error) {
	r := *old
	r.Options, r.Left = options, withLast(r.Left, e.Node)
	if r.Kind == record.Drain {
		r.Canceling, r.Turn.Phase = false, record.Checking
	}
	if r.Turn.Phase == record.Draining || r.Turn.Phase == record.Verifying {
		r.Turn.Phase = record.Checking
	}
	e.addStep(&r, fmt.Sprintf("%s resumes %s", user, r.Name()))
	return &r, e.handOver(ctx, s, old, &r, user)
}

// Cancel makes this node return the current node of a run, and end the run.
func (e *Env) Cancel(ctx context.Context, s *snapshot.Snapshot, old *record.Record, options record.Options, user string) (*record.Record, error) {
	r := *old
	r.Options, r.Canceling = options, true
	e.addStep(&r, fmt.Sprintf("%s asks for the return of %s, which ends %s", user, r.Turn.Node, r.Name()))
	return &r, e.handOver(ctx, s, old, &r, user)
}

// Forget ends a run without the return of its node. It tries to clear the Ceph flags, because they would keep Ceph from
// repairing itself. The result has what is left to do.
func (e *Env) Forget(ctx context.Context, old *record.Record, user string) (*record.Record, error) {
	r := *old
	r.State, r.Waiting = record.Forgotten, nil
	r.Halt = record.Halt{Down: old.Halt.Down}
	if len(r.Turn.Flagged) > 0 && e.Ceph.ClearNoout(ctx, r.Turn.Flagged) == nil {
		r.Turn.Flagged = nil
	}
	e.addStep(&r, fmt.Sprintf("%s ends %s without the return of %s", user, r.Name(), r.Turn.Node))
	if err := e.replace(ctx, old, &r); err != nil {
		return nil, err
	}
	e.logSteps(&r, old.LastStep())
	return &r, nil
}

// ForgetUnreadable ends a run whose record cannot be parsed. The content is kept as the record of the last run.
func (e *Env) ForgetUnreadable(ctx context.Context) error {
	data, err := e.Files.Read(ctx, store.DrainFile)
	if err != nil {
		return fmt.Errorf("cannot read %s: %w", snapshot.Path(store.DrainFile), err)
	}
	if err := e.Files.Write(ctx, store.LastDrainFile, data); err != nil {
		return fmt.Errorf("cannot write %s: %w", snapshot.Path(store.LastDrainFile), err)
	}
	return e.Files.Remove(ctx, store.DrainFile)
}

func (e *Env) addStep(r *record.Record, text string) {
	r.Steps = slices.Clone(r.Steps)
	r.AddStep(e.now(), text)
}

// logSteps logs the steps after the one with a given number.
func (e *Env) logSteps(r *record.Record, after int) {
	for _, step := range r.Steps {
		if step.Number > after {
			e.Log(r.Turn.Node, step.Text)
		}
	}
}

// handOver stores a run in a new term, for a driver on this node.
func (e *Env) handOver(ctx context.Context, s *snapshot.Snapshot, old, r *record.Record, user string) error {
	boot, err := e.Nodes.Boot(ctx, e.Node)
	if err != nil {
		return err
	}
	r.State, r.Waiting, r.Online = record.Requested, nil, onlineNodes(s)
	r.Halt = record.Halt{}
	if old != nil && old.State == record.Drained { // for days, perhaps, in which the other nodes had their own changes
		r.Baseline = old.Baseline.OfNode(r.Turn.Node)
	}
	for _, name := range r.Options.Accept {
		if old == nil || !old.Options.Accepts(name) {
			e.addStep(r, fmt.Sprintf("%s accepts the objection '%s' for this run", user, name))
		}
	}
	r.Driver = record.Driver{Node: e.Node, Boot: boot.ID, Term: r.Driver.Term + 1}
	if err := e.withdrawRequest(ctx); err != nil {
		return err
	}
	if err := e.replace(ctx, cmp.Or(old, s.ObsoleteDrain), r); err != nil {
		return err
	}
	logged := 0
	if old != nil {
		logged = old.LastStep()
	}
	e.logSteps(r, logged)
	return nil
}

// Launch starts the driver of a run that has been handed to this node. If that fails, the run is halted.
func (e *Env) Launch(ctx context.Context, r *record.Record) error {
	failure := e.StartDriver(ctx)
	if failure == nil {
		return nil
	}
	failed := *r
	failed.State, failed.Waiting = record.Halted, []string{failure.Error()}
	if r.Driver.Term == 1 {
		failed.State = record.Canceled // nothing has been changed
	}
	return errors.Join(failure, e.replace(context.WithoutCancel(ctx), r, &failed))
}
