package sim

import (
	"errors"

	"pveha/internal/ha"
	"pveha/lrm"
)

// worker is an order that is being executed. Its effect on the guest happens at the
// start; the result is available at the end. A live migration has a task for that.
type worker struct {
	lrm.Finished
	until ha.Epoch // the end, or the next step of the task
	task  *transfer
}

// MaxWorkers returns how many orders a node executes at the same time. Zero, the value
// of the Perl stack's simulator, means that each order is executed within the round.
func (e *env) MaxWorkers() (int, error) { return e.cluster.maxWorkers, nil }

// StartWorker starts an order.
func (e *env) StartWorker(o lrm.Order) error {
	if e.cluster.maxWorkers == 0 {
		return errors.New("the simulation has no workers")
	}
	services, _, err := e.Services()
	if err != nil {
		return err
	}
	cfg, ok := services[o.SID]
	w := &env{cluster: e.cluster, node: e.node, daemon: e.daemon, now: e.now, isWorker: true}
	out := e.cluster.execute(w, agent{w}, o, cfg, ok)
	e.node.workers = append(e.node.workers, worker{
		Finished: lrm.Finished{SID: o.SID, Result: out},
		until:    e.Now() + ha.Epoch(w.spent),
		task:     w.task,
	})
	e.stepMigrations()
	return nil
}

// FinishedWorkers returns the workers that have finished.
func (e *env) FinishedWorkers() []lrm.Finished {
	e.stepMigrations()
	var done []lrm.Finished
	left := e.node.workers[:0]
	for _, w := range e.node.workers {
		if w.until <= e.Now() {
			done = append(done, w.Finished)
		} else {
			left = append(left, w)
		}
	}
	e.node.workers = left
	return done
}
