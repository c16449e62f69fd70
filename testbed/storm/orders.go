package storm

import (
	"errors"
	"maps"
	"slices"
	"syscall"

	"pveha/internal/ha"
	"pveha/lrm/action"
	lrmpve "pveha/lrm/pve"
	"pveha/testbed/perlstack/perllrm"
)

// orders are the workers of a node's LRM and the results in their directory. Like those of
// the real package worker, they survive the daemon but not the machine.
type orders struct {
	node *node
	all  []*order // the newest order of each guest, oldest first, until its result is acknowledged

	reported map[string]bool // the UIDs of the results in the last status that the running daemon has written
}

// publishedResults has the UIDs of the results that a node's LRMs have written. Like the status, it outlasts a boot.
type publishedResults struct {
	all map[string]bool
	// inherited are those of earlier daemons, whose commands the running one has not executed. A daemon that amends the
	// old status writes them again, but does not know them.
	inherited map[string]bool
}

type order struct {
	action.Command
	worker  *process // nil when it has ended
	outcome action.Outcome
	claimed bool // the daemon is waiting for the result
	told    bool // the daemon has the result; it is kept until the daemon has written it
}

var _ lrmpve.Workers = (*orders)(nil)

func newOrders(n *node) *orders { return &orders{node: n} }

// adopted returns the commands of an earlier daemon that have no result yet.
func (o *orders) adopted() []action.Command {
	o.reported = map[string]bool{}
	o.node.results.inherited = maps.Clone(o.node.results.all)
	var adopted []action.Command
	for _, x := range o.all {
		x.claimed, x.told = true, false
		adopted = append(adopted, x.Command)
	}
	return adopted
}

// noteResults is called when the LRM has written its status.
func (o *orders) noteResults(status *ha.LRMStatus) {
	o.reported = map[string]bool{}
	for uid := range status.Results {
		o.reported[uid] = true
		o.node.results.all[uid] = true
	}
}

// running returns the guests that have a worker.
func (o *orders) running() (sids []ha.SID) {
	for _, x := range o.all {
		if x.worker != nil {
			sids = append(sids, x.SID)
		}
	}
	return sids
}

var errBusy = errors.New("another action on the guest still runs")

// Start implements [lrmpve.Workers].
func (o *orders) Start(wanted action.Command, services map[ha.SID]ha.ServiceConfig) error {
	o.node.c.observer.StartsWorker(o.node, wanted)
	if o.node.results.inherited[wanted.UID] {
		delete(o.node.results.inherited, wanted.UID)
		delete(o.reported, wanted.UID)
	}
	for i, x := range o.all {
		switch {
		case x.SID != wanted.SID:
			continue
		case x.worker != nil || x.claimed && !x.told:
			return errBusy
		}
		o.all = slices.Delete(o.all, i, i+1)
		break
	}
	cfg, configured := services[wanted.SID]
	x := &order{Command: wanted, claimed: true, outcome: action.Outcome{Code: ha.ExitNotRun, Signal: int(syscall.SIGKILL)}}
	o.all = append(o.all, x)
	perl := o.node.stacks[nameLRM] == Perl
	x.worker = o.node.start("worker", func(p *process) {
		m := o.node.guests[wanted.SID]
		if perl {
			x.outcome = perllrm.Execute(execEnv{p}, agent{p}, wanted, cfg, configured)
		} else {
			x.outcome = action.Execute(execEnv{p}, agentOfWorker(p), wanted, cfg, configured)
		}
		if wanted.DeadLife != "" && x.outcome.Acted && m != nil && o.node.guests[wanted.SID] != m {
			o.node.c.observer.Restarted(m)
		}
		if x.outcome.Err != nil {
			p.log("err %v", x.outcome.Err)
		}
	})
	x.worker.guest = wanted.SID
	x.worker.closers = append(x.worker.closers, func() {
		x.worker = nil
		if o.node.lrm != nil {
			o.node.lrm.wake()
		}
	})
	return nil
}

// TakeFinished implements [lrmpve.Workers].
func (o *orders) TakeFinished() []action.Finished {
	var finished []action.Finished
	for _, x := range o.all {
		if x.worker == nil && x.claimed && !x.told {
			x.told = true
			finished = append(finished, action.Finished{SID: x.SID, Result: x.outcome})
		}
	}
	return finished
}

// Acknowledge implements [lrmpve.Workers].
func (o *orders) Acknowledge() error {
	o.all = slices.DeleteFunc(o.all, func(x *order) bool { return x.told })
	return nil
}

// Changed implements [lrmpve.Workers]. It is not needed, because the daemon is woken
// directly.
func (o *orders) Changed() <-chan struct{} { return nil }

// execEnv is the environment in which a command is executed.
type execEnv struct{ *process }

// Log implements [ha.Journal].
func (s execEnv) Log(e ha.Entry) { s.log("%s %s", e.Level, e.Text) }

// NodeName implements [action.Env].
func (s execEnv) NodeName() string { return s.node.name }
