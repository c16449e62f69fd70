package feasible

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/pvecfg"
)

const replicationFile = pvecfg.ReplicationFile

func (c *Cluster) readJobs() map[string][]*section {
	jobs, all := map[string][]*section{}, c.file(replicationFile).byID
	for _, id := range slices.Sorted(maps.Keys(all)) {
		guest, _, _ := strings.Cut(id, "-")
		jobs[guest] = append(jobs[guest], all[id])
	}
	return jobs
}

// knowsJobs reports whether all jobs of the guest are understood, and notes it if not.
func (k *check) knowsJobs() bool {
	f, jobs := k.file(replicationFile), k.jobs()[k.SID.Name()]
	known := k.known(Storage, f, nil, " "+k.SID.Name()+"-")
	for _, job := range jobs {
		known = k.known(Storage, f, job, "") && known
	}
	return known
}

// runs reports whether a job is meant to run.
func (s *section) runs() bool { return !s.Flag("disable") && s.Get("remove_job") == "" }

// feeds reports whether a replication job connects the two nodes of the question, in either
// direction. After a recovery, the job still points from the old node to the new one.
func (q Question) feeds(job *section) bool {
	return job.Get("target") == q.To || job.Get("source") == q.To && job.Get("target") == q.From
}

// jobToTarget returns the job between the two nodes, whether or not it runs; nil if there is none.
func (k *check) jobToTarget() *section {
	jobs := k.jobs()[k.SID.Name()]
	if i := slices.IndexFunc(jobs, k.feeds); i >= 0 {
		return jobs[i]
	}
	return nil
}

// replicatedElsewhere reports whether the guest has jobs that run, and none of them for the node.
func (k *check) replicatedElsewhere() bool {
	job := k.jobToTarget()
	return slices.ContainsFunc(k.jobs()[k.SID.Name()], (*section).runs) && (job == nil || !job.runs()) && k.knowsJobs()
}

// replica checks that a job replicates a disk to the node.
func (k *check) replica(v volume) {
	k.rankReplica()
	job := k.jobToTarget()
	switch why := k.unreplicable(); {
	case !k.knowsJobs():
	case job == nil, job.Get("remove_job") == "full":
		k.refuse(diskLeftBehind, v.Storage, " there")
	case !job.runs():
		k.risk(Storage, "its replica there is old or missing: the replication job %s is disabled", job.ID)
	case why != "":
		k.risk(Storage, "its replica there is old or missing: the replication job %s cannot run, as %s", job.ID, why)
	default:
		k.startsFromReplica(v)
	}
}

// replicates reports whether any setting wants a volume replicated.
func (k *check) replicates(v volume) bool {
	if k.replicated == nil {
		k.replicated = map[string]bool{}
		for _, other := range k.volumes() {
			k.replicated[other.ID] = k.replicated[other.ID] || other.Replicate
		}
	}
	return k.replicated[v.ID]
}

// unreplicable returns why the guest's replication jobs cannot run, or "". A single volume that
// should be replicated but cannot be makes every job fail (see jobFails).
func (k *check) unreplicable() string {
	for _, v := range k.volumes() {
		switch s := k.storage(v.Storage); {
		case v.CD, !v.Replicate:
		case v.IsPath():
			return fmt.Sprintf("%s is the path %s, and lacks replicate=0", v.place(), v.ID)
		case s == nil, s.Odd != 0, s.shared() != No, s.Kind == "zfspool", k.otherOwner(v) != "":
		default:
			return fmt.Sprintf("%s is on the local storage '%s', which is not ZFS", v.place(), v.Storage)
		}
	}
	return ""
}
