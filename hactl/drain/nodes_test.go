package drain_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// nodeClient implements [drain.Nodes]. Its tasks behave as those of the real pvesh 9.2 did: they lock their guest only after
// some seconds, and a failed one may say nothing.
type nodeClient struct{ p *process }

// ask makes a call to a node.
func (n nodeClient) ask(name string, action func(*node)) (err error) {
	failure := n.p.call(func() {
		if err = errors.New("ssh: connect to host: Connection refused"); n.p.c.nodes[name].online {
			err = nil
			action(n.p.c.nodes[name])
		}
	})
	return cmp.Or(failure, err)
}

func (n nodeClient) Inspect(_ context.Context, nodes ...string) map[string]drain.Host {
	hosts := map[string]drain.Host{}
	for _, name := range nodes {
		if err := n.ask(name, func(*node) { hosts[name] = n.p.c.host(name) }); err != nil {
			hosts[name] = drain.Host{Err: err}
		}
	}
	return hosts
}

func (c *cluster) host(name string) drain.Host {
	n := c.nodes[name]
	host := drain.Host{
		Boot:   drain.Boot{ID: fmt.Sprint("boot", n.boots), Stopping: n.stopping},
		Guests: map[ha.SID]drain.Guest{}, Processes: slices.Concat(c.runningOn(name), n.strays),
		Parts:     record.Parts{record.Link: {"vmbr0": n.uplinks}, record.Multipath: {"lun0": n.paths}},
		Upgrading: n.upgrading, Unconfigured: n.unconfigured,
	}
	if n.paths == 0 {
		clear(host.Parts[record.Multipath])
	}
	for sid, g := range c.guests {
		if g.node == name {
			host.Guests[sid] = drain.Guest{Node: name, Running: g.running, Paused: g.paused, Lock: g.lock}
		}
	}
	for _, task := range n.tasks {
		host.Tasks = append(host.Tasks, task.NodeTask)
	}
	return host
}

func (n nodeClient) PingAgents(_ context.Context, vms map[ha.SID]string) map[ha.SID]bool {
	answers := map[ha.SID]bool{}
	for sid, name := range vms {
		_ = n.ask(name, func(*node) {
			g := n.p.c.guests[sid]
			answers[sid] = g.running && !time.Now().Before(g.agentAt)
		})
	}
	return answers
}

func (n nodeClient) MigrationLog(_ context.Context, name, id string) (log drain.MigrationLog, err error) {
	err = n.ask(name, func(state *node) {
		log = state.tasks[slices.IndexFunc(state.tasks, func(task *nodeTask) bool { return task.ID == id })].log
	})
	return log, err
}

func (n nodeClient) Storages(_ context.Context, name string) (map[string]bool, error) {
	active := map[string]bool{}
	return active, n.ask(name, func(state *node) {
		for _, storage := range storages {
			active[storage] = storage != state.inactive
		}
	})
}

func (n nodeClient) Boot(_ context.Context, name string) (boot drain.Boot, err error) {
	err = n.ask(name, func(state *node) { boot = drain.Boot{ID: fmt.Sprint("boot", state.boots), Stopping: state.stopping} })
	return boot, err
}

func (n nodeClient) NextBoot(_ context.Context, name, bootID string) (next string, err error) {
	err = n.ask(name, func(state *node) {
		for i := range state.boots {
			if bootID == fmt.Sprint("boot", i) && !state.volatileJournal {
				next = fmt.Sprint("boot", i+1)
			}
		}
	})
	return next, err
}

func (n nodeClient) Reboot(_ context.Context, name, bootID string) error {
	return n.ask(name, func(state *node) {
		if bootID == fmt.Sprint("boot", state.boots) {
			n.p.c.reboot(name)
		}
	})
}

type job struct {
	c      *cluster
	result drain.Result
}

func (j *job) Result() (result drain.Result) {
	j.c.do(func() { result = j.result })
	return result
}

const taskStartup = 3 * time.Second

func (n nodeClient) Begin(_ context.Context, task record.Task) (drain.Job, error) {
	c := n.p.c
	j := &job{c: c}
	end := func(result drain.Result) {
		c.events = append(c.events, "end "+string(task.SID))
		j.result = result
		j.result.Ended = true
	}
	return j, n.p.call(func() {
		c.after(taskStartup, func() {
			c.events = append(c.events, "begin "+string(task.SID))
			c.execute(task, end)
		})
	})
}

func (c *cluster) execute(task record.Task, end func(drain.Result)) {
	g := c.guests[task.SID]
	if c.status.ServiceStatus[task.SID] != nil {
		c.t.Errorf("the driver acts on %s while HA manages it", task.SID)
	}
	needsCopy := task.Action == record.Migrate && !task.LocalDisks && (strings.Contains(g.config, "thin:") || strings.Contains(g.config, "tank:"))
	switch {
	case g.node != task.Node || needsCopy:
		end(drain.Result{Complaint: "refused"})
	case g.lock != "":
		end(drain.Result{Complaint: "VM is locked (" + g.lock + ")"})
	case task.Action == record.Migrate:
		c.migrate(task.SID, task.Target, end)
	case task.Action == record.Start:
		end(drain.Result{Complaint: c.start(task.SID)})
	default:
		c.shutDown(task.SID, time.Duration(task.Timeout)*time.Second, end)
	}
}

// nodeTask is an entry in the task list of a node.
type nodeTask struct {
	drain.NodeTask
	log        drain.MigrationLog
	began, end time.Time
	// follows has the IDs of the tasks on its node that had ended when it began. The times do not give that order, because the
	// clock of the bubble can stand still between the end of one task and the beginning of the next.
	follows []string
}

func (c *cluster) beginTask(name string, kind drain.TaskKind, vmid string) *nodeTask {
	n := c.nodes[name]
	task := &nodeTask{began: time.Now()}
	task.NodeTask = drain.NodeTask{ID: fmt.Sprintf("UPID:%s:%d", name, len(n.tasks)), Kind: kind, What: "a task", VMID: vmid, Running: true}
	for _, earlier := range n.tasks {
		if !earlier.Running {
			task.follows = append(task.follows, earlier.ID)
		}
	}
	n.tasks = append(n.tasks, task)
	return task
}

func (t *nodeTask) finish(failure string) { t.Running, t.Error, t.end = false, failure, time.Now() }

// start starts a guest unless it runs, and returns the error of that.
func (c *cluster) start(sid ha.SID) (failure string) {
	g := c.guests[sid]
	switch {
	case g.running:
		return ""
	case g.cannotStartOn == g.node:
		failure = "directory '/mnt/data' does not exist"
	default:
		g.running, g.agentAt = true, time.Now().Add(g.agentDelay)
		g.starts++
	}
	c.beginTask(g.node, drain.StartTask, sid.Name()).finish(failure)
	return failure
}

func (c *cluster) shutDown(sid ha.SID, timeout time.Duration, end func(drain.Result)) {
	g := c.guests[sid]
	task, needed := c.beginTask(g.node, drain.StopTask, sid.Name()), cmp.Or(g.shutdownTime, moveTime)
	c.after(min(needed, timeout), func() {
		failure := ""
		if g.running = needed > timeout; g.running {
			failure = "VM quit/powerdown failed - got timeout"
		}
		task.finish(failure)
		end(drain.Result{Complaint: failure})
	})
}

func (c *cluster) stopByHand(sid ha.SID) {
	c.guests[sid].running = false
	c.beginTask(c.guests[sid].node, drain.StopTask, sid.Name()).finish("")
}

// migrate moves a guest. As in qemu-server, the target of a live migration gets a task that starts the VM, and one that
// stops it again if the migration is aborted.
func (c *cluster) migrate(sid ha.SID, target string, end func(drain.Result)) {
	g := c.guests[sid]
	if g.lock != "" {
		c.after(time.Second, func() { end(drain.Result{}) })
		return
	}
	g.lock = "migrate"
	task := c.beginTask(g.node, drain.MigrateTask, sid.Name())
	task.Progress, task.log.Live = "transferred 1.0 GiB of 4.0 GiB", g.running && sid.Type() == "vm"
	if task.log.Live {
		c.events = append(c.events, "live "+string(sid))
		c.beginTask(target, drain.StartTask, sid.Name()).finish("")
	}
	c.after(moveTime, func() {
		g.lock = ""
		result := c.endMigration(sid, target)
		if task.log.Live && g.node != target {
			c.beginTask(target, drain.StopTask, sid.Name()).finish("")
		}
		task.log.Cause = result.Complaint
		task.finish(map[bool]string{true: "migration problems"}[result.Failed || g.node != target])
		end(result)
	})
}

func (c *cluster) endMigration(sid ha.SID, target string) drain.Result {
	g := c.guests[sid]
	switch {
	case g.failure == "abort", c.nodes[target].refusesGuests:
		return drain.Result{Failed: true, Complaint: "online migrate failure"}
	case g.failure == "silent":
		return drain.Result{}
	case g.failure == "source" && g.running:
		g.running = false
		return drain.Result{Failed: true, Complaint: "VM not running"}
	}
	if jobs, exist := c.files["replication.cfg"]; exist { // a migration to the replica reverses the job
		c.files["replication.cfg"] = strings.Replace(jobs, sid.Name()+"-0\n\ttarget "+target, sid.Name()+"-0\n\ttarget "+g.node, 1)
	}
	g.node = target
	switch {
	case !g.running:
	case g.cannotStartOn == target:
		g.running = false
		return drain.Result{Failed: true, Complaint: c.start(sid)}
	case g.failure == "crash":
		g.running = false
		return drain.Result{Failed: true, Complaint: "resume failed"}
	case g.failure == "late":
		g.running = false
	}
	return drain.Result{Failed: g.failure == "problems"}
}

// backUp runs a backup job for several guests of a node. The test fails if one has left before the job has come to it.
func (c *cluster) backUp(name string, each time.Duration, sids ...ha.SID) {
	task := c.beginTask(name, drain.OtherTask, "")
	task.What = "a backup"
	for i, sid := range sids {
		g := c.guests[sid]
		c.after(time.Duration(i)*each, func() {
			if g.node != name || g.lock != "" {
				c.t.Errorf("the backup of %s fails", sid)
			}
			g.lock = "backup"
		})
		c.after(time.Duration(i+1)*each, func() { g.lock = "" })
	}
	c.after(time.Duration(len(sids))*each, func() { task.finish("") })
}
