package shutdown

import (
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/lrm/action"
	"pveha/lrm/internal/view"
)

// stallTimeout is after how many seconds without progress a node shutdown stops waiting for the cluster, in any state of
// the LRM. It is longer than the timeout of each single step.
const stallTimeout = moveTimeout + 30

// disarmedStallTimeout replaces it while HA is disarmed. No guest is moved then, so the LRM can only be waiting to close
// its watchdog.
const disarmedStallTimeout = 15

// progress tracks when a node shutdown has last advanced.
type progress struct {
	at         ha.Instant            // when a guest last left, or a job last ran
	guests     int                   // the number of guests at the last check
	firstMoves map[route]string      // the UID of the first attempt at each move
	firstJobs  map[ha.SID]ha.Instant // when the first job of each guest began
	stalled    bool
}

// route is the move of a service to a node.
type route struct {
	sid    ha.SID
	target string
}

// noteProgress returns for how long no guest has left or been received, and no job has run. A move counts only at its
// first attempt, because the master repeats a failing one without end. Of a guest that is down, only the first job
// counts, because its starts and moves fail for as long as an obstacle lasts.
func (s *Shutdown) noteProgress() (idle ha.Seconds) {
	p, now := &s.node.progress, s.env.Monotonic()
	guests := len(s.ownServices())
	if guests < p.guests {
		p.at = now
	}
	p.guests = guests
	for sid, j := range s.queue.All() {
		if !j.Running {
			continue
		}
		isRetry := p.noteJob(j.Command, j.Began) && s.round.IsStopped(sid)
		if !isRetry && !p.noteAttempt(route{sid, j.Command.Target}, j.Command.UID) {
			p.at = now
		}
	}
	for _, sid := range s.transfers() {
		if s.round.Consistent && !p.noteAttempt(route{sid, s.round.Node}, s.round.LocalServices[sid].UID) {
			p.at = now
		}
	}
	return now.Sub(p.at)
}

// noteJob records a running job. It reports whether that is a start or a new move, and its guest has had an earlier job.
func (p *progress) noteJob(cmd action.Command, began ha.Instant) (followsAnother bool) {
	first, isKnown := p.firstJobs[cmd.SID]
	if !isKnown {
		lazymap.Set(&p.firstJobs, cmd.SID, began)
		return false
	}
	isNewMove := cmd.State.Moves() && p.firstMoves[route{cmd.SID, cmd.Target}] != cmd.UID
	return began != first && (cmd.State == ha.Started || isNewMove)
}

// noteAttempt records a running command, and reports whether it repeats a move.
func (p *progress) noteAttempt(r route, uid string) (repeated bool) {
	if r.target == "" {
		return false
	}
	if p.firstMoves[r] == "" {
		lazymap.Set(&p.firstMoves, r, uid)
	}
	return p.firstMoves[r] != uid
}

// TickStallTimeout reports whether a node shutdown has made no progress for stallTimeout. The first call that finds
// this queues the stops of all guests, and later calls keep returning true.
func (s *Shutdown) TickStallTimeout() bool {
	if s.node == nil {
		return false
	}
	p := &s.node.progress
	var timeout ha.Seconds = stallTimeout
	if s.mode == ha.ModeDisarm {
		timeout = disarmedStallTimeout
	}
	if !p.stalled && s.noteProgress() >= timeout {
		p.stalled = true
		s.round.Logf(ha.LevelWarning, "", "%s has made no progress for %s, stopping all services here", s.node.name(), view.Duration(timeout))
		s.stopAll()
	}
	return p.stalled
}
