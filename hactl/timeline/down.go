package timeline

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
)

// bootedWithoutExitRecord handles the first start of a daemon after a boot if the daemon had not recorded
// its exit. It adds a [Down] account whose detail is the ID of the boot that ended. explainDowns
// fills in the text.
func (r *reader) bootedWithoutExitRecord(e *history.Event) { r.own(e, Down, "down").detail = r.boot }

// wentDown handles a daemon's report of how an earlier boot ended.
func (r *reader) wentDown(e *history.Event) {
	a := r.own(e, Down, "down")
	a.detail = e.Reset.Boot
	a.at = cmp.Or(e.Reset.Booted, a.at)
}

// bootOf names a boot of a node.
type bootOf struct{ node, id string }

// life is what the records show about one boot of a node.
type life struct {
	first, last history.Time // the times of the first and last event
	shutsDown   bool         // its LRM has learned of a shutdown
	shutDown    bool         // the LRM then exited cleanly

	account *account // the first Down account for this boot
	reset   *history.Reset
}

// explainDowns keeps one [Down] account for each boot that ended without a shutdown, and determines
// its cause.
func explainDowns(accounts []*account, events []history.Event) []*account {
	if !slices.ContainsFunc(accounts, func(a *account) bool { return a.What == Down }) {
		return accounts
	}
	lives, steps := livesOf(events)
	var ended []*life
	accounts = slices.DeleteFunc(accounts, func(a *account) bool {
		if a.What != Down {
			return false
		}
		l := lives[bootOf{a.Node, a.detail}]
		if l == nil || a.detail == "" && a.at-l.account.at > apart {
			l = &life{}
			lives[bootOf{a.Node, a.detail}] = l
		}
		if l.account == nil {
			l.account, ended = a, append(ended, l)
		}
		if a.event.Kind == history.KindReset {
			l.reset = joined(l.reset, a.event.Reset)
		}
		return l.account != a
	})
	for _, l := range ended {
		a := l.account
		if l.shutDown && l.reset == nil {
			a.What, a.Text = Daemon, "pve-ha-"+string(a.By.Program())+" on "+a.Node+" had not recorded its end before the shutdown"
			continue
		}
		cause, text := l.explain(steps[a.Node])
		a.Cause, a.Text = cause, a.Node+" has booted; it had "+text
	}
	return accounts
}

// livesOf returns the boots, and the steps of the fence devices by node.
func livesOf(events []history.Event) (map[bootOf]*life, map[string][]ha.FenceRecord) {
	lives, steps, current := map[bootOf]*life{}, map[string][]ha.FenceRecord{}, map[history.Source]*life{}
	for i := range events {
		e := &events[i]
		if e.Kind == history.KindDevice && e.Device != nil {
			steps[e.Node] = append(steps[e.Node], *e.Device)
		}
		if e.Kind == history.KindStart && e.Start != nil && e.Start.Boot != "" {
			boot := bootOf{e.By.Node(), e.Start.Boot}
			lives[boot] = cmp.Or(lives[boot], &life{first: e.Time})
			current[e.By] = lives[boot]
		}
		l := current[e.By]
		if e.Kind == history.KindLoss { // the lost events may include a start in another boot
			delete(current, e.By)
		} else if l != nil {
			l.first, l.last = min(l.first, e.Time), max(l.last, e.Time)
			l.shutsDown = l.shutsDown || e.Kind == history.KindShutdown
			l.shutDown = l.shutDown || l.shutsDown && e.Kind == history.KindStop && e.By.Program() == history.LRM
		}
	}
	return lives, steps
}

// joined merges two reports of the same reset. a may be nil.
func joined(a, b *history.Reset) *history.Reset {
	if a == nil {
		return b
	}
	if a.Expired == 0 {
		a, b = b, a
	}
	r := *a
	r.Drill = cmp.Or(a.Drill, b.Drill)
	r.QuorumLost = cmp.Or(a.QuorumLost, b.QuorumLost)
	r.FilesLost = cmp.Or(a.FilesLost, b.FilesLost)
	r.LockLost = cmp.Or(a.LockLost, b.LockLost)
	r.Hung = cmp.Or(a.Hung, b.Hung)
	r.Fence = cmp.Or(a.Fence, b.Fence)
	r.MuxLost = a.MuxLost || b.MuxLost
	r.Panic = cmp.Or(a.Panic, b.Panic)
	r.Killed = a.Killed || b.Killed
	r.LinksDown = map[string]history.Time{}
	maps.Copy(r.LinksDown, a.LinksDown)
	maps.Copy(r.LinksDown, b.LinksDown)
	return &r
}

// explain returns why the boot ended, and a phrase that completes "it had ...".
func (l *life) explain(steps []ha.FenceRecord) (history.Cause, string) {
	r, booted := cmp.Or(l.reset, &history.Reset{}), l.account.at
	if r.Drill != 0 {
		return CauseDrill, "been reset in a drill of its watchdog"
	}
	first, last := cmp.Or(l.first, r.Armed), max(l.last, r.Armed, r.Expired)
	off, switched := firstSwitchOff(steps, first, last, booted)
	// Due may assume that the watchdog device resets after twice its timeout. If that is wrong, the
	// reset comes after half the time.
	soonest := r.Expired + (r.Due-r.Expired)/2 - second
	switch {
	case switched && (r.Expired == 0 || off.confirmed < soonest):
		return CauseDevice, "been switched off by its fence device '" + off.device + "' at " + clock(off.began, booted) + problems(r)
	case switched && off.began < r.Due:
		return history.CauseUnknown, "been reset by its watchdog or switched off by its fence device '" + off.device + "', both at about " +
			clock(r.Due, booted) + "; which came first is unknown" + problems(r)
	case r.Expired != 0:
		return CauseWatchdog, "been reset by its watchdog, which expired at " + clock(r.Expired, booted) + " as " + r.Culprit() + problems(r)
	}
	if off, found := unconfirmedSwitchOff(steps, first, last, booted); found {
		return history.CauseUnknown, "probably been switched off by its fence device '" + off.device + "' at " + clock(off.began, booted) +
			": that attempt was not confirmed, but the device then found it off" + problems(r)
	}
	return history.CauseUnknown, "gone down without a shutdown, cause unknown" + problems(r)
}

// switchOff is an attempt of a fence device to switch off a running node.
type switchOff struct {
	device           string
	began, confirmed history.Time
}

// skew is how far the clocks of two nodes may differ for a fence device to be matched with a boot.
const skew = 5 * second

// firstSwitchOff returns the earliest switch-off that may have ended a boot. The boot lasted at
// least from first until last, and ended before next. A switch-off after which the node kept
// recording is ignored, because it only cut the node off from its storage.
func firstSwitchOff(steps []ha.FenceRecord, first, last, next history.Time) (found switchOff, ok bool) {
	for _, begin := range steps {
		began := history.Time(begin.Time) * second
		if begin.Step != ha.FenceSwitchingOff || began < first || began > next || ok && began >= found.began {
			continue
		}
		end := endOf(begin, steps)
		if confirmed := history.Time(end.Time+1) * second; end.Step == ha.FenceOff && end.Device == begin.Device && confirmed+skew >= last {
			found, ok = switchOff{begin.Device, began, confirmed}, true
		}
	}
	return found, ok
}

// unconfirmedSwitchOff returns the last attempt to switch off before its device found the node off. An agent that
// times out may still have acted, but the node may also have lost its power meanwhile. The times are those of
// [firstSwitchOff].
func unconfirmedSwitchOff(steps []ha.FenceRecord, first, last, next history.Time) (found switchOff, ok bool) {
	for _, begin := range steps {
		began := history.Time(begin.Time) * second
		if begin.Step != ha.FenceSwitchingOff || began < max(first, found.began) {
			continue
		}
		for _, end := range steps {
			confirmed := history.Time(end.Time+1) * second
			isFoundOff := end.Step == ha.FenceOff && end.Device == begin.Device
			endsTheBoot := confirmed+skew >= last && confirmed <= next+skew
			if isFoundOff && confirmed > began && endsTheBoot {
				found, ok = switchOff{begin.Device, began, confirmed}, true
			}
		}
	}
	return found, ok
}

// endOf returns the step that has ended an attempt to switch off, or zero. Times are whole seconds.
func endOf(begin ha.FenceRecord, steps []ha.FenceRecord) (end ha.FenceRecord) {
	for _, s := range steps {
		off := s.Step == ha.FenceOff
		ends := off && s.Time >= begin.Time || s.Step != ha.FenceConfirming && s.Time > begin.Time
		if ends && (end.Step == "" || s.Time < end.Time || s.Time == end.Time && off) {
			end = s
		}
	}
	return end
}

// problems returns a clause that lists the problems seen before a reset, or "" if the reset has
// another explanation. A failed link is listed only if the cluster was unreachable, because the
// node may have redundant links.
func problems(r *history.Reset) string {
	var parts []string
	add := func(was bool, text string) {
		if was {
			parts = append(parts, text)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.LinksDown)) {
		add(r.QuorumLost != 0 || r.Hung != 0, "network link '"+name+"' down")
	}
	add(r.Hung != 0, platform.Text("a write to {the cluster file system} hung"))
	add(r.FilesLost != 0, "no cluster file system")
	add(r.QuorumLost != 0, "no quorum")
	add(r.LockLost != 0, "lock lost")
	add(r.Fence != 0, "the master wanted it fenced")
	add(r.MuxLost, "no connection to watchdog-mux")
	if parts == nil || r.Explained() {
		return ""
	}
	return "; seen before: " + strings.Join(parts, ", ")
}

// clock formats t for the text of a line. It includes the date if that differs from the date of the
// line.
func clock(t, line history.Time) string {
	if t.Time().Format(time.DateOnly) == line.Time().Format(time.DateOnly) {
		return t.Time().Format(time.TimeOnly)
	}
	return t.Time().Format(time.DateTime)
}
