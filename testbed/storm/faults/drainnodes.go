package faults

import (
	"context"
	"fmt"
	"slices"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

// remoteNodes implements [drain.Nodes] for a process of the simulation.
type remoteNodes struct {
	in *Injector
	p  *cluster.Process
}

func (r remoteNodes) Guests(_ context.Context, nodes ...string) (map[ha.SID]drain.Guest, error) {
	guests := map[ha.SID]drain.Guest{}
	for _, node := range nodes {
		listed, err := r.p.Pvesh(r.in.ByName[node])
		if err != nil {
			return nil, err
		}
		for sid, g := range listed {
			guests[sid] = drain.Guest{Node: node, Running: g.Running, Lock: g.Lock}
		}
	}
	return guests, nil
}

func (r remoteNodes) Storages(_ context.Context, node string) (map[string]bool, error) {
	_, err := r.p.Pvesh(r.in.ByName[node])
	return map[string]bool{"local": true}, err
}

func bootID(n *cluster.Node) string { return fmt.Sprint("boot-", n.Boots) }

func (r remoteNodes) Boot(_ context.Context, node string) (drain.Boot, error) {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return drain.Boot{}, err
	}
	return drain.Boot{ID: bootID(n), Stopping: n.Units.Shutdown != ""}, nil
}

func (r remoteNodes) Reboot(_ context.Context, node, boot string) error {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return err
	}
	if boot == bootID(n) && n.Units.Shutdown == "" {
		r.p.Printf("orders the reboot of %s", node)
		r.in.audit.CheckRebootOrder(n)
		n.Units.GoDown(cluster.Reboot)
	}
	return nil
}

// Begin runs the task as one of the administrator. Like the real pvesh, it reports no failure.
func (r remoteNodes) Begin(_ context.Context, task record.Task) (drain.Job, error) {
	in, sid, host := r.in, task.SID, r.in.ByName[task.Node]
	if reached := r.p.SSH(host) == nil; !reached || !host.HasConfig(sid) {
		return guestTask{in, ""}, nil
	}
	switch task.Action {
	case record.Start:
		in.startByHand(sid)
	case record.Shutdown:
		in.byHand(sid, func(p *cluster.Process) { _ = cluster.Agent{Process: p}.Shutdown(sid, "") })
	case record.Migrate:
		restarts := sid.Type() == "ct" && host.HasProcess(sid)
		in.moveByHand(sid, in.ByName[task.Target])
		if i := slices.IndexFunc(host.Processes, func(p *cluster.Process) bool { return p.Guest == sid }); restarts && i >= 0 {
			host.Processes[i].Closers = append(host.Processes[i].Closers, func() { in.startByHand(sid) })
		}
	}
	return guestTask{in, sid}, nil
}

type guestTask struct {
	in  *Injector
	sid ha.SID
}

func (t guestTask) Result() drain.Result { return drain.Result{Ended: !t.in.HeldByAdmin[t.sid]} }
