package sim

import "pveha/internal/ha"

// bootSeconds is how long after the start of a guest its agent answers.
const bootSeconds = 8

// ailAgent is the action of "service SID fail" with which the agent of a guest is silent.
const ailAgent = "agent"

// beginLife notes that a guest has been started by this round or worker.
func (e *env) beginLife(sid ha.SID) {
	lrm := e.node.lrmEnv
	if lrm.started == nil {
		lrm.started = map[ha.SID]ha.Epoch{}
	}
	lrm.started[sid] = e.now + ha.Epoch(e.spent)
}

// AgentAnswers implements [lrm.Insides]. A guest that ran when the scenario began has booted.
func (e *env) AgentAnswers(sid ha.SID) bool {
	g := e.cluster.cfs.guests[sid]
	if g == nil || !e.node.running[sid] || sid.Type() != "vm" || !e.Traits(sid).Agent || g.failures[ailAgent] != 0 {
		return false
	}
	if start, known := e.started[sid]; known && e.Now() < start+bootSeconds {
		e.woken = true // it looks again in a second
		return false
	}
	return true
}
