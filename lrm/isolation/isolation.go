// Package isolation spares a node the reset, with `on-isolation: stop`. Fencing needs only that the managed guests
// are gone. So shortly before the watchdog runs out, for whatever reason, the LRM stops them. With the proof that
// they are quiet the door lets it close the watchdog, and it begins anew as after a boot.
//
// The watchdog is not updated for any of this, only after a refresh of the lock. So without the proof the node is
// reset if and when it would have been, and the master need not know of the setting.
package isolation

import (
	"errors"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/internal/view"
)

// Env is what it takes to stop guests in place of a reset.
type Env interface {
	ha.Clock
	Quorate() bool
	EnsureCurrent() bool
	// IsolationPolicy returns the setting, and the shortest client timeout that outlasts the failure of other nodes.
	IsolationPolicy() (policy ha.IsolationPolicy, least ha.Epoch, err error)
	// HasPerlDaemons reports whether a CRM of the Perl stack is master or may become so.
	HasPerlDaemons() (bool, error)
	// Processes returns the guests that may have a process on this node, managed or not.
	Processes() ([]ha.SID, error)
	// LastServices returns the services as they were read last. It does not block.
	LastServices() map[ha.SID]ha.ServiceConfig
	// Limit makes all calls of the cluster store fail from a time on, also those that hang then. 0: never.
	Limit(t ha.Epoch)
	// Killed reports whether the last life of a guest on this node has ended without finishing its writes.
	Killed(sid ha.SID) bool
	// Silence ends the guests and all that works on them, and returns those of which it has found something. Without
	// an error that is the proof: none of them runs, none will write, and nothing is left that could start one. It
	// needs no cluster store, and returns by the given time, or when giveUp says so, which it asks once a second.
	Quiesce(guests []ha.SID, by ha.Epoch, giveUp func() bool) (ended []ha.SID, err error)
	// Rejoin forgets what a boot would: the results of workers, and the proof that the files are current.
	Rejoin()
	// Isolated returns the record that was kept last, also by an earlier process; nil: none.
	LoadIsolation() *ha.Isolation
	// SaveIsolation keeps a record, or drops it.
	SaveIsolation(record *ha.Isolation)
	// RemoveLock removes one of these locks from a guest whose configuration is on this node, and returns it.
	RemoveLock(sid ha.SID, locks []string) (string, error)
	// AlertIsolation notifies the administrators, and writes to the cluster log. It does not wait.
	AlertIsolation(subject, text string)
}

// Watchdog is the part of package protection that is needed here.
type Watchdog interface {
	Fed() (at, timeout ha.Epoch, armed bool)
	OnFeed(fed func())
	SetAlarm(t ha.Epoch)
	Managed() []ha.SID
	Incoming() []ha.SID
	ForgetUnmanaged()
	Confirm() bool
	CloseAfterQuiesce(guests []ha.SID) error
	ArmForReset() error
}

// Handler has the setting, and the record of a node that is alone.
type Handler struct {
	env      Env // nil: the node is always reset
	round    *view.Round
	watchdog Watchdog
	record   history.Sink

	policyRead bool // the setting is known
	policy     ha.IsolationPolicy
	minTimeout ha.Epoch
	noPerl     bool     // no CRM of the Perl stack can become master
	alarm      ha.Epoch // when the guests are stopped; 0: never
	postponed  ha.Epoch // they are not stopped before
	stopping   bool     // that has begun, and there is no proof yet
	isolated   *ha.Isolation
}

// New returns a keeper that has not read the setting yet.
func New(env Env, round *view.Round, watchdog Watchdog, record history.Sink) *Handler {
	k := &Handler{env: env, round: round, watchdog: watchdog, record: record}
	if env != nil {
		k.isolated = env.LoadIsolation()
		watchdog.OnFeed(k.setAlarm)
	}
	return k
}

// Update is called when a round has begun.
func (k *Handler) Update() {
	if k.env == nil {
		return
	}
	if _, _, armed := k.watchdog.Fed(); k.round.Consistent && (!k.policyRead || armed && k.round.Full) {
		if policy, least, err := k.env.IsolationPolicy(); err == nil {
			k.policy, k.minTimeout, k.policyRead = policy, least, true
		}
		if k.policy.Stop {
			k.detectPerl()
		}
	}
	if k.policy.Stop && k.round.Full && k.round.Consistent {
		k.watchdog.ForgetUnmanaged()
	}
	switch {
	case k.isolated == nil:
	case !k.round.Consistent || !k.env.Quorate():
		k.resetIfDue()
	case k.env.EnsureCurrent():
		k.finishIsolation()
	}
	k.setAlarm()
}

// setAlarm works out when the guests have to be stopped.
func (k *Handler) setAlarm() {
	fed, timeout, armed := k.watchdog.Fed()
	alarm := max(fed+timeout-k.policy.Lead(timeout), k.postponed)
	if !armed || alarm >= fed+timeout || k.resetDue() {
		alarm = 0
	}
	if alarm != k.alarm {
		k.alarm = alarm
		k.watchdog.SetAlarm(alarm)
		k.env.Limit(alarm)
	}
}

// postpone lets the LRM go on until a time.
func (k *Handler) postpone(until ha.Epoch) {
	k.postponed = until
	k.setAlarm()
}

// postponeIfQuorate reports whether this node is a member whose calls may hang only because other nodes have failed.
// A short timeout is just long enough for that.
func (k *Handler) postponeIfQuorate(fed ha.Epoch) bool {
	now := k.env.Monotonic()
	if now >= fed+k.minTimeout || k.round.FenceRequested() {
		return false
	}
	k.postpone(now + clusterCheckTime)
	return k.env.Quorate()
}

// clusterCheckTime is how many seconds a look at the cluster may take once the guests are due to be stopped.
const clusterCheckTime = 2

// StopDueWithin reports whether the guests have to be stopped in so many seconds, or sooner.
func (k *Handler) StopDueWithin(seconds ha.Epoch) bool {
	return k.stopping || k.alarm != 0 && k.env.Monotonic()+seconds >= k.alarm
}

// StopGuests stops the guests, and reports whether the watchdog was closed. The LRM must then begin anew. If not, it
// must do nothing else as long as Within(0) holds.
func (k *Handler) StopGuests() (closed bool) {
	if k.stopping {
		if !k.tryRegainLock(0) {
			k.env.Sleep(1)
		}
		return false
	}
	guests := k.guests()
	fed, timeout, _ := k.watchdog.Fed()
	if k.postponeIfQuorate(fed) {
		return false
	}
	if err := k.obstacle(guests, fed+timeout); err != nil { // the cluster may still return in time
		k.report(ha.LevelErr, "%s does not stop its services, and is reset if its watchdog runs out: %v", k.round.Node, err)
		k.postpone(fed + timeout)
		return false
	}
	k.round.Logf(ha.LevelWarning, "", "the watchdog runs out in %d seconds: stopping all services of this node", fed+timeout-k.env.Monotonic())
	k.stopping = true
	ended, err := k.env.Quiesce(guests, fed+timeout, func() bool {
		return k.tryRegainLock(min(k.env.Monotonic()+clusterCheckTime, fed+timeout)) // the proof may come meanwhile
	})
	if k.stopping || ended != nil {
		k.recordStop(ended)
	}
	if !k.stopping {
		return false
	}
	if err == nil {
		err = k.obstacle(guests, fed+timeout)
	}
	if err == nil {
		err = k.watchdog.CloseAfterQuiesce(guests)
	}
	if err != nil {
		k.report(ha.LevelErr, "%s could not stop its services in time, and is reset if its watchdog runs out: %v", k.round.Node, err)
		return false
	}
	k.report(ha.LevelWarning, "%s could not refresh its lock, has stopped %s, and is not reset", k.round.Node, k.isolated.Guests())
	k.env.Rejoin()
	return true
}

// tryRegainLock tries for the lock during a stop, and reports whether that has updated the watchdog. The stop is then
// given up: a node that is back in time is not reset, whatever its guests do.
func (k *Handler) tryRegainLock(limit ha.Epoch) bool {
	fed, _, _ := k.watchdog.Fed()
	k.env.Limit(limit)
	if k.env.Quorate() && k.round.Reload() {
		k.watchdog.Confirm()
	}
	k.env.Limit(k.alarm)
	if now, _, _ := k.watchdog.Fed(); now == fed {
		return false
	}
	k.stopping = false
	k.round.Logf(ha.LevelNotice, "", "the lock is refreshed again: the services that were stopped start again")
	return true
}

// guests returns those that a master may count on, or soon will.
func (k *Handler) guests() []ha.SID {
	guests := k.watchdog.Managed()
	for sid, cfg := range k.env.LastServices() {
		if cfg.State != ha.RequestIgnored {
			guests = append(guests, sid)
		}
	}
	slices.Sort(guests)
	return slices.Compact(guests)
}

// obstacle returns why it cannot be known that the guests are quiet before the watchdog runs out.
func (k *Handler) obstacle(guests []ha.SID, end ha.Epoch) error {
	if coming := k.watchdog.Incoming(); len(coming) > 0 {
		return fmt.Errorf("a migration may bring %s here at any moment", coming[0])
	}
	for _, sid := range guests {
		if s := k.round.Services[sid]; s != nil && s.Node == k.round.Node && k.env.Killed(sid) {
			return fmt.Errorf("%s has crashed or was killed, and its last writes may still be under way", sid)
		}
	}
	if err := k.perlObstacle(guests); err != nil {
		return err
	}
	if k.env.Monotonic() >= end {
		return errors.New("the time is over")
	}
	return nil
}

func (k *Handler) report(level ha.Level, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	k.round.Logf(level, "", "%s", text)
	k.record.Remark("", history.Remark{Subject: history.SubjectIsolation, Text: text})
}
