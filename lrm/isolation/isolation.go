// Package isolation spares a node the reset, with `on-isolation: stop`. Fencing needs only that the managed guests
// are gone. So shortly before the watchdog runs out, for whatever reason, the LRM stops them. With the proof that
// they are quiet the door lets it close the watchdog, and it begins anew as after a boot.
//
// The watchdog is not updated for any of this, and a stop that has begun is not taken back. So without the proof
// the node is reset as soon as it would have been, and the master need not know of the setting.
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
	Current() bool
	// IsolationPolicy returns the setting, and the shortest client timeout that outlasts the failure of other nodes.
	IsolationPolicy() (policy ha.IsolationPolicy, least ha.Epoch, err error)
	// LastServices returns the services as they were read last. It does not block.
	LastServices() map[ha.SID]ha.ServiceConfig
	// Limit makes all calls of the cluster store fail from a time on, also those that hang then. 0: never.
	Limit(t ha.Epoch)
	// Killed reports whether the last life of a guest on this node has ended without finishing its writes.
	Killed(sid ha.SID) bool
	// Silence ends the guests and all that works on them, and returns those of which it has found something. Without
	// an error that is the proof: none of them runs, none will write, and nothing is left that could start one. It
	// returns by the given time, and needs no cluster store.
	Silence(guests []ha.SID, by ha.Epoch) (ended []ha.SID, err error)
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
	CloseOverQuiet(guests []ha.SID) error
	RunOut() error
}

// Keeper has the setting, and the record of a node that is alone.
type Keeper struct {
	env      Env // nil: the node is always reset
	round    *view.Round
	watchdog Watchdog
	record   history.Sink

	read   bool // the setting is known
	policy ha.IsolationPolicy
	least  ha.Epoch
	member bool     // it has quorum, and is not to be fenced
	alarm  ha.Epoch // when the guests are stopped; 0: never
	barred error    // why there can be no proof before the watchdog is updated
	failed bool     // the stop has begun, and there is no proof
	alone  *ha.Isolation
}

// New returns a keeper that has not read the setting yet.
func New(env Env, round *view.Round, watchdog Watchdog, record history.Sink) *Keeper {
	k := &Keeper{env: env, round: round, watchdog: watchdog, record: record}
	if env != nil {
		k.alone = env.Isolated()
		watchdog.OnFeed(func() {
			k.barred = nil
			k.setAlarm()
		})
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
	}
	if !k.policy.Stop && k.alone == nil && k.alarm == 0 {
		return
	}
	quorate := k.round.Consistent && k.env.Quorate()
	if k.member = quorate && !k.round.FenceRequested(); k.member && k.round.Full {
		k.watchdog.ForgetUnmanaged()
	}
	switch {
	case k.alone == nil:
	case !quorate:
		k.endPatience()
	case k.env.Current():
		k.comeBack()
	}
	k.setAlarm()
}

// setAlarm works out when the guests have to be stopped. A member first waits for as long as the failure of other
// nodes can make its calls hang.
func (k *Keeper) setAlarm() {
	fed, timeout, armed := k.watchdog.Fed()
	alarm := fed + timeout - k.policy.Lead(timeout)
	if k.member {
		alarm = max(alarm, fed+k.least)
	}
	if !armed || alarm >= fed+timeout || k.barred != nil || k.overdue() {
		alarm = 0
	}
	if alarm != k.alarm {
		k.alarm = alarm
		k.watchdog.SetAlarm(alarm)
		k.env.Limit(alarm)
	}
}

// Within reports whether the guests have to be stopped in so many seconds, or sooner.
func (k *Keeper) Within(seconds ha.Epoch) bool {
	return k.failed || k.alarm != 0 && k.env.Monotonic()+seconds >= k.alarm
}

// Stop stops the guests, and reports whether the watchdog was closed. The LRM must then begin anew. If not, it
// must do nothing else as long as Within(0) holds.
func (k *Keeper) Stop() (closed bool) {
	if k.failed {
		k.env.Sleep(1)
		return false
	}
	guests := k.guests()
	fed, timeout, _ := k.watchdog.Fed()
	if k.barred = k.obstacle(guests, fed+timeout); k.barred != nil { // the cluster may still return in time
		k.tell(ha.LevelErr, "%s does not stop its services, and is reset if its watchdog runs out: %v", k.round.Node, k.barred)
		k.setAlarm()
		return false
	}
	k.round.Logf(ha.LevelWarning, "", "the watchdog runs out in %d seconds: stopping all services of this node", fed+timeout-k.env.Monotonic())
	ended, err := k.env.Silence(guests, fed+timeout)
	if err == nil {
		err = k.obstacle(guests, fed+timeout)
	}
	if err == nil {
		err = k.watchdog.CloseOverQuiet(guests)
	}
	if k.failed = err != nil; k.failed {
		k.tell(ha.LevelErr, "%s could not stop its services in time, and is reset by its watchdog: %v", k.round.Node, err)
		return false
	}
	k.goAlone(ended)
	k.env.Rejoin()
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
