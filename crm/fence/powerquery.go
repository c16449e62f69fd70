package fence

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// powerQuery asks all devices of a node for its power state, once each time the node is lost. A
// query is harmless, so it needs no delay. A failure is not reported, because the device is tried
// again after the delay.
type powerQuery []deviceQuery

type deviceQuery struct {
	device hacfg.FenceLevel
	runs   []AgentRun // by part
}

// QueryPower takes the next step to learn whether a node is off already. If it is, the controller is
// as after Begin and a PowerOff that was confirmed.
func (s *Controller) QueryPower(node string, cfg Config) bool {
	if s.Running(node) {
		return s.RunningAs(node, cfg) && s.jobs[node].step == ha.FenceOff
	}
	questions, asked := s.queries[node]
	if !asked {
		for _, device := range cfg.levelsInUse(node) {
			questions = append(questions, deviceQuery{device, s.startAgents(node, device, Status, cfg.Timeout)})
		}
		s.queries[node] = questions
	}
	for _, q := range questions {
		answers, ended := collect(q.runs)
		isInUse := slices.ContainsFunc(cfg.levelsInUse(node), func(level hacfg.FenceLevel) bool { return level.Device == q.device.Device })
		if ended && isInUse && allPoweredOff(answers) {
			s.Begin(node, cfg, false)
			j := s.jobs[node]
			j.device, j.step = q.device, ha.FenceAsking
			return j.proceed(answers) == nil
		}
	}
	return false
}

// allPoweredOff reports whether every part of a device says that it has cut the node's power.
func allPoweredOff(answers []Answer) bool {
	return !slices.ContainsFunc(answers, func(a Answer) bool { return a.Err != nil || a.Fabric || !a.Off })
}

// CancelQueries drops the queries of all nodes but those to keep.
func (s *Controller) CancelQueries(keep func(node string) bool) {
	for node := range s.queries {
		if !keep(node) {
			s.cancelQuery(node)
			delete(s.queries, node)
		}
	}
}

// cancelQuery kills the agents of a query. The node is not asked again.
func (s *Controller) cancelQuery(node string) {
	for _, q := range s.queries[node] {
		for _, run := range q.runs {
			run.Cancel()
		}
	}
	s.queries[node] = nil
}
