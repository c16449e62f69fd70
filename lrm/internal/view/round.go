// Package view has what all parts of the LRM know in a round: the status of the master as it was read last,
// and what that says about this node. Only the methods of [Round] change it.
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
	Monotonic() ha.Epoch
	ReadManagerStatus() (*ha.ManagerStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	GuestAlive(sid ha.SID) (alive, known bool)
	Processes() ([]ha.SID, error)
}

// Round is what is known in the current round.
type Round struct {
	Node       string // the local one
	Full       bool   // not an extra round, which an event has started before its time
	Consistent bool   // the view of the cluster file system is consistent

	Manager    *ha.ManagerStatus            // as it was read last
	ReadFailed bool                         // the last try has failed
	Services   map[ha.SID]*ha.ServiceStatus // its entries, with stand-ins; nil before the first read
	NodeState  ha.NodeState                 // of the local node
	Mode       ha.LRMMode                   // that the master asks of this node
	Cluster    *ha.Cluster                  // its shutdown; nil: none

	env         Env
	onRead      []func(*ha.ManagerStatus)
	stamp       ha.Epoch        // the time in the manager status
	stampRead   ha.Epoch        // when that was first read, by the monotonic clock
	statusError string          // the last error of the manager status that was logged
	logged      map[string]bool // complaints since the last full round began
}

// New returns the view of an LRM that has read nothing yet.
func New(env Env) *Round {
	return &Round{
		Node: env.NodeName(), Manager: &ha.ManagerStatus{}, Mode: ha.ModeActive,
		env: env, logged: map[string]bool{},
	}
}

// Begin begins a round.
func (r *Round) Begin(full, consistent bool) {
	r.Full, r.Consistent = full, consistent
	if full {
		r.ResetLoggedProblems()
	}
}

// OnRead adds a function that sees every status that is read.
func (r *Round) OnRead(see func(*ha.ManagerStatus)) { r.onRead = append(r.onRead, see) }

// Reload reads the status of the master, and reports whether it could.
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
	r.Manager, r.Services = ms, r.withPlaceholders(ms.ServiceStatus)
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

// logStatusError logs why there are no orders. If the file is damaged, an
// administrator has to restore it, so that is logged only once.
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

// withPlaceholders returns the entries of the master, with a stand-in for each that may be about this
// node but does not say so in a known form, if its guest is here. The stand-in has no order. Like
// every entry in an unknown state, it makes the LRM hold lock and watchdog.
func (r *Round) withPlaceholders(entries map[ha.SID]*ha.ServiceStatus) map[ha.SID]*ha.ServiceStatus {
	var unclear []ha.SID
	for sid, s := range entries {
		if s.Node == "" && s.State != ha.Stopped || s.Node != r.Node && s.Extra["target"] != nil {
			unclear = append(unclear, sid)
		}
	}
	if unclear == nil {
		return entries
	}
	configured, _, err := r.env.Services()
	entries = maps.Clone(entries)
	for _, sid := range unclear {
		last := r.Services[sid]
		if configured[sid].Node == r.Node || err != nil && last != nil && last.Node == r.Node {
			entries[sid] = &ha.ServiceStatus{Node: r.Node}
		}
	}
	return entries
}

// MasterTime returns the time by the clock of the master.
func (r *Round) MasterTime() ha.Epoch { return r.stamp + r.env.Monotonic() - r.stampRead }

// ClockSlack is how much the difference of the wall clock and the monotonic one may change by rounding, in
// seconds. If it changes more, the wall clock was set.
const ClockSlack = 2

// Logf writes a line to the journal. sid may be "".
func (r *Round) Logf(level ha.Level, sid ha.SID, format string, args ...any) {
	r.env.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

// LogProblem logs an error of the environment. An extra round logs it only if it is new.
func (r *Round) LogProblem(level ha.Level, sid ha.SID, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if r.Full || !r.logged[text] {
		r.Logf(level, sid, "%s", text)
	}
	r.logged[text] = true
}

// ResetLoggedProblems makes every error a new one.
func (r *Round) ResetLoggedProblems() { clear(r.logged) }

// Duration formats a time as 24h, 4m15s or 55s.
func Duration(seconds ha.Epoch) string {
	text := (time.Duration(seconds) * time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
