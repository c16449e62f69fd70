package perlcrm

import (
	"slices"
	"strings"

	"pveha/internal/ha"
)

// service is one service in a step.
type service struct {
	*ha.ServiceStatus
	m      *manager
	log    logger
	sid    ha.SID
	config ha.ServiceConfig // of a service that is not configured any more: disabled
	result *ha.Result       // of its order, as its LRM reported it; nil for none
}

func (m *manager) service(sid ha.SID) *service {
	s := &service{ServiceStatus: m.services[sid], m: m, log: loggerOf(m.env, sid), sid: sid}
	var ok bool
	if s.config, ok = m.configured[sid]; !ok {
		s.config.State = ha.RequestDisabled
		if s.State != ha.Stopped { // a stopped one has no node without its configuration
			s.config.Node = s.Node
		}
	}
	if result, ok := m.results[s.UID]; ok && s.UID != "" {
		s.result = &result
	}
	return s
}

// enter replaces the whole entry, and makes it a new order.
func (s *service) enter(next ha.ServiceStatus) {
	if s.m.cfg.OnChange != nil {
		s.m.cfg.OnChange(s.sid, s.State, next.State)
	}
	next.UID = s.m.cfg.NewUID(next.State)
	*s.ServiceStatus = next
}

// param is a value given with a change of state. It is shown in the log line.
type param struct{ key, value string }

func onNode(node string) param   { return param{"node", node} }
func toTarget(node string) param { return param{"target", node} }

// move changes the state of a service. It keeps only its node, failed nodes and maintenance node, and sets
// what the params give, which must be in the order of their keys.
func (s *service) move(to ha.ServiceState, params ...param) {
	from, shown := s.State, []string{}
	next := ha.ServiceStatus{State: to, Node: s.Node, FailedNodes: s.FailedNodes, MaintenanceNode: s.MaintenanceNode}
	for _, p := range params {
		switch p.key {
		case "node":
			next.Node = p.value
		case "target":
			next.Target = p.value
		case "timeout":
			next.Timeout = p.value
		case "migrate-options":
			next.MigrateOptions = ha.MigrateOptions(p.value)
		}
		shown = append(shown, p.key+" = "+p.value)
	}
	s.enter(next)
	s.m.placer.recount(s.sid)
	detail := ""
	if len(shown) > 0 {
		detail = "  (" + strings.Join(shown, ", ") + ")"
	}
	s.log(ha.LevelInfo, "service '%s': state changed from '%s' to '%s'%s", s.sid, from, to, detail)
}

// step takes a service through at most one step of its lifecycle, and freezes it if its LRM restarts.
func (s *service) step() {
	if s.Node == "" { // it is configured again
		s.Node = s.config.Node
	}
	switch s.State {
	case ha.Stopped:
		s.stepStopped()
	case ha.Started:
		s.stepStarted()
	case ha.RequestStart:
		s.stepRequestStart()
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		s.stepMoving()
	case ha.Fence: // the manager continues from here
	case ha.Recovery:
		s.stepRecovery()
	case ha.RequestStop:
		s.stepRequestStop()
	case ha.Freeze:
		if s.m.modes[s.Node] == ha.ModeActive {
			s.move(s.wanted())
		}
	case ha.Error:
		if s.config.State == ha.RequestDisabled {
			s.FailedNodes = nil
			s.move(ha.Stopped)
		}
	default:
		s.log(ha.LevelErr, "unknown service state '%s'", s.State)
	}
	if s.m.modes[s.Node] == ha.ModeRestart && slices.Contains([]ha.ServiceState{ha.Started, ha.Stopped, ha.RequestStop}, s.State) {
		s.move(ha.Freeze)
	}
}

// wanted is the state of the service after it was moved, recovered or unfrozen.
func (s *service) wanted() ha.ServiceState {
	if s.config.State == ha.RequestStarted {
		return ha.Started
	}
	return ha.RequestStop
}

func (s *service) stepStopped() {
	if s.Node != s.config.Node { // when a node is fenced during a migration, the guest may be on either
		s.logFixup()
		s.Node = s.config.Node
	}
	switch {
	case s.Cmd != nil && s.obey(), s.config.State == ha.RequestDisabled:
	case s.m.nodes.lost(s.Node) && s.m.nodes.state(s.Node) != ha.NodeMaintenance:
		s.move(ha.Fence)
	case s.config.State == ha.RequestStarted:
		s.move(ha.RequestStart, onNode(s.Node))
	case s.config.State != ha.RequestStopped:
		s.logUnknownRequest()
	}
}

func (s *service) logFixup() {
	s.log(ha.LevelInfo, "fixup service '%s' location (%s => %s)", s.sid, s.Node, s.config.Node)
}

func (s *service) logUnknownRequest() {
	s.log(ha.LevelErr, "service '%s' - unknown state '%s' in service configuration", s.sid, s.config.State)
}

func (s *service) stepRequestStart() {
	if s.m.placer.settings.RebalanceOnStart {
		if node := s.choose(best); node != s.Node { // also if no node is allowed
			s.log(ha.LevelInfo, "service %s: re-balance selected new node %s for startup", s.sid, node)
			s.move(ha.RequestStartBalance, onNode(s.Node), toTarget(node))
			return
		}
		s.log(ha.LevelInfo, "service %s: re-balance selected current node %s for startup", s.sid, s.Node)
	}
	s.move(ha.Started, onNode(s.Node))
}

func (s *service) choose(pref preference) string {
	return s.m.placer.choose(s.sid, s.config.Failback, pref)
}

func (s *service) stepMoving() {
	switch {
	case s.result == nil:
	case s.result.ExitCode == ha.ExitSuccess:
		s.move(s.wanted(), onNode(s.Target))
		return
	case s.result.ExitCode == ha.ExitWrongNode:
		s.log(ha.LevelErr, "service '%s' - migration failed: service registered on wrong node!", s.sid)
		s.move(ha.Error)
	case s.result.ExitCode == ha.ExitIgnored:
		s.log(ha.LevelInfo, "service '%s' - rebalance-on-start request ignored - service already running", s.sid)
		s.move(s.wanted(), onNode(s.Node))
	default:
		s.log(ha.LevelErr, "service '%s' - migration failed (exit code %d)", s.sid, s.result.ExitCode)
		s.move(s.wanted(), onNode(s.Node))
		return
	}
	s.fenceIfLost()
}

func (s *service) stepRequestStop() {
	switch {
	case s.result == nil:
		s.fenceIfLost()
	case s.result.ExitCode == ha.ExitSuccess:
		s.move(ha.Stopped)
	default:
		s.log(ha.LevelErr, "service '%s' stop failed (exit code %d)", s.sid, s.result.ExitCode)
		s.move(ha.Error)
	}
}

func (s *service) fenceIfLost() {
	if s.m.nodes.lost(s.Node) {
		s.move(ha.Fence)
	}
}

// removableLocks are the guest locks that the reset of a node makes void.
var removableLocks = []string{"backup", "mounted", "migrate", "clone", "rollback", "snapshot", "snapshot-delete", "suspending", "suspended"}

// stepRecovery finds a new node for a service whose node was fenced.
func (s *service) stepRecovery() {
	fenced := s.Node
	if s.config.Node != fenced { // the guest had left before its node died
		s.logFixup()
		s.move(s.wanted(), onNode(s.config.Node))
		return
	}
	node := s.choose(best)
	switch node {
	case "":
		s.log(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed, no recovery node found", s.sid, fenced)
		if s.config.State == ha.RequestDisabled {
			s.FailedNodes = nil
			s.move(ha.Stopped)
		}
		return
	case fenced:
		s.log(ha.LevelInfo, "recover service '%s' to previous failed and fenced node '%s' again", s.sid, node)
	default:
		s.log(ha.LevelInfo, "recover service '%s' from fenced node '%s' to node '%s'", s.sid, fenced, node)
	}
	if err := s.steal(node); err != nil {
		s.log(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed: %v", s.sid, fenced, err)
		return
	}
	if cfg, ok := s.m.configured[s.sid]; ok {
		cfg.Node = node
		s.m.configured[s.sid] = cfg
	}
	s.move(s.wanted(), onNode(node))
}

// steal moves the guest's configuration to a node, without the locks that would prevent its start there.
func (s *service) steal(to string) error {
	s.m.lock.Progress()
	lock, err := s.m.env.RemoveLocks(s.sid, removableLocks, s.Node)
	if lock != "" {
		s.log(ha.LevelWarning, "removed leftover lock '%s' from recovered service '%s' to allow its start.", lock, s.sid)
	}
	if err != nil {
		return err
	}
	return s.m.env.Steal(s.sid, s.Node, to)
}
