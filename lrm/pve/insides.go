package pve

import "pveha/internal/ha"

// Probe looks into the guests of the local node, in the background.
type Probe interface {
	// AgentAnswers is that of [lrm.Insides].
	AgentAnswers(sid ha.SID) bool
	// Changed is readable when an agent that was asked for has answered.
	Changed() <-chan struct{}
}

// AgentAnswers implements [lrm.Insides].
func (l *LRM) AgentAnswers(sid ha.SID) bool { return l.probe != nil && l.probe.AgentAnswers(sid) }
