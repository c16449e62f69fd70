package lrm_test

import "pveha/internal/ha"

// fakeInsides is how the guests are inside.
type fakeInsides struct {
	agentAnswers map[ha.SID]bool
}

func (f *fakeInsides) AgentAnswers(sid ha.SID) bool { return f.agentAnswers[sid] }
