package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/rationale"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Each computes what would happen if one node failed, for each node that is online.
func (s *Model) Each() (reports []*Report, err error) {
	var losses [][]string
	for _, node := range slices.Sorted(maps.Keys(s.members)) {
		if s.members[node].Online {
			losses = append(losses, []string{node})
		}
	}
	for i, storages := range s.examineStorages(losses) {
		r, err := s.fail(losses[i], storages)
		if err != nil {
			return nil, err
		}
		reports = append(reports, r)
	}
	return reports, nil
}

// Fail computes what would happen to the services if the nodes failed now, all at once.
func (s *Model) Fail(nodes ...string) (*Report, error) {
	return s.fail(nodes, s.examineStorages([][]string{nodes})[0])
}

func (s *Model) fail(nodes []string, storages storageProblems) (*Report, error) {
	r, err := s.report(Failure, nodes...)
	if err != nil {
		return nil, err
	}
	r.storages = storages
	s.noteLackOfMaster(r)
	w := newWorld(s)
	var confirmed ha.Seconds // seconds until fencing is confirmed for all failed nodes
	for _, node := range r.Failed {
		if e := rationale.EstimateFencing(&s.fenceConfig, s.status, s.lrms[node], node); e != nil && r.canRecover() {
			r.Fencing, confirmed = append(r.Fencing, *e), max(confirmed, cmp.Or(e.Seconds, ha.LockLifetime))
		}
	}
	for _, node := range r.Failed {
		w.down[node] = true
	}
	if r.canRecover() {
		took, err := w.run(cmp.Or(confirmed, ha.LockLifetime))
		if err != nil {
			return nil, err
		}
		delay := s.delayOfOthers(r.Failed, confirmed)
		r.DelaysOthers = delay > 0
		r.Seconds = int64(max(took, delay))
	} else if r.Quorate && !r.CanWrite() {
		w.resetActiveNodes()
	}
	w.judge(r)
	s.noteShutdowns(r)
	if s.fenceConfig.OnlyPerl {
		return r, s.byPerl(r)
	}
	return r, nil
}

// report creates a report, and determines whether the remaining nodes have quorum.
func (s *Model) report(event Event, nodes ...string) (*Report, error) {
	return s.reportOf(event, s.outageOf(nodes...))
}

// reportOf is report for nodes that some guests have left.
func (s *Model) reportOf(event Event, down outage) (*Report, error) {
	r := &Report{Event: event, Failed: append([]string{}, slices.Compact(slices.Sorted(slices.Values(down.nodes)))...), Problems: []Problem{}}
	r.staying = down.guests
	if event == Maintenance {
		down = outage{}
	}
	for _, node := range r.Failed {
		if _, ok := s.members[node]; !ok {
			return nil, fmt.Errorf("node '%s' is no member of the cluster", node)
		}
	}
	stays := func(node string) bool {
		return s.members[node].Online && !slices.Contains(down.nodes, node)
	}
	r.Votes, r.VotesNeeded = s.fenceConfig.Corosync.EffectiveQuorum(stays, slices.Collect(maps.Keys(s.members)))
	why := ""
	if machines := s.fenceConfig.Corosync.NotVoting(stays); machines != nil {
		why = ", as the etcd member is down on " + snapshot.SomeOf(machines)
	}
	if missing, inside := s.missingQDevice(down); missing != "" {
		own := 0
		for node := range s.members {
			if stays(node) {
				own += s.fenceConfig.Corosync.Votes(node)
			}
		}
		r.LosesQDevice = inside && own < r.VotesNeeded && r.Votes >= r.VotesNeeded
		r.Votes, why = min(r.Votes, own), ", as "+missing
	}
	r.Quorate = r.Votes >= r.VotesNeeded
	if event == Maintenance || event == Edit {
		r.Quorate = s.quorate // the administrator may have lowered the expected votes
	}
	if !r.Quorate {
		r.note(NoQuorum, "", "", r.lackOfVotes(why))
	}
	if event == Failure || event == Reboot {
		s.noteHungMembers(r)
	}
	return r, nil
}

// lackOfVotes describes a [NoQuorum] problem. It names its condition, because it is also shown without its report.
func (r *Report) lackOfVotes(why string) string {
	goesDown := r.Event == Failure || r.Event == Reboot
	if !goesDown || len(r.Failed) == 0 {
		return fmt.Sprintf("the cluster has only %d of the %d votes for a quorum%s, so nothing is moved or recovered", r.Votes, r.VotesNeeded, why)
	}
	nodes := "the node"
	if len(r.Failed) > 1 {
		nodes = strings.Join(r.Failed, " and ")
	}
	return platform.Sprintf("if %s went down, only %d of the %d votes for a quorum would be left%s. Nothing would be recovered,"+
		" and nodes with HA {guests} would be reset", nodes, r.Votes, r.VotesNeeded, why)
}
