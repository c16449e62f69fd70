package lrm

import (
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// A start is hindered if it fails for a known cause outside the guest: the host cannot create a process, the error of Proxmox VE names
// a storage or a bridge, or the master expects it to fail ([ha.Unstarted.Obstacle]). Such a start uses up no attempt and has no
// result. It is repeated for as long as it takes, because the known cause may be the wrong one. The master moves the guest if another
// node is more promising.

// The pause between two hindered starts doubles from retryPause up to one of these limits, in seconds.
const (
	maxHinderedPause = 20
	// maxWatchedPause applies while an active master names an obstacle, because its end then ends the pause.
	maxWatchedPause = 300
)

// hinderedStart is the state of a start whose last try was hindered.
type hinderedStart struct {
	wait     ha.Wait
	pause    ha.Seconds
	expected ha.Obstacle // what the master named at that time
	config   string      // that of the guest at that time, if the master named an obstacle
}

// hindrance returns why the outcome of a command is that of a hindered start, or the zero value.
func (r *retries) hindrance(cmd action.Command, out action.Outcome) ha.Wait {
	if out.Hindrance != "" {
		return out.Hindrance.UntilEvent(r.round.Node)
	}
	startHasFailed := cmd.State == ha.Started && out.Code == ha.ExitError && !out.Unknown()
	if !startHasFailed || !r.round.Manager.MovesUnstarted() { // any other master moves a guest only after a result
		return ha.Wait{}
	}
	if expected := r.round.Manager.UnstartedOf(cmd.SID).Obstacle; expected.For != "" {
		return expected.Wait()
	}
	if action.NamesMissingResource(out.TaskError) {
		return ha.WaitObstacle.UntilEvent(out.TaskError)
	}
	return ha.Wait{}
}

// repeatHindered schedules the next try of a hindered start.
func (r *retries) repeatHindered(cmd action.Command, w *unfinishedCommand, wait ha.Wait, duration ha.Seconds) {
	next := hinderedStart{wait: wait, expected: r.round.Manager.UnstartedOf(cmd.SID).Obstacle}
	if next.expected.For != "" {
		next.config = r.guestConfig(cmd.SID)
	}
	// A start that hangs also holds up a move, so the master gets as much time as the try has had.
	next.pause = min(max(2*w.hindered.pause, retryPause, duration), r.pauseLimit(next))
	*w = unfinishedCommand{hindered: next}
	r.pause(cmd, r.env.Monotonic().Add(next.pause), wait)
}

// pauseLimit returns the longest pause that a hindered start may have now.
func (r *retries) pauseLimit(start hinderedStart) ha.Seconds {
	if start.expected.For == "" || r.round.MasterIsSilent() {
		return maxHinderedPause
	}
	return maxWatchedPause
}

// resumeHindered ends the pause of a start if the obstacle that the master had named is gone, or is another one now. It also ends a
// long pause if no master is left to report that.
//
// After a change of the guest's configuration, such as a restore from a backup, the last try says nothing any more. The start then
// no longer counts as hindered, so that the master does not move the guest before it has been tried again.
func (r *retries) resumeHindered(key attempt, w *unfinishedCommand) {
	if w.hindered.expected.For == "" {
		return
	}
	if r.round.Full && r.configHasChanged(key.sid, w.hindered.config) {
		w.hindered = hinderedStart{}
		delete(r.notBefore, key)
		return
	}
	now := r.round.Manager.UnstartedOf(key.sid).Obstacle
	hasChanged := now != w.hindered.expected
	isTooLong := w.hindered.pause > r.pauseLimit(w.hindered)
	if hasChanged || isTooLong {
		w.hindered.expected = now
		w.hindered.pause = 0
		delete(r.notBefore, key)
	}
}

// forgetReplacedStarts ends the pause of each hindered start that the master no longer wants here. It would otherwise delay the next
// start, which has no hindrance to show for it.
func (r *retries) forgetReplacedStarts() {
	for key, w := range r.unfinished {
		s := r.round.Services[key.sid]
		isWanted := s != nil && s.State == key.state && s.Node == r.round.Node
		if w.hindered.wait.Holds() && !isWanted {
			delete(r.unfinished, key)
			delete(r.notBefore, key)
		}
	}
}

func (r *retries) configHasChanged(sid ha.SID, before string) bool {
	now := r.guestConfig(sid)
	return before != "" && now != "" && now != before
}

// guestConfig returns the configuration of a local guest, or "" if it cannot be read.
func (r *retries) guestConfig(sid ha.SID) string {
	checker, checks := r.env.(HostChecker)
	if !checks {
		return ""
	}
	text, err := checker.GuestConfig(sid)
	if err != nil {
		return ""
	}
	return text
}

// hinderedStarts returns the services whose start is hindered, sorted, except for those that have to stay on this node.
func (r *retries) hinderedStarts(hasToStay func(ha.SID, ha.WaitKind) bool) (sids []ha.SID) {
	for key, w := range r.unfinished {
		if w.hindered.wait.Holds() && !hasToStay(key.sid, w.hindered.wait.For) {
			sids = append(sids, key.sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// isUnpromising reports whether a command is a start that is expected to fail.
func (r *retries) isUnpromising(cmd action.Command) bool {
	if cmd.State != ha.Started {
		return false
	}
	if r.round.Manager.UnstartedOf(cmd.SID).Obstacle.For != "" {
		return true
	}
	w := r.unfinished[attempt{cmd.SID, cmd.State}]
	return w != nil && w.hindered.wait.Holds() && w.hindered.pause > 0
}

// promisingFirst returns the commands for which workers may be started, in that order. A start that is expected to fail can take
// minutes to do so. Such starts therefore come last, and get at most half of the workers.
func (r *runner) promisingFirst(due []action.Command, workers int) []action.Command {
	var promising, unpromising []action.Command
	for _, cmd := range due {
		if r.retries.isUnpromising(cmd) {
			unpromising = append(unpromising, cmd)
		} else {
			promising = append(promising, cmd)
		}
	}
	if unpromising == nil {
		return due
	}
	free := max(workers/2, 1)
	for _, j := range r.queue.All() {
		if j.Running && r.retries.isUnpromising(j.Command) {
			free--
		}
	}
	admitted := min(max(free, 0), len(unpromising))
	for _, cmd := range unpromising[admitted:] {
		r.queue.Get(cmd.SID).Tries++ // so that each gets its turn
	}
	return append(promising, unpromising[:admitted]...)
}
