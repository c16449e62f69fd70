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
	"pveha/lrm/view"
)

// Env is what it takes to stop guests in place of a reset.
type Env interface {
	ha.Clock
	Quorate() bool
	EnsureCurrent() bool
	// IsolationPolicy returns the setting, and the shortest client timeout that outlasts the failure of other nodes.
	IsolationPolicy() (policy ha.IsolationPolicy, least ha.Epoch, err error)
	// BesidePerl reports whether a CRM of the Perl stack is master or may become so.
	BesidePerl() (bool, error)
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
	Silence(guests []ha.SID, by ha.Epoch, giveUp func() bool) (ended []ha.SID, err error)
	// Rejoin forgets what a boot would: the results of workers, and the proof that the files are current.
	Rejoin()
	// Isolated returns the record that was kept last, also by an earlier process; nil: none.
	Isolated() *ha.Isolation
	// KeepIsolated keeps a record, or drops it.
	KeepIsolated(record *ha.Isolation)
	// RemoveLock removes one of these locks from a guest whose configuration is on this node, and returns it.
	RemoveLock(sid ha.SID, locks []string) (string, error)
	// TellOfIsolation notifies the administrators, and writes to the cluster log. It does not wait.
	TellOfIsolation(subject, text string)
}

// Watchdog is the part of package protection that is needed here.
type Watchdog interface {
	Fed() (at, timeout ha.Epoch, armed bool)
	OnFeed(fed func())
	SetAlarm(t ha.Epoch)
	Managed() []ha.SID
	Expected() []ha.SID
	ForgetUnmanaged()
	Confirm() bool
	CloseOverQuiet(guests []ha.SID) error
	RunOut() error
}

// Keeper has the setting, and the record of a node that is alone.
type Keeper struct {
	env      Env // nil: the node is always reset
	round    *view.Round
	watchdog Watchdog
	record   history.Sink

	read      bool // the setting is known
	policy    ha.IsolationPolicy
	least     ha.Epoch
	onlyOurs  bool     // no CRM of the Perl stack can become master
	alarm     ha.Epoch // when the guests are stopped; 0: never
	postponed ha.Epoch // they are not stopped before
	stopping  bool     // that has begun, and there is no proof yet
	alone     *ha.Isolation
}

// New returns a keeper that has not read the setting yet.
func New(env Env, round *view.Round, watchdog Watchdog, record history.Sink) *Keeper {
	k := &Keeper{env: env, round: round, watchdog: watchdog, record: record}
	if env != nil {
		k.alone = env.Isolated()
		watchdog.OnFeed(k.setAlarm)
	}
	return k
}

// Follow is called when a round has begun.
func (k *Keeper) Follow() {
	if k.env == nil {
		return
	}
	if _, _, armed := k.watchdog.Fed(); k.round.Consistent && (!k.read || armed && k.round.Full) {
		if policy, least, err := k.env.IsolationPolicy(); err == nil {
			k.policy, k.least, k.read = policy, least, true
		}
		if k.policy.Stop {
			k.readStacks()
		}
	}
	if k.policy.Stop && k.round.Full && k.round.Consistent {
		k.watchdog.ForgetUnmanaged()
	}
	switch {
	case k.alone == nil:
	case !k.round.Consistent || !k.env.Quorate():
		k.endPatience()
	case k.env.EnsureCurrent():
		k.comeBack()
	}
	k.setAlarm()
}

// setAlarm works out when the guests have to be stopped.
func (k *Keeper) setAlarm() {
	fed, timeout, armed := k.watchdog.Fed()
	alarm := max(fed+timeout-k.policy.Lead(timeout), k.postponed)
	if !armed || alarm >= fed+timeout || k.overdue() {
		alarm = 0
	}
	if alarm != k.alarm {
		k.alarm = alarm
		k.watchdog.SetAlarm(alarm)
		k.env.Limit(alarm)
	}
}

// postpone lets the LRM go on until a time.
func (k *Keeper) postpone(until ha.Epoch) {
	k.postponed = until
	k.setAlarm()
}

// waitsForOthers reports whether this node is a member whose calls may hang only because other nodes have failed.
// A short timeout is just long enough for that.
func (k *Keeper) waitsForOthers(fed ha.Epoch) bool {
	now := k.env.Monotonic()
	if now >= fed+k.least || k.round.FenceRequested() {
		return false
	}
	k.postpone(now + lookTime)
	return k.env.Quorate()
}

// lookTime is how many seconds a look at the cluster may take once the guests are due to be stopped.
const lookTime = 2

// Within reports whether the guests have to be stopped in so many seconds, or sooner.
func (k *Keeper) Within(seconds ha.Epoch) bool {
	return k.stopping || k.alarm != 0 && k.env.Monotonic()+seconds >= k.alarm
}

// Stop stops the guests, and reports whether the watchdog was closed. The LRM must then begin anew. If not, it
// must do nothing else as long as Within(0) holds.
func (k *Keeper) Stop() (closed bool) {
	if k.stopping {
		if !k.regain(0) {
			k.env.Sleep(1)
		}
		return false
	}
	guests := k.guests()
	fed, timeout, _ := k.watchdog.Fed()
	if k.waitsForOthers(fed) {
		return false
	}
	if err := k.obstacle(guests, fed+timeout); err != nil { // the cluster may still return in time
		k.tell(ha.LevelErr, "%s does not stop its services, and is reset if its watchdog runs out: %v", k.round.Node, err)
		k.postpone(fed + timeout)
		return false
	}
	k.round.Logf(ha.LevelWarning, "", "the watchdog runs out in %d seconds: stopping all services of this node", fed+timeout-k.env.Monotonic())
	k.stopping = true
	ended, err := k.env.Silence(guests, fed+timeout, func() bool {
		return k.regain(min(k.env.Monotonic()+lookTime, fed+timeout)) // the proof may come meanwhile
	})
	if k.stopping || ended != nil {
		k.note(ended)
	}
	if !k.stopping {
		return false
	}
	if err == nil {
		err = k.obstacle(guests, fed+timeout)
	}
	if err == nil {
		err = k.watchdog.CloseOverQuiet(guests)
	}
	if err != nil {
		k.tell(ha.LevelErr, "%s could not stop its services in time, and is reset if its watchdog runs out: %v", k.round.Node, err)
		return false
	}
	k.tell(ha.LevelWarning, "%s could not refresh its lock, has stopped %s, and is not reset", k.round.Node, k.alone.Guests())
	k.env.Rejoin()
	return true
}

// regain tries for the lock during a stop, and reports whether that has updated the watchdog. The stop is then
// given up: a node that is back in time is not reset, whatever its guests do.
func (k *Keeper) regain(limit ha.Epoch) bool {
	fed, _, _ := k.watchdog.Fed()
	k.env.Limit(limit)
	if k.env.Quorate() && k.round.Read() {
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
func (k *Keeper) guests() []ha.SID {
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
func (k *Keeper) obstacle(guests []ha.SID, end ha.Epoch) error {
	if coming := k.watchdog.Expected(); len(coming) > 0 {
		return fmt.Errorf("a migration may bring %s here at any moment", coming[0])
	}
	for _, sid := range guests {
		if s := k.round.Services[sid]; s != nil && s.Node == k.round.Node && k.env.Killed(sid) {
			return fmt.Errorf("%s has crashed or was killed, and its last writes may still be under way", sid)
		}
	}
	if err := k.obstacleBesidePerl(guests); err != nil {
		return err
	}
	if k.env.Monotonic() >= end {
		return errors.New("the time is over")
	}
	return nil
}

func (k *Keeper) tell(level ha.Level, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	k.round.Logf(level, "", "%s", text)
	k.record.Remark("", history.Remark{Subject: history.SubjectIsolation, Text: text})
}
