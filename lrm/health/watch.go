package health

import (
	"fmt"

	"pveha/internal/ha"
)

// Times in seconds.
const (
	// MaxGap is the longest time between two observations that counts as watched.
	MaxGap = 45
	// maxAge is how old the observation may be on which a guest is restarted.
	maxAge = 15
	// firstPause is the time from the first question without an answer to the next. It doubles each
	// time, up to maxPause. A little less than a round, so that the next round asks.
	firstPause = 9
	maxPause   = 24 * 3600
	// retryPause is the least time between two attempts to restart a guest.
	retryPause = 60
)

const (
	// deadMisses is how many questions must stay unanswered within the time without disk I/O.
	deadMisses = 3
	// sureMisses is after how many an agent is known to be silent. No freeze can begin then.
	sureMisses = 2
)

// Rule is what a policy asks for.
type Rule struct {
	Silence   ha.Epoch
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
	seen          ha.Epoch // the last request about which something is known; at first the begin of the watch
	finding       Finding
	trouble       string   // why the last observation is unknown
	confirmedDead bool     // the last observation shows that the guest is dead
	notBefore     ha.Epoch // no restart before

	agent agent
}

// agent is what is known of the agent of a VM, or of the command in a container.
type agent struct {
	answered    bool
	frozen      bool // by its last answer
	maybeFrozen bool // a freeze may have begun since its last answer, and may keep it busy
	misses      int  // questions since its last answer
	asked       ha.Epoch
	silence     *silence // nil: silence is not counted now
}

// silence is a time without answers and without disk I/O.
type silence struct {
	since    ha.Epoch
	requests uint64
	misses   int
	enough   bool // it has lasted as long as the rule asks
}

// NewWatch returns the watch of a guest of which nothing is known yet.
func NewWatch(sid ha.SID, now ha.Epoch) *Watch { return &Watch{sid: sid, seen: now} }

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
	}
	if rule != w.rule {
		w.finding, w.confirmedDead, w.agent.silence = Finding{}, false, nil
	}
	w.rule = rule
}

// container reports whether it is checked by what the rule says, and not by QEMU. So is a unit.
func (w *Watch) container() bool { return w.sid.Type() == "ct" || w.sid.Type() == ha.UnitType }

// Request returns what is to be found out now, or false if the rule checks nothing.
func (w *Watch) Request(now ha.Epoch) (Request, bool) {
	a, q := w.agent, w.agent.silence
	r := Request{SID: w.sid, At: now, Command: w.rule.Command, TCP: w.rule.TCP, HTTP: w.rule.HTTP, Counters: a.answered && a.misses > 0}
	if q != nil && now-q.since >= w.rule.Silence && now >= w.notBefore {
		r.Decisive = !q.enough || w.container() || !a.maybeFrozen && now-a.asked >= retryPause
	}
	r.Ask = w.container() || r.Decisive || a.misses == 0 || now-a.asked >= Pause(a.misses, firstPause)
	return r, w.sid.Type() != ha.AddressType && (!w.container() || !w.rule.empty())
}

// Pause returns the time from the last of some unanswered questions to the next. It doubles, so that
// only few pile up in the guest.
func Pause(misses int, first ha.Epoch) ha.Epoch {
	const enough = 20 // doublings
	return min(first<<min(max(misses-1, 0), enough), maxPause)
}

// Observe takes an observation. They must come in the order of their requests.
func (w *Watch) Observe(o Observation, now ha.Epoch) {
	w.confirmedDead, w.trouble = false, o.Trouble
	if o.State == "" || [...]string{o.Command, o.TCP, o.HTTP} != w.rule.checks() || now-o.At > MaxGap {
		w.agent.silence = nil
		return
	}
	if o.Life != w.life {
		w.life, w.agent = o.Life, agent{}
	}
	if o.At-w.seen > MaxGap && !w.container() {
		w.agent.suspectFreeze()
	}
	if o.At-w.seen > MaxGap || o.Hold != "" {
		w.agent.silence = nil
	}
	w.seen, w.trouble = o.At, ""
	if o.State == Running {
		w.agent.observe(o)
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

// suspectFreeze notes that somebody may have begun a freeze. The agent does one command at a time, so
// it is silent until that has ended, also if its client has left.
func (a *agent) suspectFreeze() {
	a.maybeFrozen, a.silence = a.maybeFrozen || a.misses < sureMisses, nil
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

func (w *Watch) judgeRunning(o Observation, now ha.Epoch) Finding {
	a, words := &w.agent, agentWords
	if w.container() {
		words = commandWords
	}
	if w.sid.Guestless() {
		words = reasons{"its check succeeds", "its check has not succeeded since its start", "its check fails", "its check has failed for %d s"}
		words.unproven, words.silent = fmt.Sprintf("%s (%.60s)", words.unproven, o.Trouble), fmt.Sprintf("%s (%.60s)", words.silent, o.Trouble)
	}
	switch {
	case o.Hold != "":
		return Finding{ha.VerdictHeld, o.Hold}
	case o.Answer == Occupied:
		return Finding{ha.VerdictHeld, "its agent serves another client"}
	case !a.answered:
		return Finding{ha.VerdictUnproven, words.unproven}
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
		return Finding{ha.VerdictDead, fmt.Sprintf(words.dead+" (%.60s)", w.rule.Silence, o.Trouble)}
	case enough:
		w.confirmedDead = o.Answer == Silent
		return Finding{ha.VerdictDead, fmt.Sprintf(words.dead, w.rule.Silence)}
	case a.frozen:
		return Finding{ha.VerdictHeld, "its file systems are frozen"}
	case a.misses >= sureMisses: // one is not worth a write of the status
		return Finding{ha.VerdictSilent, words.silent}
	}
	return Finding{ha.VerdictWell, words.well}
}

// count counts the time without answers and disk I/O. It begins when the observation has come and ends
// when the last was requested, so it is never longer than what was seen.
func (w *Watch) count(o Observation, now ha.Epoch) {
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
		q.enough = q.misses >= deadMisses && o.At-q.since >= w.rule.Silence
	}
}

// reasons has the reasons for one kind of guest.
type reasons struct{ well, unproven, silent, dead string }

var (
	agentWords = reasons{
		well: "its agent answers", unproven: "no agent has answered, so only QEMU's state is checked",
		silent: "its agent does not answer", dead: "its agent was silent for %d s, without any disk I/O",
	}
	commandWords = reasons{
		well: "its command succeeds", unproven: "its command has not succeeded yet",
		silent: "its command fails", dead: "its command has failed for %d s",
	}
)

// Finding returns the verdict, which is "" before the first observation.
func (w *Watch) Finding(now ha.Epoch) Finding {
	switch {
	case w.sid.Type() == ha.AddressType || w.sid.Guestless() && w.rule.empty():
		return Finding{}
	case w.container() && w.rule.empty():
		return Finding{ha.VerdictUnproven, "the policy has no command, so nothing is checked"}
	case now-w.seen > MaxGap:
		return Finding{ha.VerdictUnknown, fmt.Sprintf("%.120s", w.trouble)}
	}
	return w.finding
}

// Due reports whether the guest has just been shown to be dead, and in which life.
func (w *Watch) Due(now ha.Epoch) (life string, due bool) {
	return w.life, w.confirmedDead && now-w.seen <= maxAge && now >= w.notBefore
}

// RecordAttempt notes an attempt to restart the guest. If it lives on, the next needs a new proof and a pause.
func (w *Watch) RecordAttempt(now ha.Epoch) { w.Postpone(now + retryPause) }

// Postpone makes the guest not due before a time. Its agent is spared the questions for a proof until then.
func (w *Watch) Postpone(until ha.Epoch) { w.notBefore, w.confirmedDead = until, false }
