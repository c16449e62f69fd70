package snapshot

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// Service is the status of a service.
type Service struct {
	SID    ha.SID
	Node   string // "" if unknown
	State  string
	Waits  bool             // it waits for a fencing confirmation
	Delay  Delay            // zero unless it is known to be delayed
	Status ha.ServiceStatus // record of the manager, empty if there is none; not running while it is down
	Config *ha.ServiceConfig
}

// Place returns the node as "status" shows it.
func (l Service) Place() string {
	if l.Node == "" {
		return "---"
	}
	return l.Node
}

// ServiceList returns all services: first those in the status of the manager, then
// those that are only configured. Both are sorted.
func (s *Snapshot) ServiceList() []Service {
	known := s.Manager.ServiceStatus
	var list []Service
	for _, sid := range slices.Sorted(maps.Keys(known)) {
		list = append(list, s.Service(sid))
	}
	for _, sid := range slices.Sorted(maps.Keys(s.Services)) {
		if known[sid] == nil {
			list = append(list, s.Service(sid))
		}
	}
	return list
}

// Service returns the status of one service.
func (s *Snapshot) Service(sid ha.SID) Service {
	line := Service{SID: sid}
	if config, ok := s.Services[sid]; ok {
		line.Config = &config
	}
	if status := s.Manager.ServiceStatus[sid]; status != nil {
		line.Node, line.Status = status.Node, *status
	} else if line.Config != nil {
		line.Node = line.Config.Node
	}
	if d := s.Alarms.Delays[sid]; !d.IfDown {
		line.Delay = d
	}
	waitsStopped := line.Delay.Holds() && s.service(sid, line.Node).isListedAsStopped()
	if line.Delay.Down || waitsStopped {
		line.Status.Running = false
	}
	line.State = VerboseState(line.Status, line.Config)
	if line.State == "starting" {
		line.State = startingIn(s.Manager.Cluster(), line.Status.State)
	}
	if line.State == "queued" && s.ManagerDamaged() {
		line.State = Unknown
	}
	if s.IsDisarmed() && s.Manager.Disarm.Mode == ha.DisarmIgnore {
		line.State = "ignore"
	}
	line.Waits = s.Manager.AwaitsConfirmation(sid)
	if line.Waits {
		line.State = AwaitsConfirmation
	}
	return line
}

// VerboseState returns the state of a service for display, which depends on the
// requested state.
func VerboseState(status ha.ServiceStatus, config *ha.ServiceConfig) string {
	switch {
	case config == nil:
		return "deleting"
	case config.State == ha.RequestIgnored:
		return "ignored"
	case config.Node == "":
		return "not found"
	case status.Raw != nil, status.Extra["state"] != nil:
		return "unknown"
	case status.State == "":
		return "queued"
	}
	state, asked := status.State, config.State
	switch {
	case state == ha.Stopped && asked == ha.RequestStarted:
		return "starting"
	case state == ha.Stopped && asked == ha.RequestDisabled:
		return "disabled"
	case state == ha.Started && !status.Running:
		return "starting"
	case state == ha.Started && (asked == ha.RequestStopped || asked == ha.RequestDisabled):
		return "stopping"
	case state == ha.Error && asked == ha.RequestDisabled:
		return "clearing error flag"
	}
	return string(state)
}

// DownReport says what a guest waits for.
type DownReport struct {
	Reason ha.WaitKind `json:"reason" doc:"What it waits for: lock/api/guest/node/guest-lists/agent-lock/store/stop/processes, or obstacle/disks/unfit if its node cannot start it. A later release may add others."`
	What   string      `json:"what,omitempty" doc:"The name of that lock, {guest} or node."`
	Since  int64       `json:"since" doc:"When it began to wait, in seconds since 1970, by the clock of its node."`
	Text   string      `json:"text" doc:"The reason in words."`
}

// DownReport returns what its guest waits for, or nil.
func (l Service) DownReport() *DownReport {
	if !l.Delay.Down {
		return nil
	}
	return &DownReport{Reason: l.Delay.For, What: l.Delay.What, Since: int64(l.Delay.Since), Text: "it waits " + l.Delay.String()}
}

// startingIn returns the state to show for a service that is to run and does not. From a shutdown of the
// cluster until its start, the master does not start it.
func startingIn(c *ha.Cluster, state ha.ServiceState) string {
	switch {
	case c.GoingDown() && state == ha.Started:
		return "stopping"
	case state == ha.Stopped && (c.GoingDown() || c != nil && c.Phase == ha.ClusterWaiting):
		return string(ha.Stopped)
	}
	return "starting"
}

// maxNamed is how many services or nodes a sentence names.
const maxNamed = 5

// SomeOf returns "vm:1, vm:2 and 7 more" and the like.
func SomeOf[S ~string](sids []S) string { return ha.Some(sids, maxNamed) }
