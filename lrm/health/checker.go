package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/lrm/internal/view"
)

// alertPause is the minimum number of seconds between two notifications of the same verdict on a guest.
const alertPause = 600

// Env is the part of lrm.Env that the checks need.
type Env interface {
	Now() ha.Epoch
	Monotonic() ha.Instant
	ReadManagerStatus() (*ha.ManagerStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	policy.Source
	Examine(requests []Request)
	TakeObservations() []Observation
	PublishedHealth(node string) (map[ha.SID]ha.GuestHealth, error)
	Alert(subject, text string)
}

// Lock is the lock of the node and its watchdog.
type Lock interface {
	// Steady reports whether the LRM is active, with no maintenance, disarm or shutdown requested.
	Steady() bool
	// Confirm refreshes lock and watchdog, and reports whether the node has both and is not to be fenced.
	Confirm() bool
	// Progress refreshes the lock and the watchdog during a long round.
	Progress()
	// Published reports whether the last write of the LRM's status has succeeded.
	Published() bool
}

// Checker applies the health policies to the guests of this node.
type Checker struct {
	env    Env
	round  *view.Round
	lock   Lock
	record history.Sink

	guests   map[ha.SID]*checked // the local guests that have a health policy
	restarts restarts
	crashes  crashes
	records  map[ha.SID]checkRecord
	alerts   []alert // to be sent at the end of the round
}

// NewChecker returns a checker that watches no guest yet.
func NewChecker(env Env, round *view.Round, lock Lock, record history.Sink) *Checker {
	return &Checker{
		env: env, round: round, lock: lock, record: record,
		guests: map[ha.SID]*checked{}, crashes: crashes{}, records: map[ha.SID]checkRecord{},
	}
}

// checked is a guest with a health policy.
type checked struct {
	watch  *Watch
	policy *hacfg.Policy

	finding      Finding
	since        ha.Epoch   // on the wall clock
	limitedUntil ha.Instant // on the monotonic clock
	until        ha.Epoch   // the same on the wall clock

	nextLookup ha.Instant // when the other nodes may be asked again whether the check has succeeded there

	reported   ha.Verdict // the problem last reported, until the guest is healthy again
	reportedAt map[ha.Verdict]ha.Instant
}

// alert is a line of a notification.
type alert struct{ subject, text string }

// enabled reports whether the LRM is in a state to check and restart guests.
func (c *Checker) enabled() bool { return c.lock.Steady() && !c.round.Cluster.Stopping() }

// isChecked reports whether a service is started, and known to the master to run here.
func (c *Checker) isChecked(sid ha.SID) bool {
	s := c.round.Services[sid]
	return c.enabled() && s != nil && s.Node == c.round.Node && s.State == ha.Started && s.Running
}

// Check processes new observations, requests more in a full round, and stops dead guests. The next round starts
// them again like any guest that has exited. publish writes the LRM's status.
func (c *Checker) Check(workers Workers, publish func() bool) {
	if !c.enabled() {
		return
	}
	if c.round.Full {
		c.applyPolicies()
	}
	sids := slices.Sorted(maps.Keys(c.guests))
	c.takeObservations()
	c.relocateCrashing(workers)
	if c.round.Full && len(sids) > 0 {
		var requests []Request
		for _, sid := range sids {
			if r, needed := c.guests[sid].watch.Request(c.env.Monotonic()); needed && c.isChecked(sid) {
				requests = append(requests, r)
			}
		}
		c.env.Examine(requests)
		c.takeObservations()
	}
	for _, sid := range sids {
		if g := c.guests[sid]; c.isChecked(sid) {
			c.shareSuccess(sid, g)
			c.stopIfDead(sid, g, workers, publish)
			c.noteFinding(sid, g)
		}
	}
	c.sendAlerts()
}

// applyPolicies creates, updates and removes watches to match the policies.
func (c *Checker) applyPolicies() {
	policies, here := c.env.Policies().Health, c.round.Node
	maps.DeleteFunc(c.guests, func(sid ha.SID, _ *checked) bool {
		s := c.round.Services[sid]
		return policies[sid] == nil || s == nil || s.Node != here || s.State == ha.Stopped
	})
	maps.DeleteFunc(c.records, func(sid ha.SID, _ checkRecord) bool { return c.round.Services[sid] == nil })
	for sid, p := range policies {
		g := c.guests[sid]
		if g == nil && c.isChecked(sid) {
			g = &checked{watch: NewWatch(sid, c.env.Monotonic()), policy: p, reportedAt: map[ha.Verdict]ha.Instant{}}
			c.guests[sid] = g
		}
		if g == nil {
			continue
		}
		if p.MaxRestarts != g.policy.MaxRestarts {
			g.limitedUntil = 0
			g.watch.RecordAttempt(c.env.Monotonic())
		}
		g.policy = p
		g.watch.Apply(Rule{Silence: p.SilenceOf(sid), Command: p.Command, TCP: p.TCP, HTTP: p.HTTP})
	}
}

func (c *Checker) takeObservations() {
	for _, o := range c.env.TakeObservations() {
		if g := c.guests[o.SID]; o.Crashes > 0 {
			c.crashes.add(o.SID, o.Crashes, c.env.Monotonic())
		} else if g != nil {
			g.watch.Observe(o, c.env.Monotonic())
		}
	}
}

// noteFinding saves the verdict for the status, and reports a problem that no restart is going to fix.
func (c *Checker) noteFinding(sid ha.SID, g *checked) {
	now := c.env.Monotonic()
	f := g.watch.Finding(now)
	if f.Verdict == ha.VerdictDead && now < g.limitedUntil {
		f.Verdict = ha.VerdictLimit
	}
	if f.Verdict != g.finding.Verdict {
		g.since = c.env.Now()
	}
	g.finding = f
	var subject, text string
	switch f.Verdict {
	case ha.VerdictWell, ha.VerdictUnconfirmed:
		g.reported = ""
	case ha.VerdictIOError:
		subject = "is paused by an I/O error"
		text = "is paused and is not restarted: " + f.Reason + platform.Text(". Repair the storage, then resume the {guest}")
	case ha.VerdictUnsure:
		subject, text = "seems dead or frozen", "is not restarted, as its file systems may be frozen: "+f.Reason
	case ha.VerdictLimit:
		subject = "is dead and is not restarted"
		text = fmt.Sprintf("is dead: %s. It is not restarted for %s, as it has reached its limit of %d an hour",
			f.Reason, view.Duration(g.limitedUntil.Sub(now)), g.policy.MaxRestarts)
	case ha.VerdictHeld, ha.VerdictSilent, ha.VerdictDead, ha.VerdictUnknown:
	}
	if at, before := g.reportedAt[f.Verdict]; text != "" && g.reported != f.Verdict && (!before || now.Sub(at) >= alertPause) {
		g.reported, g.reportedAt[f.Verdict] = f.Verdict, now
		c.report(sid, g.policy.ID, subject, text)
	}
}

// report writes to the log and the history, and queues a notification. subject and text are appended to the name of
// the guest.
func (c *Checker) report(sid ha.SID, policy, subject, text string) {
	name := fmt.Sprintf("%s on %s ", sid, c.round.Node)
	c.round.Logf(ha.LevelWarning, sid, "health: %s%s", name, text)
	c.record.Remark(sid, history.Remark{Subject: history.SubjectHealth, Policy: policy, Text: name + text})
	c.alerts = append(c.alerts, alert{name + subject, name + text + "."})
}

// sendAlerts sends the queued alerts as one notification, because a storage failure affects many guests at once.
func (c *Checker) sendAlerts() {
	alerts := c.alerts
	if len(alerts) == 0 {
		return
	}
	c.alerts = nil
	subject, lines := alerts[0].subject, make([]string, len(alerts))
	if len(alerts) > 1 {
		subject += fmt.Sprintf(", and %d more", len(alerts)-1)
	}
	for i, a := range alerts {
		lines[i] = a.text
	}
	c.env.Alert(subject, strings.Join(lines, "\n"))
}

// CollectStatus expires old restarts and returns the value for [ha.LRMStatus.Health].
func (c *Checker) CollectStatus() map[ha.SID]ha.GuestHealth {
	all := map[ha.SID]ha.GuestHealth{}
	for sid, times := range c.refreshRestarts() {
		all[sid] = ha.GuestHealth{Restarts: slices.Clone(times)}
	}
	for sid, g := range c.guests {
		if g.finding.Verdict == "" || !c.isChecked(sid) {
			continue
		}
		h := ha.GuestHealth{Verdict: g.finding.Verdict, Reason: g.finding.Reason, Since: g.since, Restarts: all[sid].Restarts}
		if h.Verdict == ha.VerdictLimit {
			h.Until = g.until
		}
		all[sid] = h
	}
	c.addRecords(all)
	if len(all) == 0 {
		return nil
	}
	return all
}
