package fence

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// inquiry asks all devices of a node for its power state, once for each time that it is lost.
// That harms no node, so it needs no delay. A device that fails here is no news: it gets its
// turn after the delay.
type inquiry []question

type question struct {
	device hacfg.FenceLevel
	runs   []Run // by part
}

// FindsOff takes the next step to learn whether a node is off already. If it is, the switch is
// as after Begin and an Off that was confirmed.
func (s *Switch) FindsOff(node string, cfg Config) bool {
	if s.Begun(node) {
		return s.jobs[node].step == ha.FenceOff
	}
	questions, asked := s.inquiries[node]
	if !asked {
		for _, device := range cfg.Levels(node) {
			questions = append(questions, question{device, s.startAgents(node, device, Status, cfg.Timeout)})
		}
		s.inquiries[node] = questions
	}
	for _, q := range questions {
		answers, ended := collect(q.runs)
		if ended && !slices.ContainsFunc(answers, func(a Answer) bool { return a.Err != nil || a.Fabric || !a.Off }) {
			s.Begin(node, cfg, false)
			j := s.jobs[node]
			j.device, j.step = q.device, ha.FenceAsking
			return j.proceed(answers) == nil
		}
	}
	return false
}

// ForgetInquiries drops the inquiries of all nodes but those to keep.
func (s *Switch) ForgetInquiries(keep func(node string) bool) {
	for node := range s.inquiries {
		if !keep(node) {
			s.endInquiry(node)
			delete(s.inquiries, node)
		}
	}
}

// endInquiry kills the agents of an inquiry. The node is not asked again.
func (s *Switch) endInquiry(node string) {
	for _, q := range s.inquiries[node] {
		for _, run := range q.runs {
			run.Cancel()
		}
	}
	s.inquiries[node] = nil
}
