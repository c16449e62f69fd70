// Package view holds the LRM's view of the cluster in the current round: the manager status as last read, and what
// it means for this node. All components share one [Round], and only its methods modify it.
package view

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Env is the part of lrm.Env that a round reads.
type Env interface {
	ha.Journal
	NodeName() string
	Monotonic() ha.Instant
	ReadManagerStatus() (*ha.ManagerStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	GuestAlive(sid ha.SID) (alive, known bool)
	Processes() ([]ha.SID, error)
}

// Round is the state that all components see in the current round.
type Round struct {
	Node       string // the name of the local node
	Full       bool   // false in an extra round, which an event has started early
	Consistent bool   // the view of the cluster file system is consistent

	Manager    *ha.ManagerStatus            // as it was read last
	ReadFailed bool                         // the last read failed, so Manager may be out of date
	Services   map[ha.SID]*ha.ServiceStatus // its entries, see updateServices; nil before the first read
	NodeState  ha.NodeState                 // of the local node
	Mode       ha.LRMMode                   // the mode that the master requests for this node
	Cluster    *ha.Cluster                  // the cluster shutdown in progress, or nil

	// LocalEntries and LocalServices are the parts of Manager.ServiceStatus and of Services whose node or target
	// is the local node. They keep most of a round's work proportional to the size of the node, not of the cluster.
	LocalEntries, LocalServices map[ha.SID]*ha.ServiceStatus

	unclear     []ha.SID // the entries whose node or target cannot be interpreted
	env         Env
	onRead      []func(*ha.ManagerStatus)
	stamp       ha.Epoch        // the time in the manager status
	stampRead   ha.Instant      // when that was first read, by the monotonic clock
	statusError string          // the last error of the manager status that was logged
	logged      map[string]bool // problems logged since the last full round began
}

// New returns the view of an LRM that has read nothing yet.
func New(env Env) *Round {
	return &Round{
		Node: env.NodeName(), Manager: &ha.ManagerStatus{}, Mode: ha.ModeActive,
		env: env, logged: map[string]bool{},
	}
}

// Begin starts a new round.
func (r *Round) Begin(full, consistent bool) {
	r.Full, r.Consistent = full, consistent
	if full {
		r.ResetLoggedProblems()
	}
}

// OnRead registers a function that is called with every manager status that Reload reads. It is for safety rules
// that must not miss a status, whichever component has caused the read.
func (r *Round) OnRead(see func(*ha.ManagerStatus)) { r.onRead = append(r.onRead, see) }

// Reload reads the manager status and reports whether that succeeded. After a failure the previous status stays in
// place.
func (r *Round) Reload() bool {
	ms, err := r.env.ReadManagerStatus()
	r.ReadFailed = err != nil
	if r.ReadFailed {
		r.logStatusError(err)
		return false
	}
	r.statusError = ""
	for _, see := range r.onRead {
		see(ms)
	}
	if ms != r.Manager { // a status is immutable, so the index of the same one is still valid
		r.Manager = ms
		r.indexEntries()
	}
	r.updateServices()
	r.NodeState, r.Cluster = ms.NodeStatus[r.Node], ms.Cluster()
	if ms.Timestamp != r.stamp {
		r.stamp, r.stampRead = ms.Timestamp, r.env.Monotonic()
	}
	switch {
	case ms.Disarm != nil:
		r.Mode = ha.ModeDisarm
	case ms.NodeRequest[r.Node].Maintenance:
		r.Mode = ha.ModeMaintenance
	default:
		r.Mode = ha.ModeActive
	}
	return true
}

// logStatusError logs a failed read of the manager status. A corrupt file is logged only once, because it stays
// corrupt until the administrator restores it.
func (r *Round) logStatusError(err error) {
	var file *ha.StatusError
	if errors.As(err, &file) {
		if r.statusError == err.Error() {
			return
		}
		r.statusError = err.Error()
	}
	r.LogProblem(ha.LevelErr, "", "updating service status from manager failed: %v", err)
}

// indexEntries finds the entries of a new manager status that concern this node, or may concern it.
func (r *Round) indexEntries() {
	r.LocalEntries = make(map[ha.SID]*ha.ServiceStatus, len(r.LocalEntries))
	r.unclear = nil
	for sid, s := range r.Manager.ServiceStatus {
		if r.concerns(s) {
			r.LocalEntries[sid] = s
		}
		nodeUnclear := s.Node == "" && s.State != ha.Stopped
		targetUnclear := s.Extra["target"] != nil && s.Node != r.Node
		if nodeUnclear || targetUnclear {
			r.unclear = append(r.unclear, sid)
		}
	}
}

// updateServices derives Services from the manager status. If the node or target of an entry cannot be
// interpreted and the guest is configured here, the entry is replaced by a placeholder for this node. A placeholder
// has no command, but like every entry in an unknown state it makes the LRM hold the lock and the watchdog.
func (r *Round) updateServices() {
	previous := r.Services
	r.Services = r.Manager.ServiceStatus
	r.LocalServices = r.LocalEntries
	if r.unclear == nil {
		return
	}
	configured, _, err := r.env.Services()
	r.Services = maps.Clone(r.Services)
	r.LocalServices = maps.Clone(r.LocalServices)
	for _, sid := range r.unclear {
		last := previous[sid]
		mayStillBeHere := err != nil && last != nil && last.Node == r.Node
		if configured[sid].Node == r.Node || mayStillBeHere {
			placeholder := &ha.ServiceStatus{Node: r.Node}
			r.Services[sid] = placeholder
			r.LocalServices[sid] = placeholder
		}
	}
}

// MasterTime estimates the current time on the master's clock.
func (r *Round) MasterTime() ha.Epoch { return r.stamp.Add(r.env.Monotonic().Sub(r.stampRead)) }

// masterSilence is for how many seconds the time in the manager status may stay the same. A master writes it in each regular round.
const masterSilence = 30

// MasterIsSilent reports whether no master has written the manager status recently, so that what it says about the nodes may be stale.
func (r *Round) MasterIsSilent() bool { return r.env.Monotonic().Sub(r.stampRead) > masterSilence }

// ClockSlack is how many seconds the offset between the wall clock and the monotonic clock may change through
// rounding. A larger change means that the wall clock was set.
const ClockSlack = 2

// Logf writes a line to the journal. sid may be "".
func (r *Round) Logf(level ha.Level, sid ha.SID, format string, args ...any) {
	r.env.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

// LogProblem logs an error that is likely to recur. Extra rounds do not repeat a text that was logged since the
// last full round began.
func (r *Round) LogProblem(level ha.Level, sid ha.SID, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if r.Full || !r.logged[text] {
		r.Logf(level, sid, "%s", text)
	}
	r.logged[text] = true
}

// ResetLoggedProblems makes LogProblem log every text again.
func (r *Round) ResetLoggedProblems() { clear(r.logged) }

// Duration formats a time as 24h, 4m15s or 55s.
func Duration(seconds ha.Seconds) string {
	text := (time.Duration(seconds) * time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
