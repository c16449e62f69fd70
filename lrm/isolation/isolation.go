// Package isolation implements `on-isolation: stop`, which stops the managed guests instead of resetting the node.
//
// Fencing only requires that those guests are gone. So shortly before the watchdog expires, for whatever reason,
// the LRM quiesces them: it stops them and confirms that they cannot write any more. The disarm check then allows
// closing the watchdog, and the LRM starts over as after a boot.
//
// The invariant is that none of this delays the reset. The watchdog is never updated to gain time for the stop,
// only after a refresh of the lock. If the stop fails or is too slow, the node is reset exactly when it would have
// been without the setting. The master therefore does not need to know about it.
package isolation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/internal/view"
)

// Env is the environment that is needed to stop guests in place of a reset.
type Env interface {
	ha.Clock
	Quorate() bool
	EnsureCurrent() bool
	// IsolationPolicy returns the policy, and how long the failure of other nodes can stall writes.
	IsolationPolicy() (policy ha.IsolationPolicy, hang time.Duration, err error)
	// HasPerlDaemons reports whether a CRM of the Perl stack is master or may become so.
	HasPerlDaemons() (bool, error)
	// Processes returns the guests that may have a process on this node, managed or not.
	Processes() ([]ha.SID, error)
	// LastServices returns the services as they were read last. It does not block.
	LastServices() map[ha.SID]ha.ServiceConfig
	// Limit sets a deadline for all calls to the cluster store, including those in progress. Zero removes it.
	Limit(t ha.Instant)
	// Killed reports whether the last run of a guest on this node ended without flushing its writes.
	Killed(sid ha.SID) bool
	// Quiesce stops the guests and every task that works on them, and returns the guests for which it found a
	// process. A nil error confirms that none of them runs, none will write, and nothing is left that could start
	// one. It does not use the cluster store. It returns by the given time, or as soon as giveUp returns true,
	// which it calls once a second.
	Quiesce(guests []ha.SID, by ha.Instant, giveUp func() bool) (ended []ha.SID, err error)
	// Rejoin discards what a boot would discard: the results of workers, and the knowledge that the local replica
	// is current.
	Rejoin()
	// LoadIsolation returns the record that this or an earlier process saved last, or nil.
	LoadIsolation() *ha.Isolation
	// SaveIsolation saves a record. Nil deletes it.
	SaveIsolation(record *ha.Isolation)
	// RemoveLock removes one of these locks from a guest whose configuration is on this node, and returns it.
	RemoveLock(sid ha.SID, locks []string) (string, error)
	// AlertIsolation notifies the administrators, and writes to the cluster log. It does not wait.
	AlertIsolation(subject, text string)
}

// Watchdog is the part of selffence.Lock that the handler uses. The methods are documented there.
type Watchdog interface {
	Fed() (at ha.Instant, timeout ha.Seconds, armed bool)
	Timeouts() ha.Timeouts
	OnFeed(fed func())
	SetAlarm(t ha.Instant)
	Managed() []ha.SID
	Incoming() []ha.SID
	ForgetUnmanaged()
	Confirm() bool
	CloseAfterQuiesce(guests []ha.SID) error
	ArmForReset() error
}

// Handler applies the isolation policy of the local node.
type Handler struct {
	env      Env // nil: the node is always reset
	round    *view.Round
	watchdog Watchdog
	record   history.Sink

	policyRead bool // the policy has been read at least once
	policy     ha.IsolationPolicy
	hang       time.Duration
	noPerl     bool       // no CRM of the Perl stack can become master
	alarm      ha.Instant // when the guests are stopped; 0: never
	postponed  ha.Instant // the earliest time for the alarm
	stopping   bool       // the stop has begun and is not confirmed yet
	isolated   *ha.Isolation
}

// New returns a handler that has not read the policy yet.
func New(env Env, round *view.Round, watchdog Watchdog, record history.Sink) *Handler {
	k := &Handler{env: env, round: round, watchdog: watchdog, record: record}
	if env != nil {
		k.isolated = env.LoadIsolation()
		watchdog.OnFeed(k.setAlarm)
	}
	return k
}

// Update reads the policy, follows up on an earlier stop and sets the alarm. It is called at the start of each
// round.
func (k *Handler) Update() {
	if k.env == nil {
		return
	}
	_, _, armed := k.watchdog.Fed()
	mayBeNeeded := armed && k.round.Full
	readDue := !k.policyRead || mayBeNeeded
	if k.round.Consistent && readDue {
		if policy, hang, err := k.env.IsolationPolicy(); err == nil {
			k.policy, k.hang, k.policyRead = policy, hang, true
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

// setAlarm computes when the guests have to be stopped, and makes sure that no sleep and no call to the store lasts
// beyond that time.
func (k *Handler) setAlarm() {
	fed, timeout, armed := k.watchdog.Fed()
	alarm := max(fed.Add(timeout).Add(-k.lead()), k.postponed)
	if !armed || alarm >= fed.Add(timeout) || k.resetDue() {
		alarm = 0
	}
	if alarm != k.alarm {
		k.alarm = alarm
		k.watchdog.SetAlarm(alarm)
		k.env.Limit(alarm)
	}
}

// postpone delays the alarm until the given time.
func (k *Handler) postpone(until ha.Instant) {
	k.postponed = until
	k.setAlarm()
}

// lead returns how many seconds before the watchdog expires the stop begins. A node that is to be fenced does not wait for
// the end of a stall, because it is going to lose its guests anyway.
func (k *Handler) lead() ha.Seconds {
	if k.round.FenceRequested() {
		return k.policy.Lead(k.watchdog.Timeouts(), 0)
	}
	return k.policy.Lead(k.watchdog.Timeouts(), k.hang)
}

// regainTime is how many seconds an attempt to regain the lock may take during the stop. A lock that was lost for long is
// refreshed twice, one second apart, and rounding to whole seconds can cost another second.
const regainTime = 3

// StopDueWithin reports whether the stop has begun or is due within the given number of seconds.
func (k *Handler) StopDueWithin(seconds ha.Seconds) bool {
	if k.stopping {
		return true
	}
	if k.alarm != 0 {
		k.setAlarm() // the update at the end of the grace period comes from a timer
	}
	return k.alarm != 0 && k.env.Monotonic().Add(seconds) >= k.alarm
}

// StopGuests tries to quiesce the guests and close the watchdog. If it returns true, the LRM must start over.
// Otherwise the LRM must do nothing but call it again for as long as StopDueWithin(0) is true.
func (k *Handler) StopGuests() (closed bool) {
	if k.stopping {
		if !k.tryRegainLock(0) {
			k.env.Sleep(1)
		}
		return false
	}
	guests := k.guests()
	fed, timeout, _ := k.watchdog.Fed()
	if err := k.obstacle(guests, fed.Add(timeout)); err != nil { // the cluster may still return in time
		k.report(ha.LevelErr, "%s does not stop its services, and is reset if its watchdog runs out: %v", k.round.Node, err)
		k.postpone(fed.Add(timeout))
		return false
	}
	k.round.Logf(ha.LevelWarning, "", "the watchdog runs out in %d seconds: stopping all services of this node", fed.Add(timeout).Sub(k.env.Monotonic()))
	k.stopping = true
	ended, err := k.env.Quiesce(guests, fed.Add(timeout), func() bool {
		// The stop may finish while this check hangs, and closing the watchdog then needs the last second.
		now := k.env.Monotonic()
		limit := min(now+regainTime, fed.Add(timeout)-1)
		return limit > now && k.tryRegainLock(limit)
	})
	if k.stopping || ended != nil {
		k.recordStop(ended)
	}
	if !k.stopping {
		return false
	}
	if err == nil {
		err = k.obstacle(guests, fed.Add(timeout))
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

// tryRegainLock tries to refresh the lock during a stop, and reports whether that has updated the watchdog. If so,
// the stop is abandoned: a node that is back in time must not be reset because a guest is slow to stop.
func (k *Handler) tryRegainLock(limit ha.Instant) bool {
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

// guests returns the sorted guests that a master may consider managed, now or soon.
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

// obstacle returns why the guests cannot be confirmed as quiesced before the watchdog expires at end, or nil.
func (k *Handler) obstacle(guests []ha.SID, end ha.Instant) error {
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
