package feasible

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Scope says what a [Survey] covers.
type Scope struct {
	Status *ha.ManagerStatus
	Online func(node string) bool
	// Allowed reports whether the rules let a service run on a node.
	Allowed func(sid ha.SID, node string) bool
	// Thorough reads the configuration of every started guest. Otherwise one is read only if a fault may affect the
	// guest, and at most [StandbySample] for the faults of other nodes than its own.
	Thorough bool
	// OutOfTime ends the reading of configurations. It may be nil.
	OutOfTime func() bool
}

// StandbySample is the limit of [Scope.Thorough].
const StandbySample = 1000

// Survey is the state of what the services need. Every report of such faults is based on it.
type Survey struct {
	Faults []Fault // sorted by service
	Gaps   []Gap
}

// survey is a [Survey] in progress.
type survey struct {
	*Cluster
	Scope
	Survey
	online  []string // sorted
	suspect []string // those of them that have a fault
}

// Survey examines the services on the online nodes.
func (c *Cluster) Survey(scope Scope) Survey {
	s := &survey{Cluster: c, Scope: scope}
	for _, node := range slices.Sorted(maps.Keys(scope.Status.NodeStatus)) {
		if !scope.Online(node) {
			continue
		}
		s.online = append(s.online, node)
		if c.hasAnyFault(node) {
			s.suspect = append(s.suspect, node)
		}
	}
	var started []Question
	for _, sid := range slices.Sorted(maps.Keys(scope.Status.ServiceStatus)) {
		service := scope.Status.ServiceStatus[sid]
		if !scope.Online(service.Node) {
			continue
		}
		s.examineReplication(sid, service.Node)
		if service.State == ha.Started {
			s.examineRunState(sid, service.Node)
		}
		if service.State == ha.Started || service.State == ha.Migrate || service.State == ha.Relocate {
			started = append(started, Question{SID: sid, From: service.Node, To: service.Node})
		}
	}
	for _, q := range started {
		s.examineOwnNode(q)
	}
	s.examineStandbyNodes(started)
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.SID, b.SID) })
	return s.Survey
}

// isLoaded reports whether a service can be examined without reading a file.
func (s *survey) isLoaded(sid ha.SID) bool { return sid.Guestless() || s.configs[sid] != nil }

func (s *survey) outOfTime() bool { return s.OutOfTime != nil && s.OutOfTime() }

func (s *survey) examineOwnNode(q Question) {
	suspect := slices.Contains(s.suspect, q.From)
	if suspect && !s.isLoaded(q.SID) && s.outOfTime() {
		s.noteGap(q.SID, Gap{Kind: UnreadGuests, Node: q.From, Why: "its files could not be read in time"})
		return
	}
	if suspect {
		for _, f := range s.localFaults(q.SID, q.From) {
			f.Everywhere = f.Kind.OfLink() && s.downEverywhere(f.Name) && !f.Detached
			s.Faults = append(s.Faults, f)
		}
	}
	if s.Thorough {
		s.noteUnknownDependencies(q)
	} else {
		s.noteSilentNode(q)
	}
}

// downEverywhere reports whether a bridge lacks its link on several nodes, and is not known to have it on any.
func (s *survey) downEverywhere(bridge string) bool {
	down := 0
	for _, node := range s.online {
		switch s.linkOn(node, bridge).State {
		case Working:
			return false
		case Failed:
			down++
		case Unchecked, Unreported:
		}
	}
	return down > 1
}

func (s *survey) examineStandbyNodes(started []Question) {
	sampled := 0
	for _, q := range started {
		for _, node := range s.suspect {
			if node == q.From || s.Status.NodeStatus[node] != ha.NodeOnline || !s.Allowed(q.SID, node) {
				continue
			}
			if !s.isLoaded(q.SID) {
				if !s.Thorough && sampled >= StandbySample || s.outOfTime() {
					s.noteGap(q.SID, Gap{Kind: UnreadStandby, Node: node, Why: platform.Text("only {'ha-manager doctor'} reads the files of so many")})
					continue
				}
				sampled++
			}
			s.Faults = append(s.Faults, s.standbyFaults(Question{SID: q.SID, From: q.From, To: node})...)
		}
	}
}

// standbyFaults returns what a service has now and would lack after a recovery to the node q.To. It returns nothing if
// the service could not start there in any case.
func (c *Cluster) standbyFaults(q Question) (faults []Fault) {
	here := c.Dependencies(Question{SID: q.SID, From: q.From, To: q.From})
	for _, d := range c.Dependencies(q) {
		lacksItNow := slices.ContainsFunc(here, func(own Dependency) bool { return own.Same(d) && own.Fault != "" && !own.Detached })
		if d.Fault == "" || d.Local || lacksItNow {
			continue
		}
		f := d.fault(q.SID, q.To)
		f.Kind = StandbyNoLink
		if d.Subject == Storage {
			f.Kind = StandbyNoStorage
		}
		faults = append(faults, f)
	}
	if faults == nil || q.SID.Guestless() {
		return faults
	}
	lasting := func(r Reason) bool {
		return r.Verdict == No && r.Rule != Refusals[storageInactive].Name && r.Subject != Network
	}
	if slices.ContainsFunc(c.Ask(q).Reasons, lasting) {
		return nil
	}
	return faults
}
