// Package snapshot reads the status files of the master and the LRMs, and tells what they mean for each
// node and service. Commands that show the cluster, or wait for it, all go by this.
package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/pmxcfsio"
)

// State has the content of all files that the status uses.
type State struct {
	Node      string
	Now       time.Time
	Quorate   bool
	Manager   *ha.ManagerStatus
	Services  map[ha.SID]ha.ServiceConfig
	Settings  *hacfg.Datacenter        // nil if not needed
	LRMs      map[string]*ha.LRMStatus // by node, for all nodes in the manager status
	Ignored   []cli.IgnoredRule        // rules that are not applied
	Doubt     string                   // why lost nodes may have quorum; "": they have none
	Online    map[string]bool          // of the members
	Alarms    doctor.Alarms
	Isolation *ha.Isolation // of this node; nil: it has not stopped its guests in place of a reset
	// Damaged are the status files that cannot be parsed. An empty status stands in for each.
	Damaged []*ha.StatusError
}

// ReadIntact is Read for a command that decides by them. It fails if one
// is damaged.
func ReadIntact(ctx context.Context, q *cli.Query) (*State, error) {
	s, err := Read(ctx, q)
	if err != nil {
		return nil, err
	}
	if len(s.Damaged) > 0 {
		return nil, s.Damaged[0]
	}
	return s, nil
}

// Read reads the files that the status uses. A damaged status file is noted, and the rest
// is read.
func Read(ctx context.Context, q *cli.Query) (*State, error) {
	s := &State{Node: q.Host.Node(), LRMs: map[string]*ha.LRMStatus{}}
	var err error
	if s.Quorate, err = q.Quorate(ctx); err != nil {
		return nil, err
	}
	if s.Manager, err = q.ManagerStatus(ctx); s.noteDamage(err) {
		s.Manager, err = nodesAlone(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	resources, err := q.Resources(ctx)
	if err != nil {
		return nil, err
	}
	if s.Services, err = q.Services(ctx, resources); err != nil {
		return nil, err
	}
	if s.Ignored, err = q.IgnoredRules(ctx); err != nil {
		return nil, err
	}
	s.Now = q.Clock.Now()
	if s.HasMaster() {
		if s.Settings, err = cli.ReadConfig(ctx, q, pmxcfsio.DatacenterFile, hacfg.ParseDatacenter); err != nil {
			return nil, err
		}
		if err := readDoubt(ctx, q, s); err != nil {
			return nil, err
		}
	}
	for _, node := range s.Nodes() {
		if s.LRMs[node], err = q.LRMStatus(ctx, node); s.noteDamage(err) {
			s.LRMs[node] = &ha.LRMStatus{}
		} else if err != nil {
			return nil, err
		}
	}
	readAlarms(ctx, q, s)
	if q.Machine != nil {
		s.Isolation = q.Machine(ctx).Isolation()
	}
	return s, nil
}

// The results of [Freshness].
const (
	FreshStatus = "active"
	OldStatus   = "old timestamp - dead?"
	DriftStatus = "detected time drift!"
)

// Freshness says what the age of a status means.
func Freshness(now time.Time, written ha.Epoch) string {
	switch age := now.Unix() - int64(written); {
	case age > doctor.MaxStatusAge:
		return OldStatus
	case age < -doctor.MaxStatusDrift:
		return DriftStatus
	}
	return FreshStatus
}

// Nodes returns the nodes in the status of the manager, sorted.
func (s *State) Nodes() []string {
	return slices.Sorted(maps.Keys(s.Manager.NodeStatus))
}

// HasMaster reports whether there is a master, or has been one.
func (s *State) HasMaster() bool {
	return s.Manager.MasterNode != "" && s.Manager.Timestamp != 0
}

// TimeLayout is the form in which "status" shows a time.
const TimeLayout = "Mon Jan _2 15:04:05 2006"

// Time formats the time of a status, in the zone of this node.
func (s *State) Time(written ha.Epoch) string {
	return time.Unix(int64(written), 0).In(s.Now.Location()).Format(TimeLayout)
}

// IsDisarmed reports whether HA is disarmed, or is being disarmed.
func (s *State) IsDisarmed() bool { return s.Manager.Disarm != nil }

// Master returns the text about the master.
func (s *State) Master() string {
	out := fmt.Sprintf("%s (%s, %s)", s.Manager.MasterNode, s.MasterState(), s.Time(s.Manager.Timestamp))
	if disarm := s.Manager.Disarm; disarm != nil {
		out += fmt.Sprintf(" - %s, resource mode: %s", disarm.State, disarm.Mode)
	}
	if crs := s.Settings.CRS; crs != nil && crs.Mode != "" && crs.Mode != hacfg.SchedulerBasic {
		out += fmt.Sprintf(" - %s load CRS", crs.Mode)
	}
	return out
}

// MasterState returns the state of the master. A master without services does not
// update its status, so an old one means "idle".
func (s *State) MasterState() string {
	state := Freshness(s.Now, s.Manager.Timestamp)
	if s.Quorate && state != FreshStatus && len(s.Services) == 0 {
		return "idle"
	}
	return state
}

// IsManaged tells whether there is an active master. It holds a watchdog.
func (s *State) IsManaged() bool {
	return s.HasMaster() && Freshness(s.Now, s.Manager.Timestamp) == FreshStatus
}

// LRMState returns the states of a node's LRM and of its watchdog.
func (s *State) LRMState(node string) (state, watchdog string) {
	lrm := s.LRMs[node]
	if lrm.Timestamp == 0 {
		return Unknown, ""
	}
	age := Freshness(s.Now, lrm.Timestamp)
	mode, inner := lrm.Mode, cmp.Or(lrm.State, "unknown")
	holds := inner == ha.LRMActive || inner == ha.LRMMaintenance
	switch {
	case age == FreshStatus && holds:
		watchdog = "active"
	case mode == ha.ModeDisarm:
		watchdog = "released"
	default:
		watchdog = "standby"
	}
	switch {
	case s.waits(node):
		return waitingForNodes, watchdog
	case age != FreshStatus && (mode == ha.ModeMaintenance || mode == ha.ModeDisarm):
		return string(mode) + " mode", watchdog
	case age != FreshStatus:
		return age, watchdog
	case mode != "" && mode != ha.ModeActive:
		return string(mode) + " mode", watchdog
	case inner == ha.LRMWaitForAgentLock && s.ActiveServices(node) == 0 && !s.ManagerDamaged():
		return "idle", watchdog
	}
	return string(inner), watchdog
}

// ActiveServices counts the services that keep a node busy.
func (s *State) ActiveServices(node string) int {
	return ha.CountActiveServices(s.Manager.ServiceStatus, node)
}

// NoManager returns the reason why no CRM will execute a command, or "".
func (s *State) NoManager() string {
	switch {
	case !s.Quorate:
		return fmt.Sprintf("there is no quorum on node '%s'", s.Node)
	case !s.IsManaged() && s.Alarms.Waiting != nil:
		return "no CRM is at work, and " + s.Alarms.Answer.Wait()
	case !s.HasMaster():
		return "there is no CRM master yet"
	case !s.IsManaged():
		return fmt.Sprintf("no CRM is at work: master %s", s.Master())
	case s.IsDisarmed():
		return "the HA stack is disarmed: arm it with '" + cli.Program + " crm-command arm-ha'"
	}
	return ""
}

// ClusterText says how far the shutdown of the cluster is, or its start; "" if there is none.
func (s *State) ClusterText() string {
	c := s.Manager.Cluster()
	if c == nil {
		return ""
	}
	switch c.Phase {
	case ha.ClusterStopping:
		return "shuts down, until " + s.Time(c.Deadline)
	case ha.ClusterOff:
		if c.AtBoot {
			return "is shut down, and starts after the next boot"
		}
		return "is shut down: '" + cli.Program + " cluster start' starts it"
	case ha.ClusterWaiting:
		return fmt.Sprintf("is to start, and waits for %s until %s", strings.Join(c.Awaits, ", "), s.Time(c.Since+c.Wait))
	case ha.ClusterStarting:
		return platform.Text("starts its {guests} in their order")
	}
	return fmt.Sprintf("is in the phase '%s'", c.Phase)
}
