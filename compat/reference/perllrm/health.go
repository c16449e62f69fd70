package perllrm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/health"
)

// alertPause is the least time between two notifications of one verdict on a guest, in seconds.
const alertPause = 600

// checks is the state of the health checks.
type checks struct {
	guests   map[ha.SID]*checked // of this node, with a health policy
	restarts restarts
	alerts   []alert // to be sent at the end of the round
}

// checked is a guest with a health policy.
type checked struct {
	watch  *health.Watch
	policy *hacfg.Policy

	finding      health.Finding
	since        ha.Epoch // on the wall clock
	limitedUntil ha.Epoch // on the monotonic clock
	until        ha.Epoch // the same on the wall clock

	told   ha.Verdict // people know of this trouble, and the guest has not been well since
	toldAt map[ha.Verdict]ha.Epoch
}

// alert is a line of a notification.
type alert struct{ subject, text string }

// checksHealth reports whether the LRM is in a state to check and restart guests.
func (l *LRM) checksHealth() bool {
	return l.cfg.native() && l.state == ha.LRMActive && l.mode == ha.ModeActive && !l.stopping && !l.cluster.Stopping()
}

// isChecked reports whether a service is started, and known to the master to run here.
func (l *LRM) isChecked(sid ha.SID) bool {
	s := l.services[sid]
	return l.checksHealth() && s != nil && s.Node == l.env.NodeName() && s.State == ha.Started && s.Running
}

// checkHealth takes what the probe has seen, asks it again in a full round, and ends guests that are
// dead. The next round starts them, like any guest that has ended.
func (l *LRM) checkHealth() {
	if !l.checksHealth() {
		return
	}
	if l.round.full {
		l.applyHealthPolicies()
	}
	if len(l.checks.guests) == 0 {
		return
	}
	sids := slices.Sorted(maps.Keys(l.checks.guests))
	l.takeObservations()
	if l.round.full {
		var requests []health.Request
		for _, sid := range sids {
			if r, needed := l.checks.guests[sid].watch.Request(l.env.Monotonic()); needed && l.isChecked(sid) {
				requests = append(requests, r)
			}
		}
		l.env.Examine(requests)
		l.takeObservations()
	}
	for _, sid := range sids {
		if c := l.checks.guests[sid]; l.isChecked(sid) {
			l.endIfDead(sid, c)
			l.noteFinding(sid, c)
		}
	}
	l.sendAlerts()
}

// applyHealthPolicies begins and ends the watches of guests.
func (l *LRM) applyHealthPolicies() {
	policies, here := l.env.Policies().Health, l.env.NodeName()
	maps.DeleteFunc(l.checks.guests, func(sid ha.SID, _ *checked) bool {
		s := l.services[sid]
		return policies[sid] == nil || s == nil || s.Node != here || s.State == ha.Stopped
	})
	for sid, p := range policies {
		c := l.checks.guests[sid]
		if c == nil && l.isChecked(sid) {
			c = &checked{watch: health.NewWatch(sid, l.env.Monotonic()), policy: p, toldAt: map[ha.Verdict]ha.Epoch{}}
			l.checks.guests[sid] = c
		}
		if c == nil {
			continue
		}
		if p.MaxRestarts != c.policy.MaxRestarts {
			c.limitedUntil = 0
			c.watch.Tried(l.env.Monotonic())
		}
		c.policy = p
		c.watch.Apply(health.Rule{Silence: p.Silence, Command: p.Command})
	}
}

func (l *LRM) takeObservations() {
	for _, o := range l.env.Observations() {
		if c := l.checks.guests[o.SID]; c != nil {
			c.watch.See(o, l.env.Monotonic())
		}
	}
}

// noteFinding keeps the verdict for the status, and tells people of one that leaves the guest in trouble.
func (l *LRM) noteFinding(sid ha.SID, c *checked) {
	now := l.env.Monotonic()
	f := c.watch.Finding(now)
	if f.Verdict == ha.VerdictDead && now < c.limitedUntil {
		f.Verdict = ha.VerdictLimit
	}
	if f.Verdict != c.finding.Verdict {
		c.since = l.env.Now()
	}
	c.finding = f
	var subject, text string
	switch f.Verdict {
	case ha.VerdictWell, ha.VerdictUnproven:
		c.told = ""
	case ha.VerdictIOError:
		subject, text = "is paused by an I/O error", "is paused and is not restarted: "+f.Reason+". Repair the storage, then resume the guest"
	case ha.VerdictUnsure:
		subject, text = "seems dead or frozen", "is not restarted, as its file systems may be frozen: "+f.Reason
	case ha.VerdictLimit:
		subject = "is dead and is not restarted"
		text = fmt.Sprintf("is dead: %s. It is not restarted for %s, as it has reached its limit of %d an hour",
			f.Reason, formatSeconds(c.limitedUntil-now), c.policy.MaxRestarts)
	case ha.VerdictHeld, ha.VerdictSilent, ha.VerdictDead, ha.VerdictUnknown:
	}
	if at, before := c.toldAt[f.Verdict]; text != "" && c.told != f.Verdict && (!before || now-at >= alertPause) {
		c.told, c.toldAt[f.Verdict] = f.Verdict, now
		l.tellHealth(sid, c.policy.ID, subject, text)
	}
}

// tellHealth tells the log, the history and the administrators. subject and text go on after the name
// of the guest.
func (l *LRM) tellHealth(sid ha.SID, policy, subject, text string) {
	name := fmt.Sprintf("%s on %s ", sid, l.env.NodeName())
	l.log(ha.LevelWarning, sid, "health: %s%s", name, text)
	l.cfg.Record.Remark(sid, history.Remark{Subject: history.SubjectHealth, Policy: policy, Text: name + text})
	l.checks.alerts = append(l.checks.alerts, alert{name + subject, name + text + "."})
}

// sendAlerts sends one notification for all guests of a round, as a storage takes many with it.
func (l *LRM) sendAlerts() {
	alerts := l.checks.alerts
	if len(alerts) == 0 {
		return
	}
	l.checks.alerts = nil
	subject, lines := alerts[0].subject, make([]string, len(alerts))
	if len(alerts) > 1 {
		subject += fmt.Sprintf(", and %d more", len(alerts)-1)
	}
	for i, a := range alerts {
		lines[i] = a.text
	}
	l.env.Alert(subject, strings.Join(lines, "\n"))
}

// healthStatus returns the key of the status.
func (l *LRM) healthStatus() map[ha.SID]ha.GuestHealth {
	if !l.cfg.native() {
		return nil
	}
	all := map[ha.SID]ha.GuestHealth{}
	for sid, times := range l.ownRestarts() {
		all[sid] = ha.GuestHealth{Restarts: slices.Clone(times)}
	}
	for sid, c := range l.checks.guests {
		if c.finding.Verdict == "" || !l.isChecked(sid) {
			continue
		}
		h := ha.GuestHealth{Verdict: c.finding.Verdict, Reason: c.finding.Reason, Since: c.since, Restarts: all[sid].Restarts}
		if h.Verdict == ha.VerdictLimit {
			h.Until = c.until
		}
		all[sid] = h
	}
	if len(all) == 0 {
		return nil
	}
	return all
}
