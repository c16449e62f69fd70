package isolation

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/internal/view"
)

// removableLocks are the guest locks of tasks that leave the disks intact when they are killed. The lock of a
// migration is not among them, because package action removes it when it repairs the migration.
var removableLocks = []string{"backup", "clone", "disk", "snapshot", "snapshot-delete"}

// Cleaner is implemented by an [Env] whose stop leaves volumes active.
type Cleaner interface {
	// CleanUp releases what the stopped guests still occupy on this node. It does not wait.
	CleanUp(stopped []ha.SID)
}

// recordStop records that guests were stopped.
func (k *Handler) recordStop(stopped []ha.SID) {
	now := &ha.Isolation{Since: k.env.Now(), Uptime: k.env.Monotonic(), Stopped: stopped}
	if k.policy.ResetAfter > 0 {
		now.ResetAt = now.Since.Add(k.policy.ResetAfter)
	}
	if k.isolated == nil {
		k.isolated = now
	}
	k.isolated.Stopped = slices.Compact(slices.Sorted(slices.Values(slices.Concat(k.isolated.Stopped, stopped))))
	k.env.SaveIsolation(k.isolated)
}

// resetDue reports whether the node has been isolated for longer than the policy allows.
func (k *Handler) resetDue() bool {
	return k.isolated != nil && k.isolated.ResetAt != 0 && k.env.Monotonic().Sub(k.isolated.Uptime) >= k.isolated.ResetAt.Sub(k.isolated.Since)
}

// resetIfDue opens the watchdog and lets it expire if the node has been isolated for too long. A node that regains
// quorum in time closes it again.
func (k *Handler) resetIfDue() {
	if _, _, armed := k.watchdog.Fed(); armed || !k.resetDue() {
		return
	}
	if err := k.watchdog.ArmForReset(); err != nil {
		k.round.LogProblem(ha.LevelErr, "", "%v", err)
		return
	}
	k.report(ha.LevelErr, "%s is still without quorum after %s, and lets its watchdog reset it", k.round.Node, k.duration())
}

// finishIsolation removes the guest locks that the stop has left behind, and reports that the node is back. The
// local replica must be current.
func (k *Handler) finishIsolation() {
	for _, sid := range k.isolated.Stopped {
		lock, err := k.env.RemoveLock(sid, removableLocks)
		if err != nil {
			k.round.LogProblem(ha.LevelErr, sid, "unable to unlock service '%s' - %v", sid, err)
			return
		}
		if lock != "" {
			k.round.Logf(ha.LevelWarning, sid, "removed leftover lock '%s' from service '%s', whose task was killed with it", lock, sid)
		}
	}
	if cleaner, ok := k.env.(Cleaner); ok {
		cleaner.CleanUp(k.isolated.Stopped)
	}
	node, guests := k.round.Node, k.isolated.Guests()
	k.report(ha.LevelNotice, "%s is back in the cluster, %s after it has stopped its services", node, k.duration())
	k.env.AlertIsolation(fmt.Sprintf("node '%s' had lost the cluster and stopped %s, and is back after %s", node, guests, k.duration()),
		fmt.Sprintf("Node '%s' could not refresh its lock. With 'on-isolation: stop' it has stopped %s, and was not reset.\n"+
			"It is back after %s. Services that were recovered on other nodes stay there, and the others start again.", node, guests, k.duration()))
	k.isolated = nil
	k.env.SaveIsolation(nil)
}

func (k *Handler) duration() string { return view.Duration(k.env.Monotonic().Sub(k.isolated.Uptime)) }
