package whatif

import (
	"fmt"
	"strings"

	"pveha/crm/feasible"
	"pveha/crm/rationale"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Explain explains why a service is where it is, and on which nodes its guest could start.
func (s *Model) Explain(sid ha.SID) (*rationale.Explanation, error) {
	e, err := newWorld(s).explainer().Explain(sid)
	if err != nil || s.needs == nil {
		return e, err
	}
	home, origin := s.services[sid].Node, s.status.UnstartedOf(sid).Origin
	for i, v := range e.Nodes {
		answer := s.needs.Ask(feasible.Question{SID: sid, From: home, To: v.Node, Origin: origin})
		e.Nodes[i].Start = &answer
		if v.Node == e.Choice && v.Node != home {
			moved := s.needs.Ask(feasible.Question{SID: sid, From: home, To: v.Node, Way: feasible.Migration, Origin: origin})
			if moved.Verdict == feasible.No && e.State == ha.Started {
				e.Notes = append(e.Notes, fmt.Sprintf("the move to '%s' will fail: %s", v.Node, strings.Join(moved.Why(), ", and ")))
			}
		}
	}
	if lock := s.needs.Lock(sid, home); lock != "" && awaitsLRM(s.status.ServiceStatus[sid]) {
		e.Because = append(e.Because, platform.Sprintf("its {guest} is locked (%s): the order may wait until the lock is gone", lock))
	}
	return e, nil
}

// awaitsLRM reports whether the master waits for the result of a command.
func awaitsLRM(s *ha.ServiceStatus) bool {
	return s.State == ha.Started && !s.Running || s.State == ha.RequestStop || s.Target != ""
}
