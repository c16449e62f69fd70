package simulator

import (
	"errors"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// worker is an order that is being executed. Its effect on the guest happens at the
// start; the result is available at the end. A live migration has a task for that.
type worker struct {
	action.Finished
	until ha.Epoch // the end, or the next step of the task
	task  *transfer
}

// StartWorker starts an order.
func (e *env) StartWorker(o action.Command) error {
	if e.dc.maxWorkers == 0 {
		return errors.New("the simulation has no workers")
	}
	services, _, err := e.Services()
	if err != nil {
		return err
	}
	cfg, ok := services[o.SID]
	w := e.daemons.newEnv(e.node, e.daemon, e.now)
	w.isWorker = true
	out := e.daemons.execute(w, agent{w}, o, cfg, ok)
	e.node.workers = append(e.node.workers, worker{
		Finished: action.Finished{SID: o.SID, Result: out},
		until:    e.Now().Add(ha.Seconds(w.spent)),
		task:     w.task,
	})
	e.stepMigrations()
	return nil
}

// ReapWorkers returns the workers that have finished.
func (e *env) ReapWorkers() []action.Finished {
	e.stepMigrations()
	var done []action.Finished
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
