package faults

import (
	"context"
	"fmt"
	"maps"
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

func (r remoteNodes) Inspect(_ context.Context, names ...string) map[string]drain.Host {
	var nodes []*cluster.Node
	for _, name := range names {
		nodes = append(nodes, r.in.ByName[name])
	}
	failures := r.p.Pvesh(nodes...)
	hosts := map[string]drain.Host{}
	for _, n := range nodes {
		hosts[n.Name] = drain.Host{Err: failures[n]}
		if failures[n] == nil {
			hosts[n.Name] = r.host(n)
		}
	}
	return hosts
}

var taskKinds = map[cluster.TaskType]drain.TaskKind{
	cluster.TaskStart: drain.StartTask, cluster.TaskStop: drain.StopTask, cluster.TaskMigrate: drain.MigrateTask,
}

func (r remoteNodes) host(n *cluster.Node) drain.Host {
	host := drain.Host{Boot: bootOf(n), Guests: map[ha.SID]drain.Guest{}, Parts: record.Parts{record.Link: {}, record.Multipath: {}}}
	if !n.Partial.Link.Lasts(r.in.Loop.Now()) {
		host.Parts[record.Link][cluster.ServiceBridge] = 1
	}
	for sid, listed := range n.ListGuests() {
		g := drain.Guest{Node: n.Name, Running: listed.Running, Lock: listed.Lock}
		if listed.RunState != ha.RunStateRunning {
			g.Paused = listed.RunState
		}
		host.Guests[sid] = g
	}
	for _, g := range r.in.Scenario.Guests {
		if n.HasProcess(g.SID) {
			host.Processes = append(host.Processes, g.SID)
			host.Parts[record.Multipath]["disk-"+g.SID.Name()] = 2 // some storage plugins map a LUN only where its guest runs
		}
	}
	host.Upgrading = n.Packages.IsUpgrading()
	if n.Packages.Unconfigured {
		host.Unconfigured = []string{packageName}
	}
	for _, task := range n.TaskLog {
		host.Tasks = append(host.Tasks, drain.NodeTask{
			ID: task.ID, Kind: taskKinds[task.Type], What: string(task.Type), VMID: task.SID.Name(), Running: task.Running(), Error: task.Failure(),
		})
	}
	return host
}

func (r remoteNodes) PingAgents(_ context.Context, vms map[ha.SID]string) map[ha.SID]bool {
	answers := map[ha.SID]bool{}
	for _, sid := range slices.Sorted(maps.Keys(vms)) {
		n := r.in.ByName[vms[sid]]
		isReached := r.p.SSH(n) == nil
		vm := n.Guests[sid]
		answers[sid] = isReached && vm != nil && vm.Fault == "" && !vm.Paused
	}
	return answers
}

func (r remoteNodes) MigrationLog(_ context.Context, node, id string) (log drain.MigrationLog, err error) {
	n := r.in.ByName[node]
	for _, task := range n.TaskLog {
		if task.ID == id {
			log = drain.MigrationLog{Cause: task.Failure(), Live: task.Live}
		}
	}
	return log, r.p.SSH(n)
}

func (r remoteNodes) Storages(_ context.Context, node string) (map[string]bool, error) {
	n := r.in.ByName[node]
	return map[string]bool{"local": true}, r.p.Pvesh(n)[n]
}

func bootOf(n *cluster.Node) drain.Boot {
	return drain.Boot{ID: n.BootID(), Stopping: n.Units.Shutdown != ""}
}

func (r remoteNodes) Boot(_ context.Context, node string) (drain.Boot, error) {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return drain.Boot{}, err
	}
	return bootOf(n), nil
}

func (r remoteNodes) NextBoot(_ context.Context, node, boot string) (string, error) {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return "", err
	}
	return n.BootAfter(boot), nil
}

func (r remoteNodes) Reboot(_ context.Context, node, boot string) error {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return err
	}
	if boot == n.BootID() && n.Units.Shutdown == "" {
		r.p.Printf("orders the reboot of %s", node)
		r.in.audit.CheckRebootOrder(r.p.Host, n)
		n.Units.GoDown(cluster.Reboot)
	}
	return nil
}

// Begin runs the task as one of the administrator.
func (r remoteNodes) Begin(_ context.Context, task record.Task) (drain.Job, error) {
	in, sid, host := r.in, task.SID, r.in.ByName[task.Node]
	job := &guestTask{in: in}
	if reached := r.p.SSH(host) == nil; !reached || !host.HasConfig(sid) {
		return job, nil
	}
	job.sid = sid
	job.complaint = fmt.Sprintf("can't lock file '/var/lock/qemu-server/lock-%s.conf' - got timeout", sid.Name()) // unless it runs
	switch task.Action {
	case record.Start:
		job.run(job.start)
	case record.Shutdown:
		job.run(func(a cluster.Agent) error { return a.Shutdown(sid, "") })
	case record.Migrate:
		job.run(func(a cluster.Agent) error { return job.migrate(a, task.Target) })
	}
	return job, nil
}

// guestTask is a call of pvesh.
type guestTask struct {
	in        *Injector
	sid       ha.SID
	complaint string
}

func (t *guestTask) run(action func(cluster.Agent) error) {
	t.in.byHand(t.sid, func(p *cluster.Process) {
		t.complaint = ""
		if err := action(cluster.Agent{Process: p}); err != nil {
			t.complaint = err.Error()
		}
	})
}

func (t *guestTask) start(a cluster.Agent) error { return a.Start(t.sid, false) }

// migrate moves the guest. A container is started again afterwards, on its source if the migration has failed.
func (t *guestTask) migrate(a cluster.Agent, target string) error {
	if t.sid.Type() == "ct" && a.Host.HasProcess(t.sid) {
		a.Closers = append(a.Closers, func() {
			complaint := t.complaint
			t.run(func(a cluster.Agent) error {
				t.complaint = complaint
				return t.start(a)
			})
		})
	}
	t.in.MayFail[t.sid] = false // as in moveByHand
	_, err := a.Migrate(t.sid, target, true, "")
	for _, task := range a.Host.TaskLog {
		if task.SID == t.sid && task.Type == cluster.TaskMigrate {
			t.complaint = task.Failure()
		}
	}
	return err
}

func (t *guestTask) Result() drain.Result {
	return drain.Result{Ended: !t.in.HeldByAdmin[t.sid], Complaint: t.complaint}
}
