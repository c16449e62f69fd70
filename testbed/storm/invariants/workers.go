package invariants

import (
	"cmp"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/action"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// StartsWorker checks [OneWorker] when an LRM asks for a worker.
func (a *Audit) StartsWorker(n *cluster.Node, cmd action.Command) {
	o := n.Workers
	if n.Stacks[cluster.NameLRM] == scenario.Perl {
		return
	}
	running := o.Running()
	datacenter, _ := hacfg.ParseDatacenter(store.DatacenterFile, n.Emu.Disk().File(store.DatacenterFile))
	limit := cmp.Or(datacenter.MaxWorkers, hacfg.DefaultMaxWorkers)
	ownResult := o.Reported[cmd.UID] && !n.Results.Inherited[cmd.UID]
	switch {
	case slices.Contains(running, cmd.SID):
		a.violated(OneWorker, "%s gets a second worker on %s", cmd.SID, n.Name)
	case len(running) >= limit:
		a.violated(OneWorker, "%s has more than %d workers", n.Name, limit)
	case cmd.UID != "" && cmd.State != ha.Stopped && ownResult: // a stopped guest is kept stopped
		a.violated(OneWorker, "%s repeats the command %s for %s, whose result it has reported", n.Name, cmd.State, cmd.SID)
	}
}

// ClosesWatchdog checks [Watched] when a daemon disconnects from the multiplexer. A worker may start a guest at
// any moment.
func (a *Audit) ClosesWatchdog(p *cluster.Process) {
	n := p.Host
	if p.Name != cluster.NameLRM || n.Stacks[cluster.NameLRM] == scenario.Perl {
		return
	}
	if running := n.Workers.Running(); running != nil {
		a.violated(Watched, "the LRM of %s closes its watchdog while a worker acts on %s", n.Name, running[0])
	}
}
