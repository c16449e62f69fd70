package whatif

import (
	"maps"
	"slices"

	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// DrainRequest asks how a node can be emptied of all its running guests.
type DrainRequest struct {
	Node string
	// Running has the guests that run on the node, in HA or not.
	Running []ha.SID
	// Down has the services that have been stopped for their move, and are placed as if they ran.
	Down []ha.SID
	// Moving has the targets of the guests that are already being moved.
	Moving map[ha.SID]string
	// Stop has the guests that are shut down instead of being moved. It may name guests of other nodes.
	Stop []ha.SID
	// CopyDisks allows moves that copy local disks.
	CopyDisks bool
	// Restart has the VMs that are moved with a shutdown instead of live. It may name guests of other nodes.
	Restart []ha.SID
	// Avoid has the nodes to which a move of each guest has failed.
	Avoid map[ha.SID][]string
	// Accept has the names of the objections that the administrator has overruled.
	Accept []string
}

// Way is how a guest leaves a node that is drained. Scripts read it.
type Way string

// The ways.
const (
	Live    Way = "live"    // a VM is migrated while it runs
	Restart Way = "restart" // the guest is shut down, and started on its target
	Stop    Way = "stop"    // the guest is shut down, and started again when the node returns
)

// Departure says how one guest leaves a node. Scripts read its JSON form.
type Departure struct {
	SID     ha.SID `json:"sid"`
	Managed bool   `json:"ha"`
	Way     Way    `json:"way"`
	Target  string `json:"target,omitempty"`
	// Copies has the local storages whose disks the move copies.
	Copies []string `json:"copies,omitempty"`
	// Blocked is why the guest cannot leave, or "". It does not name the guest.
	Blocked string `json:"blocked,omitempty"`
	// Objection is the name with which Blocked can be overruled, or "".
	Objection string `json:"objection,omitempty"`
	// NeedsRestart means that a blocked VM could be moved with a shutdown.
	NeedsRestart bool `json:"needs_restart,omitempty"`
	// LocalDisks means that the guest has local disks, which may be replicated to the target.
	LocalDisks bool `json:"-"`
}

// Drain is the prediction for a [DrainRequest].
type Drain struct {
	Guests []Departure // sorted
	// Problems are a lack of memory on a target, which is fatal, the accepted objections, and the risks of the moves.
	Problems []Problem
	// StartAtBoot has the stopped guests outside HA that the node's next boot will start.
	StartAtBoot []ha.SID
}

// Drain computes where the guests of a node would go. As in a real drain, the services leave first, and the other guests
// are placed around them. For that they count as services too, so that the master's own placement chooses all targets.
func (s *Model) Drain(request DrainRequest) (*Drain, error) {
	terms := moveTerms{restart: request.Restart, avoid: request.Avoid, copyDisks: request.CopyDisks, accept: request.Accept}
	return s.withRestartAdvice(terms, func(m *Model) (*Drain, error) { return m.drain(request) })
}

func (s *Model) drain(request DrainRequest) (*Drain, error) {
	leaving := s.leaving(request)
	services := slices.DeleteFunc(slices.Clone(leaving), s.terms.unforced)
	isMixed := len(services) > 0 && len(services) < len(leaving)
	var ofServices evacuation
	if isMixed {
		var err error
		if ofServices, err = s.evacuation(request, services); err != nil {
			return nil, err
		}
		maps.Copy(ofServices.targets, request.Moving)
		request.Moving = ofServices.targets
	}
	all, err := s.evacuation(request, leaving)
	if err != nil {
		return nil, err
	}
	targets, problems := all.targets, all.problems
	if isMixed {
		for _, sid := range services {
			targets[sid], problems[sid] = ofServices.targets[sid], ofServices.problems[sid]
		}
	}
	drain := &Drain{StartAtBoot: s.startAtBoot(request)}
	for _, p := range problems[""] {
		if p.Kind == Memory || p.Kind == LowMemory || p.Kind == Unsure {
			drain.Problems = append(drain.Problems, p)
		}
	}
	for _, sid := range leaving {
		d, risks := s.departure(sid, request, targets[sid], problems[sid])
		drain.Guests = append(drain.Guests, d)
		drain.Problems = append(drain.Problems, risks...)
	}
	return drain, nil
}

// departure judges how a guest leaves, given the target and the problems that the simulation has found for it. Unless the
// guest is blocked, it also returns the accepted objections and the other risks.
func (s *Model) departure(sid ha.SID, request DrainRequest, target string, problems []Problem) (d Departure, risks []Problem) {
	d = Departure{SID: sid, Managed: s.manages(sid), Way: Stop}
	if !slices.Contains(request.Stop, sid) {
		d.Way, d.Target = s.terms.wayOf(sid), target
	}
	s.addDisks(&d, request.Node)
	d.Blocked = s.whyBlocked(d, problems)
	if d.Blocked != "" || d.Way == Stop {
		return d, nil
	}
	risks = s.terms.block(&d, slices.Concat(s.objectToMove(&d, request.Node, true), s.objectToWayBack(&d, request.Node)))
	for _, p := range problems {
		if isRisk := p.Kind == AtRisk || p.Kind == Unsure; isRisk && p.Name == "" && d.Blocked == "" {
			risks = append(risks, p)
		}
	}
	return d, risks
}

// evacuation is the result of one simulated maintenance. The problems of the whole cluster have the key "".
type evacuation struct {
	targets  map[ha.SID]string
	problems map[ha.SID][]Problem
}

func (s *Model) evacuation(request DrainRequest, leaving []ha.SID) (evacuation, error) {
	e := evacuation{targets: map[ha.SID]string{}, problems: map[ha.SID][]Problem{}}
	report, err := s.withServices(request, leaving).Maintain(request.Node)
	if err != nil {
		return e, err
	}
	for _, change := range report.Services {
		if change.To != request.Node {
			e.targets[change.SID] = change.To
		}
	}
	for _, p := range report.Problems {
		e.problems[p.SID] = append(e.problems[p.SID], p)
	}
	return e, nil
}

func (t moveTerms) wayOf(sid ha.SID) Way {
	if sid.Type() == "vm" && !t.restarts(sid) {
		return Live
	}
	return Restart
}

// manages reports whether HA manages a guest.
func (s *Model) manages(sid ha.SID) bool {
	config, configured := s.services[sid]
	return configured && config.State != ha.RequestIgnored
}

func (s *Model) hasFailed(sid ha.SID) bool {
	entry := s.status.ServiceStatus[sid]
	return entry != nil && entry.State == ha.Error
}

// leaving returns the guests that a drain has to move or stop, sorted. It includes the services that are about to start,
// and leaves out those that HA is stopping anyway.
func (s *Model) leaving(request DrainRequest) (sids []ha.SID) {
	for _, sid := range request.Running {
		if !s.manages(sid) || s.hasFailed(sid) || slices.Contains(request.Down, sid) {
			sids = append(sids, sid)
		}
	}
	for sid, config := range s.services {
		if config.Node == request.Node && config.State == ha.RequestStarted && !s.hasFailed(sid) {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return slices.Compact(sids)
}

// withServices returns a model in which every guest that is to be moved is a running service, and every guest that is to
// be shut down is stopped.
func (s *Model) withServices(request DrainRequest, leaving []ha.SID) *Model {
	m := *s
	m.status, m.homes, m.load.Guests = s.status.Clone(), maps.Clone(s.homes), maps.Clone(s.load.Guests)
	m.guestSizes = maps.Clone(s.guestSizes)
	services := maps.Clone(s.services)
	for _, sid := range leaving {
		entry := &ha.ServiceStatus{State: ha.Started, Node: request.Node, UID: "drain-" + string(sid), Running: true, Guarded: true}
		config := ha.ServiceConfig{State: ha.RequestStarted, Node: request.Node, Group: s.services[sid].Group, Failback: true, MaxRelocate: 1}
		switch target := request.Moving[sid]; {
		case slices.Contains(request.Stop, sid):
			entry.State, entry.Running, config.State = ha.Stopped, false, ha.RequestStopped
		case target != "":
			entry.State, entry.Running, entry.Target = ha.Migrate, false, target
		case s.manages(sid) && !slices.Contains(request.Down, sid):
			if own := m.status.ServiceStatus[sid]; own != nil { // a drain repeats a failed move by a command, without a pause
				own.FailedMoves = placement.WithoutPause(own.FailedMoves, s.now)
			}
			continue
		}
		lazymap.Set(&services, sid, config)
		lazymap.Set(&m.homes, sid, config)
		lazymap.Set(&m.status.ServiceStatus, sid, entry)
		m.load.Guests, m.guestSizes = markRunning(m.load.Guests, sid), markRunning(m.guestSizes, sid)
	}
	awaitsTarget := func(sid ha.SID) bool { return !s.terms.unforced(sid) && request.Moving[sid] == "" }
	if !slices.ContainsFunc(leaving, awaitsTarget) {
		m.plainMaster = "" // no target is left to the Perl master
	}
	// A cluster without HA resources has no master that would have kept the states of the nodes.
	for node, member := range s.members {
		if member.Online && (m.status.NodeStatus[node] == "" || !s.hasMaster()) {
			lazymap.Set(&m.status.NodeStatus, node, ha.NodeOnline)
		}
	}
	m.configure(Config{Services: services, Rules: s.rules, Groups: s.groups})
	return &m
}

// markRunning corrects the figures of pvestatd, which may not have reported a guest since its start.
func markRunning(guests map[ha.SID]usage.Service, sid ha.SID) map[ha.SID]usage.Service {
	if g, known := guests[sid]; known {
		g.State, g.Running = ha.RequestStarted, true
		guests[sid] = g
	}
	return guests
}

func (s *Model) addDisks(d *Departure, from string) {
	if d.Target == "" || s.needs == nil {
		return
	}
	disks := s.needs.LocalDisks(d.question(from))
	d.LocalDisks, d.Copies = disks.Any, disks.Copied
}

// whyBlocked returns why a guest cannot leave in its way, or "". problems are those that the simulation has found for it.
func (s *Model) whyBlocked(d Departure, problems []Problem) string {
	if d.Managed && s.hasFailed(d.SID) {
		return "runs although it is in state error, in which HA neither moves nor stops it"
	}
	if d.Way == Stop {
		return ""
	}
	// A Perl master repeats a move that has failed, and never tries another target.
	perlMoves := !s.terms.unforced(d.SID) && s.plainMaster != ""
	for _, p := range problems {
		if p.Kind.Fatal() && p.Kind != AtRisk || p.Kind == Detour && perlMoves {
			return p.Text
		}
	}
	if d.Target == "" {
		return "cannot move: no other node would take it"
	}
	return ""
}

func (s *Model) startAtBoot(request DrainRequest) (sids []ha.SID) {
	if s.needs == nil {
		return nil
	}
	for sid, g := range s.load.Guests {
		isStopped := g.Node == request.Node && !s.manages(sid) && !slices.Contains(request.Running, sid)
		if isStopped && s.needs.StartsAtBoot(sid, g.Node) {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// StoragesOf returns the storages that a guest on a node needs in order to start.
func (s *Model) StoragesOf(sid ha.SID, node string) []string {
	if s.needs == nil {
		return nil
	}
	return s.needs.Storages(sid, node, false)
}
