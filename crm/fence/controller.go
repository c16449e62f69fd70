package fence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// ControllerEnv is the environment of a Controller.
type ControllerEnv interface {
	Agents
	ha.Journal
	NodeName() string
	Now() ha.Epoch
	Monotonic() ha.Instant
}

// Controller switches nodes off with their fence devices, and on again. None of its methods
// waits: each collects the answers that are there, and starts the next agents.
type Controller struct {
	env     ControllerEnv
	guard   *Guard
	jobs    map[string]*job
	queries map[string]powerQuery
	records map[string]ha.FenceRecord // changed since TakeRecords
}

// Outcome is how far the devices of a node have got.
type Outcome int

// The outcomes.
const (
	Pending   Outcome = iota // no device has confirmed, and not all have failed
	Confirmed                // every part of one device says that the node is off
	Failed                   // every device has failed at least once; a retry may still confirm
)

// NewController returns a controller that has nothing to do.
func NewController(env ControllerEnv, guard *Guard) *Controller {
	return &Controller{env: env, guard: guard, jobs: map[string]*job{}, queries: map[string]powerQuery{}, records: map[string]ha.FenceRecord{}}
}

// Begin prepares to switch off a node, which must have devices. No answer from before
// counts. planned means that the node had announced its shutdown: if it is off already, it
// will not be switched on.
func (s *Controller) Begin(node string, cfg Config, planned bool) {
	next := &job{Controller: s, node: node, options: cfg.FenceOptions, levels: cfg.levelsInUse(node), planned: planned, wanted: true}
	next.lastResort = cfg.lastResort
	if last := s.jobs[node]; last != nil {
		last.cancel()
		next.switched = last.switched
		next.ordered = last.ordered
	}
	s.jobs[node] = next
	s.cancelQuery(node)
}

// ForbidSwitching makes the devices of a node fail if they find it on, until the next Begin.
func (s *Controller) ForbidSwitching(node string) { s.jobs[node].onlyQuery = true }

// Running reports whether Begin was called for a node, and neither Stop nor End since.
func (s *Controller) Running(node string) bool { return s.jobs[node] != nil && s.jobs[node].wanted }

// RunningAs is like Running, and also requires that Begin had the same kind of configuration. So what an unproven
// connection has done as a last resort never counts for another fencing.
func (s *Controller) RunningAs(node string, cfg Config) bool {
	return s.Running(node) && s.jobs[node].lastResort == cfg.lastResort
}

// PowerOff takes the next steps to switch off a node after Begin. Nothing else switches a node
// off, so the caller can check before each step that this is still right.
func (s *Controller) PowerOff(node string) Outcome { return s.jobs[node].switchOff() }

// FoundOn reports whether every part of the device that has confirmed "off" said "on" at first.
func (s *Controller) FoundOn(node string) bool { return s.Running(node) && s.jobs[node].foundOn }

// WasOrderedOff reports whether a device has got the order to switch off a node since the last End. It may still act on that, even
// if its agent has failed or was killed.
func (s *Controller) WasOrderedOff(node string) bool {
	return s.jobs[node] != nil && s.jobs[node].ordered
}

// Exhausted reports whether every try to switch off a node has failed since Begin.
func (s *Controller) Exhausted(node string) bool { return s.Running(node) && s.jobs[node].exhausted() }

// Stop stops switching off a node, and drops what its devices have confirmed.
func (s *Controller) Stop(node string) {
	if !s.Running(node) {
		return
	}
	j := s.jobs[node]
	j.cancel()
	j.wanted = false
	if j.step.UnderWay() {
		j.log(ha.LevelNotice, "fencing: stopped device '%s' of node '%s' while %s", j.device.Device, node, j.step)
		j.enter(ha.FenceInterrupted)
	}
}

// End releases a node that no longer has to be off, and takes the next steps to power it on if the
// options ask for that. The caller repeats it while the node is among Nodes.
func (s *Controller) End(node string) {
	s.Stop(node)
	j := s.jobs[node]
	if j == nil {
		return
	}
	j.ordered = false
	if j.switchOn() {
		delete(s.jobs, node)
	}
}

// Nodes returns the nodes from their Begin until they are switched on again, sorted.
func (s *Controller) Nodes() []string { return slices.Sorted(maps.Keys(s.jobs)) }

// PendingRecord returns the record of a node that TakeRecords would return, or zero.
func (s *Controller) PendingRecord(node string) ha.FenceRecord { return s.records[node] }

// TakeRecords returns the records that have changed since the last call, by node.
func (s *Controller) TakeRecords() map[string]ha.FenceRecord {
	records := s.records
	s.records = map[string]ha.FenceRecord{}
	return records
}
