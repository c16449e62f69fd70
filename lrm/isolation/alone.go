package isolation

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/view"
)

// deadLocks are the locks of tasks that leave the disks of a guest as they were if they are killed. That of a
// migration is mended with the rest of it, see package migration.
var deadLocks = []string{"backup", "clone", "disk", "snapshot", "snapshot-delete"}

// note records that guests were stopped.
func (k *Keeper) note(stopped []ha.SID) {
	now := &ha.Isolation{Since: k.env.Now(), Uptime: k.env.Monotonic(), Stopped: stopped}
	if k.policy.ResetAfter > 0 {
		now.ResetAt = now.Since + k.policy.ResetAfter
	}
	if k.alone == nil {
		k.alone = now
	}
	k.alone.Stopped = slices.Compact(slices.Sorted(slices.Values(slices.Concat(k.alone.Stopped, stopped))))
	k.env.KeepIsolated(k.alone)
}

// overdue reports whether the node has been alone for so long that it is to be reset.
func (k *Keeper) overdue() bool {
	return k.alone != nil && k.alone.ResetAt != 0 && k.env.Monotonic()-k.alone.Uptime >= k.alone.ResetAt-k.alone.Since
}

// endPatience lets the watchdog of an overdue node run out. A node that gets quorum in time closes it again.
func (k *Keeper) endPatience() {
	if _, _, armed := k.watchdog.Fed(); armed || !k.overdue() {
		return
	}
	if err := k.watchdog.RunOut(); err != nil {
		k.round.Complain(ha.LevelErr, "", "%v", err)
		return
	}
	k.tell(ha.LevelErr, "%s is still without quorum after %s, and lets its watchdog reset it", k.round.Node, k.lasted())
}

// comeBack removes the locks that the stop has left, and tells of it. The files are current.
func (k *Keeper) comeBack() {
	for _, sid := range k.alone.Stopped {
		lock, err := k.env.RemoveLock(sid, deadLocks)
		if err != nil {
			k.round.Complain(ha.LevelErr, sid, "unable to unlock service '%s' - %v", sid, err)
			return
		}
		if lock != "" {
			k.round.Logf(ha.LevelWarning, sid, "removed leftover lock '%s' from service '%s', whose task was ended with it", lock, sid)
		}
	}
	node, guests := k.round.Node, k.alone.Guests()
	k.tell(ha.LevelNotice, "%s is back in the cluster, %s after it has stopped its services", node, k.lasted())
	k.env.TellOfIsolation(fmt.Sprintf("node '%s' had lost the cluster and stopped %s, and is back after %s", node, guests, k.lasted()),
		fmt.Sprintf("Node '%s' could not refresh its lock. With 'on-isolation: stop' it has stopped %s, and was not reset.\n"+
			"It is back after %s. Services that were recovered on other nodes stay there, and the others start again.", node, guests, k.lasted()))
	k.alone = nil
	k.env.KeepIsolated(nil)
}

func (k *Keeper) lasted() string { return view.Duration(k.env.Monotonic() - k.alone.Uptime) }
