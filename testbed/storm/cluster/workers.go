package cluster

import (
	"errors"
	"maps"
	"slices"
	"syscall"

	"pveha/internal/ha"
	"pveha/lrm/action"
	lrmpve "pveha/lrm/pve"
	"pveha/testbed/perlstack/perllrm"
	"pveha/testbed/storm/scenario"
)

// Workers are the workers of a node's LRM and the results in their directory. Like those of
// the real package worker, they survive the daemon but not the machine.
type Workers struct {
	node *Node
	All  []*Job // the newest order of each guest, oldest first, until its result is acknowledged

	Reported map[string]bool // the UIDs of the results in the last status that the running daemon has written
}

// publishedResults has the UIDs of the results that a node's LRMs have written. Like the status, it outlasts a boot.
type publishedResults struct {
	all map[string]bool
	// Inherited are those of earlier daemons, whose commands the running one has not executed. A daemon that amends the
	// old status writes them again, but does not know them.
	Inherited map[string]bool
}

// Job is a command that a worker executes or has executed.
type Job struct {
	action.Command
	Worker    *Process // nil when it has ended
	outcome   action.Outcome
	claimed   bool // the daemon is waiting for the result
	delivered bool // the daemon has the result; it is kept until the daemon has written it
}

var _ lrmpve.Workers = (*Workers)(nil)

func newWorkers(n *Node) *Workers { return &Workers{node: n} }

// adopted returns the commands of an earlier daemon that have no result yet.
func (o *Workers) adopted() []action.Command {
	o.Reported = map[string]bool{}
	o.node.Results.Inherited = maps.Clone(o.node.Results.all)
	var adopted []action.Command
	for _, x := range o.All {
		x.claimed, x.delivered = true, false
		adopted = append(adopted, x.Command)
	}
	return adopted
}

// NoteResults is called when the LRM has written its status.
func (o *Workers) NoteResults(status *ha.LRMStatus) {
	o.Reported = map[string]bool{}
	for uid := range status.Results {
		o.Reported[uid] = true
		o.node.Results.all[uid] = true
	}
}

// Running returns the guests that have a worker.
func (o *Workers) Running() (sids []ha.SID) {
	for _, x := range o.All {
		if x.Worker != nil {
			sids = append(sids, x.SID)
		}
	}
	return sids
}

var errBusy = errors.New("another action on the guest still runs")

// Start implements [lrmpve.Workers].
func (o *Workers) Start(wanted action.Command, services map[ha.SID]ha.ServiceConfig) error {
	o.node.Cluster.Observer.StartsWorker(o.node, wanted)
	if o.node.Results.Inherited[wanted.UID] {
		delete(o.node.Results.Inherited, wanted.UID)
		delete(o.Reported, wanted.UID)
	}
	for i, x := range o.All {
		switch {
		case x.SID != wanted.SID:
			continue
		case x.Worker != nil || x.claimed && !x.delivered:
			return errBusy
		}
		o.All = slices.Delete(o.All, i, i+1)
		break
	}
	cfg, configured := services[wanted.SID]
	x := &Job{Command: wanted, claimed: true, outcome: action.Outcome{Code: ha.ExitNotRun, Signal: int(syscall.SIGKILL)}}
	o.All = append(o.All, x)
	perl := o.node.Stacks[NameLRM] == scenario.Perl
	x.Worker = o.node.Start("worker", func(p *Process) {
		m := o.node.Guests[wanted.SID]
		if perl {
			x.outcome = perllrm.Execute(execEnv{p}, Agent{p}, wanted, cfg, configured)
		} else {
			x.outcome = action.Execute(execEnv{p}, agentOfWorker(p), wanted, cfg, configured)
		}
		if wanted.DeadLife != "" && x.outcome.Acted && m != nil && o.node.Guests[wanted.SID] != m {
			o.node.Cluster.Observer.Restarted(m)
		}
		if x.outcome.Err != nil {
			p.Printf("err %v", x.outcome.Err)
		}
	})
	x.Worker.Guest = wanted.SID
	x.Worker.Closers = append(x.Worker.Closers, func() {
		x.Worker = nil
		if o.node.LRM != nil {
			o.node.LRM.wake()
		}
	})
	return nil
}

// TakeFinished implements [lrmpve.Workers].
func (o *Workers) TakeFinished() []action.Finished {
	var finished []action.Finished
	for _, x := range o.All {
		if x.Worker == nil && x.claimed && !x.delivered {
			x.delivered = true
			finished = append(finished, action.Finished{SID: x.SID, Result: x.outcome})
		}
	}
	return finished
}

// Acknowledge implements [lrmpve.Workers].
func (o *Workers) Acknowledge() error {
	o.All = slices.DeleteFunc(o.All, func(x *Job) bool { return x.delivered })
	return nil
}

// Changed implements [lrmpve.Workers]. It is not needed, because the daemon is woken
// directly.
func (o *Workers) Changed() <-chan struct{} { return nil }

// execEnv is the environment in which a command is executed.
type execEnv struct{ *Process }

// Log implements [ha.Journal].
func (s execEnv) Log(e ha.Entry) { s.Printf("%s %s", e.Level, e.Text) }

// NodeName implements [action.Env].
func (s execEnv) NodeName() string { return s.Host.Name }
