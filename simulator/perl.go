package simulator

import (
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// Daemons makes the daemons of another stack than the product, and executes the orders of its LRMs.
type Daemons struct {
	CRM     func(env crm.Env, cfg crm.Config) CRM
	LRM     func(env lrm.Env, agent Agent) LRM
	Execute func(env action.Env, agent Agent, o action.Command, cfg ha.ServiceConfig, configured bool) action.Outcome
}

// Agent handles the guests for such a stack, which may also ask whether one runs.
type Agent interface {
	action.Agent
	Running(sid ha.SID) (bool, error)
}

// CRM is what the simulation uses of a [crm.CRM].
type CRM interface {
	Iterate() (alive bool, err error)
	RequestShutdown()
	State() ha.CRMState
}

// LRM is what the simulation uses of an [lrm.LRM].
type LRM interface {
	Iterate() (alive bool, err error)
	RequestShutdown()
	State() ha.LRMState
	Mode() ha.LRMMode
}

// readFailureEndsLRM reports whether the Perl stack's LRM would exit now. If it was told to
// stop, is handing over its services and cannot read the manager status, it exits at
// once, even if guests still run. (pve-ha-go waits for the file system. Without a request to
// stop, the original simulator aborts at this point.)
func (s *supervisor) readFailureEndsLRM(n *node) bool {
	return s.asPerl() && s.skip["lrm"] == 0 &&
		n.lrm.State() == ha.LRMMaintenance && !n.cfsRW &&
		(n.lrmRestart || n.shutdown != "")
}
