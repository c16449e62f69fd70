package feasible

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/inert"
)

// Replica is the state of a guest's replication to one node.
type Replica struct {
	Job, Target string
	LastSync    ha.Epoch // the time of its data; 0 if the job has never completed
	// Problem says what is wrong with the job, such as "is overdue". It is "" if the job works.
	Problem string
	// Unchecked says why it is not known whether the job is overdue.
	Unchecked string
	failing   bool
	lost      bool // the state of the job is lost, so the age of the replica is unknown
}

// LocalReplicas is implemented by a [Source] that can read the replication state of the node on which it runs. That
// makes the state available on a node whose LRM does not publish it.
type LocalReplicas interface {
	// LocalReplicas returns the conditions of the replication. They are empty for any other node.
	LocalReplicas(node string) ha.Conditions
}

// sameAge is the difference in seconds up to which two replicas are equally good. The jobs of a guest run one after
// the other, so without it every guest of a node would be recovered to the same target.
const sameAge = 60

// Replicas returns the state of the enabled replication jobs of a guest on a node, as far as it is known. For a node
// that has failed, this is the state that it published last.
func (c *Cluster) Replicas(sid ha.SID, node string) (all []Replica) {
	for _, job := range c.activeJobs(sid, node) {
		if r, known := c.replicaOf(job, sid, node); known {
			all = append(all, r)
		}
	}
	return all
}

// activeJobs returns the jobs that a node is meant to run for a guest.
func (c *Cluster) activeJobs(sid ha.SID, node string) (jobs []*section) {
	if sid.Guestless() {
		return nil
	}
	for _, job := range c.jobs()[sid.Name()] {
		// After a recovery, a job points to the guest's own node until it has been reversed.
		if job.runs() && !job.Unseen && job.Get("target") != node {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

func (c *Cluster) replicaOf(job *section, sid ha.SID, node string) (r Replica, known bool) {
	h := c.host(node)
	target := job.Get("target")
	state, known := h.replicas[sid.Name()][target]
	r = Replica{Job: job.ID, Target: target, LastSync: state.LastSync, failing: state.Failures > 0}
	switch {
	case h.replicationFault != "":
		r.Problem = inert.Line(fmt.Sprintf("cannot run (%.200s)", h.replicationFault))
		r.failing = true
		r.lost = true
	case !known && !h.replicasComplete:
		return r, false
	case r.failing:
		r.Problem = inert.Line(fmt.Sprintf("fails (%.200s)", state.Error))
	case state.LastSync == 0:
		r.Problem = "has not completed a run yet"
	default:
		plan := c.schedule(job.Get("schedule"))
		r.Problem = plan.judge(h.replicasAt.Sub(state.LastSync), state.Running)
		r.Unchecked = plan.notUnderstood
	}
	return r, true
}

// replicaOnTarget returns the state of the replica on the node of the question, and the time of the newest replica on
// any node.
func (k *check) replicaOnTarget() (there Replica, newest ha.Epoch, known bool) {
	for _, r := range k.Replicas(k.SID, k.From) {
		newest = max(newest, r.LastSync)
		if r.Target == k.To {
			there, known = r, true
		}
	}
	return there, newest, known
}

// startsFromReplica adds what a recovery from the replica of a disk would lose.
func (k *check) startsFromReplica(v volume) {
	r, _, known := k.replicaOnTarget()
	if !known {
		k.caveat(Storage, "it starts from its replica on storage '%s', if the job has run: later writes are lost", v.Storage)
		return
	}
	k.replicaTime = r.LastSync
	switch age := ha.Span(max(k.src.Now().Sub(r.LastSync), 0)); {
	case r.lost:
		k.risk(Storage, "its replica there is old or missing: the replication job %s %s", r.Job, r.Problem)
	case r.LastSync == 0:
		k.risk(Storage, "it has no replica there: the replication job %s %s", r.Job, r.Problem)
	case r.Problem != "":
		k.risk(Storage, "its replica there is %s old: the replication job %s %s", age, r.Job, r.Problem)
	case r.Unchecked != "":
		k.addUnknown(Storage, "its replica there is %s old, which may be too old: %s", age, r.Unchecked)
	default:
		k.caveat(Storage, "it starts from its replica on storage '%s', which is %s old: later writes are lost", v.Storage, age)
	}
}

// rankReplica notes how much data a recovery to the node loses in comparison with the newest replica. A replica of
// unknown age, such as that of a disabled job, ranks behind all known ones.
func (k *check) rankReplica() {
	if r, newest, _ := k.replicaOnTarget(); newest.Sub(r.LastSync) > sameAge {
		k.replicaLag = newest.Sub(r.LastSync)
	}
}
