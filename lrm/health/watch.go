package health

import (
	"fmt"

	"pveha/internal/ha"
)

// Times in seconds.
const (
	// MaxGap is the longest time between two observations that counts as watched.
	MaxGap = 45
	// maxAge is the maximum age of an observation that justifies a restart.
	maxAge = 15
	// firstPause is the time from the first unanswered query to the next. It doubles each time, up to maxPause. It
	// is slightly shorter than a round, so that the next round sends a query.
	firstPause = 9
	maxPause   = 24 * 3600
	// retryPause is the least time between two attempts to restart a guest.
	retryPause = 60
)

const (
	// deadMisses is how many queries must go unanswered during the period without disk I/O.
	deadMisses = 3
	// sureMisses is the number of unanswered queries after which an agent counts as silent. A silent agent cannot
	// start a file system freeze.
	sureMisses = 2
	// startupFactor extends the silence for a check that has not succeeded since the service started.
	startupFactor = 4
)

// Rule is what a policy asks for.
type Rule struct {
	Silence   ha.Seconds
	Command   string // for a container or a unit
	TCP, HTTP string // for a unit
}

func (r Rule) checks() [3]string { return [...]string{r.Command, r.TCP, r.HTTP} }

func (r Rule) empty() bool { return r.checks() == [3]string{} }

// Finding is a verdict with its reason, which is a clause.
type Finding struct {
	Verdict ha.Verdict
	Reason  string
}

// Watch follows one guest. All times are those of one monotonic clock.
type Watch struct {
	sid  ha.SID
	rule Rule

	life          string
	seen          ha.Instant // the time of the last conclusive observation, or of the creation of the watch
	finding       Finding
	trouble       string     // why the last observation is unknown
	confirmedDead bool       // the last observation shows that the guest is dead
	notBefore     ha.Instant // no restart before

	// hasSucceeded means that the rule's commands have succeeded in some run of the service, here or on another node.
	// Their failure then counts even in a run in which they have not succeeded yet.
	hasSucceeded bool

	agent agent
}

// agent is what is known of the agent of a VM, or of the command in a container.
type agent struct {
	answered    bool
	frozen      bool // by its last answer
	maybeFrozen bool // a freeze may have begun since its last answer, and may keep it busy
	misses      int  // questions since its last answer
	asked       ha.Instant
	silence     *silence // nil: silence is not counted now
}

// silence is a time without answers and without disk I/O.
type silence struct {
	since    ha.Instant
	requests uint64
	misses   int
	enough   bool // it has lasted as long as the rule asks
}

// NewWatch returns the watch of a guest of which nothing is known yet.
func NewWatch(sid ha.SID, now ha.Instant) *Watch { return &Watch{sid: sid, seen: now} }

// Apply sets the rule. A new command has to succeed before its failure counts.
func (w *Watch) Apply(rule Rule) {
	if !w.container() {
		rule.Command = ""
	}
	if w.sid.Type() != ha.UnitType {
		rule.TCP, rule.HTTP = "", ""
	}
	if rule.checks() != w.rule.checks() {
		w.agent = agent{}
		w.hasSucceeded = false
	}
	if rule != w.rule {
		w.finding, w.confirmedDead, w.agent.silence = Finding{}, false, nil
	}
	w.rule = rule
}

// container reports whether the service is checked by the rule's commands instead of through QEMU. That applies to
// containers and units.
func (w *Watch) container() bool { return w.sid.Type() == "ct" || w.sid.Type() == ha.UnitType }

// limit returns for how long the service may be silent.
func (w *Watch) limit() ha.Seconds {
	if w.agent.answered {
		return w.rule.Silence
	}
	return startupFactor * w.rule.Silence
}

// Request returns the next check to run, or false if the rule checks nothing.
func (w *Watch) Request(now ha.Instant) (Request, bool) {
	a, q := w.agent, w.agent.silence
	r := Request{SID: w.sid, At: now, Command: w.rule.Command, TCP: w.rule.TCP, HTTP: w.rule.HTTP, Counters: a.answered && a.misses > 0}
	if q != nil && now.Sub(q.since) >= w.limit() && now >= w.notBefore {
		r.Decisive = !q.enough || w.container() || !a.maybeFrozen && now.Sub(a.asked) >= retryPause
	}
	r.Ask = w.container() || r.Decisive || a.misses == 0 || now.Sub(a.asked) >= Pause(a.misses, firstPause)
	return r, w.sid.Type() != ha.AddressType && (!w.container() || !w.rule.empty())
}

// Pause returns the delay before the next query, after a number of unanswered ones. It doubles each time, so that
// few queries pile up in the guest.
func Pause(misses int, first ha.Seconds) ha.Seconds {
	const enough = 20 // doublings
	return min(first<<min(max(misses-1, 0), enough), maxPause)
}

// Observe processes an observation. Observations must arrive in the sequence of their requests.
func (w *Watch) Observe(o Observation, now ha.Instant) {
	w.confirmedDead, w.trouble = false, o.Trouble
	if o.State == "" || [...]string{o.Command, o.TCP, o.HTTP} != w.rule.checks() || now.Sub(o.At) > MaxGap {
		w.agent.silence = nil
		return
	}
	if o.Life != w.life {
		w.life, w.agent = o.Life, agent{}
	}
	if o.At.Sub(w.seen) > MaxGap && !w.container() {
		w.agent.suspectFreeze()
	}
	if o.At.Sub(w.seen) > MaxGap || o.Hold != "" {
		w.agent.silence = nil
	}
	w.seen, w.trouble = o.At, ""
	if o.State == Running {
		w.agent.observe(o)
		w.hasSucceeded = w.hasSucceeded || w.container() && w.agent.answered
		w.finding = w.judgeRunning(o, now)
		return
	}
	w.agent = agent{} // it may boot or wake up next, so it has to answer again
	switch {
	case o.State == IOError:
		w.finding = Finding{ha.VerdictIOError, "QEMU reports an error of its storage"}
	case o.Hold != "":
		w.finding = Finding{ha.VerdictHeld, o.Hold}
	case o.State.Dead():
		w.finding, w.confirmedDead = Finding{ha.VerdictDead, fmt.Sprintf("QEMU reports the state '%s'", o.State)}, true
	default:
		w.finding = Finding{ha.VerdictHeld, fmt.Sprintf("it is in the state '%.40s'", o.State)}
	}
}

// suspectFreeze records that another client may have started a file system freeze. The agent executes one command
// at a time, so it is silent until the freeze completes, even if that client has disconnected.
func (a *agent) suspectFreeze() {
	a.maybeFrozen = a.maybeFrozen || a.misses < sureMisses
	a.silence = nil
}

func (a *agent) observe(o Observation) {
	switch o.Answer {
	case NoAgent: // it was stopped on purpose, or the guest reboots
		*a = agent{}
	case Occupied:
		a.suspectFreeze()
	case Answered, Frozen:
		*a = agent{answered: true, frozen: o.Answer == Frozen, maybeFrozen: o.Answer == Frozen}
	case Late:
		*a = agent{answered: true, frozen: a.frozen, maybeFrozen: a.maybeFrozen}
	case Silent:
		a.misses, a.asked = a.misses+1, o.At
	case NotAsked:
	}
}

func (w *Watch) judgeRunning(o Observation, now ha.Instant) Finding {
	a, words := &w.agent, agentWords
	if w.container() {
		words = commandWords
	}
	if w.sid.Guestless() {
		words = reasons{"its check succeeds", "its check has not succeeded since its start", "its check fails", "its check has failed for %d s"}
		words.unconfirmed = fmt.Sprintf("%s (%.60s)", words.unconfirmed, o.Trouble)
		words.silent = fmt.Sprintf("%s (%.60s)", words.silent, o.Trouble)
	}
	switch {
	case o.Hold != "":
		return Finding{ha.VerdictHeld, o.Hold}
	case o.Answer == Occupied:
		return Finding{ha.VerdictHeld, "its agent serves another client"}
	case !a.answered && !w.hasSucceeded:
		return Finding{ha.VerdictUnconfirmed, words.unconfirmed}
	}
	if a.misses > 0 {
		w.count(o, now)
	}
	enough := a.silence != nil && a.silence.enough
	switch {
	case enough && a.maybeFrozen:
		return Finding{ha.VerdictUnsure, fmt.Sprintf(words.dead, w.rule.Silence)}
	case enough && w.container():
		w.confirmedDead = o.Answer == Silent
		return Finding{ha.VerdictDead, fmt.Sprintf(words.dead+" (%.60s)", w.limit(), o.Trouble)}
	case enough:
		w.confirmedDead = o.Answer == Silent
		return Finding{ha.VerdictDead, fmt.Sprintf(words.dead, w.rule.Silence)}
	case !a.answered:
		return Finding{ha.VerdictUnconfirmed, words.unconfirmed}
	case a.frozen:
		return Finding{ha.VerdictHeld, "its file systems are frozen"}
	case a.misses >= sureMisses: // a single miss does not justify a status write
		return Finding{ha.VerdictSilent, words.silent}
	}
	return Finding{ha.VerdictWell, words.well}
}

// count measures the period without answers and disk I/O. The period runs from the arrival of the first observation
// to the request of the last one, so it is never overestimated.
func (w *Watch) count(o Observation, now ha.Instant) {
	a := &w.agent
	if o.DiskRequests == 0 && !w.container() {
		a.silence = nil
		return
	}
	if a.silence == nil || a.silence.requests != o.DiskRequests {
		a.silence = &silence{since: now, requests: o.DiskRequests}
	}
	if q := a.silence; o.Answer == Silent {
		q.misses++
		q.enough = q.misses >= deadMisses && o.At.Sub(q.since) >= w.limit()
	}
}

// reasons has the reasons for one kind of guest.
type reasons struct{ well, unconfirmed, silent, dead string }

var (
	agentWords = reasons{
		well: "its agent answers", unconfirmed: "no agent has answered, so only QEMU's state is checked",
		silent: "its agent does not answer", dead: "its agent was silent for %d s, without any disk I/O",
	}
	commandWords = reasons{
		well: "its command succeeds", unconfirmed: "its command has not succeeded yet",
		silent: "its command fails", dead: "its command has failed for %d s",
	}
)

// Finding returns the verdict, which is "" before the first observation.
func (w *Watch) Finding(now ha.Instant) Finding {
	switch {
	case w.sid.Type() == ha.AddressType || w.sid.Guestless() && w.rule.empty():
		return Finding{}
	case w.container() && w.rule.empty():
		return Finding{ha.VerdictUnconfirmed, "the policy has no command, so nothing is checked"}
	case now.Sub(w.seen) > MaxGap:
		return Finding{ha.VerdictUnknown, fmt.Sprintf("%.120s", w.trouble)}
	}
	return w.finding
}

// Due reports whether the guest has just been found dead and may be restarted. life identifies the run that was
// found dead.
func (w *Watch) Due(now ha.Instant) (life string, due bool) {
	return w.life, w.confirmedDead && now.Sub(w.seen) <= maxAge && now >= w.notBefore
}

// RecordAttempt records an attempt to restart the guest. If the guest survives it, the next attempt needs a pause
// and a new finding.
func (w *Watch) RecordAttempt(now ha.Instant) { w.Postpone(now + retryPause) }

// Postpone prevents a restart before the given time. Until then the agent gets no extra queries to confirm that it
// is dead.
func (w *Watch) Postpone(until ha.Instant) { w.notBefore, w.confirmedDead = until, false }
