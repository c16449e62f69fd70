package timeline

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// reader turns the events of one source into accounts.
type reader struct {
	coverage
	accounts      *[]*account
	ruleEvaluator ruleEvaluator

	view      *history.View
	tookOver  ha.Epoch                  // the timestamp of the latest master's first status
	ahead     history.Time              // the last noted offset from the master's clock
	places    map[ha.SID]history.Entry  // the last known entry of each service; after a gap, all count as started
	placesAt  history.Time              // the last time at which places was current
	decisions map[ha.SID]*history.Event // move decisions that the status does not show yet
	recovered map[ha.SID]*account       // recoveries that the status does not show yet
	rollbacks map[ha.SID]*history.Event // the last change of node, if a stale status has caused it
	found     map[ha.SID]string         // where the master has found a guest
	fenced    map[string]ha.Epoch       // the stamp of the last fencing that was inferred, by node
	steps     map[string]ha.FenceRecord // the last fence device step, by node
	removed   map[string]bool           // the nodes whose deletion was reported

	filesEnded history.Time // when pmxcfs stopped answering; cleared when quorum returns
	restarts   []stretch    // the periods in which pmxcfs was restarting
	// ran holds the guests that may have run on this node since it booted. It is nil if the record
	// does not cover that whole period.
	ran map[ha.SID]bool
}

func newReader(first *history.Event, accounts *[]*account) *reader {
	return &reader{
		coverage: coverage{by: first.By, first: first}, accounts: accounts,
		places: map[ha.SID]history.Entry{}, decisions: map[ha.SID]*history.Event{}, found: map[ha.SID]string{}, fenced: map[string]ha.Epoch{},
		steps: map[string]ha.FenceRecord{}, recovered: map[ha.SID]*account{}, removed: map[string]bool{},
		rollbacks: map[ha.SID]*history.Event{},
	}
}

// catchUp is how long after a gap an event may still describe a change that happened during the
// gap.
const catchUp = 60 * second

// report adds an account of an event, about its service and node.
func (r *reader) report(e *history.Event, what What, format string, args ...any) *account {
	a := &account{Line: Line{What: what, SID: e.SID, Node: e.Node, By: e.By, Text: fmt.Sprintf(format, args...)}, at: e.Time, event: e}
	if gap := r.lastGap(); e.Late && gap != nil && (gap.until == 0 || e.Time-gap.until <= catchUp) {
		a.since, a.Text = gap.from, a.Text+", noticed after a gap"
	}
	*r.accounts = append(*r.accounts, a)
	return a
}

// own is like report, for an event that concerns the recording node itself.
func (r *reader) own(e *history.Event, what What, format string, args ...any) *account {
	a := r.report(e, what, format, args...)
	a.Node, a.certainty = r.by.Node(), done
	return a
}

// read processes the next event of the source. It skips an event that lacks the payload for its
// kind.
func (r *reader) read(e *history.Event) {
	if e.Kind == history.KindStart && e.Start != nil && r.running {
		r.endedWithoutExitRecord(e)
	}
	if e.Kind == history.KindStart && e.Start != nil && e.Start.Boot != r.boot {
		r.view = nil // the first view after a boot is not a change
	}
	r.followGuests(e)
	r.follow(e)
	r.compareClock(e)
	switch k := e.Kind; {
	case k == history.KindLoss && e.Loss != nil && e.Loss.Kind == history.LossPaused:
		r.view = nil // changes during the pause must not be dated to its end
	case k == history.KindView && e.View != nil:
		r.viewChanged(e)
	case k == history.KindLink && e.Link != nil:
		a := r.own(e, Link, "network link '%s' of %s %s", e.Link.Name, r.by.Node(), either(e.Link.Up, "is up again", "is down"))
		a.detail = a.Text
	case k == history.KindPlaces:
		r.comparePlaces(e)
	case k == history.KindMaster:
		r.tookOver = e.Stamp
		r.report(e, Master, "%s is the master", e.Node)
	case k == history.KindNode && e.NodeChange != nil:
		r.nodeChanged(e)
	case k == history.KindService && e.ServiceChange != nil:
		r.serviceChanged(e)
	case k == history.KindDevice && e.Device != nil:
		r.deviceStep(e)
	case k == history.KindConfirm && e.Confirmation != nil:
		r.report(e, Confirmed, "%s confirms that %s is off", e.Confirmation.Who(), e.Node).Issuer = e.Confirmation.By
	case k == history.KindWaiting:
		r.report(e, Waiting, platform.Text("%s waits for confirmation that %s is off: its {guest} may run there without a watchdog"), e.SID, e.Node).detail = "proof"
	case k == history.KindDisarm && e.Disarm != nil:
		r.disarmed(e)
	case k == history.KindMode:
		r.modeChanged(e)
	case k == history.KindConfig && e.Config != nil:
		r.configChanged(e)
	case k == history.KindCommand && e.Command != nil:
		r.command(e)
	case k == history.KindRules && e.Rules != nil:
		r.ruleEvaluator.take(e.Rules)
	case k == history.KindDecision && e.Reason != nil:
		r.decided(e)
	case (k == history.KindFence || k == history.KindTakeover) && e.Fence != nil:
		r.lockBroken(e)
	case k == history.KindAction && e.Action != nil:
		r.acted(e)
	case k == history.KindShutdown && e.Shutdown != nil:
		r.own(e, Shutdown, "%s %s, with the shutdown policy '%s'", r.by.Node(), either(e.Shutdown.Reboot, "reboots", "shuts down"), e.Shutdown.Policy).Cause = CauseShutdown
	case k == history.KindReset && e.Reset != nil:
		r.wentDown(e)
	case k == history.KindRemark && e.Remark != nil:
		r.remark(e)
	case !slices.Contains(history.Kinds, k):
		r.report(e, Newer, "%s has recorded an event that only a newer release knows: %.40q", r.by.Node(), k).detail = string(k) + string(e.By)
	}
	if r.sees() && r.by.Program().IsWitness() {
		r.placesAt = e.Time
	}
}

// remark reports a free-text message of a daemon. The subject of the remark becomes the kind of the
// line.
func (r *reader) remark(e *history.Event) {
	text := e.Remark.Text
	if e.Remark.Policy != "" {
		text += " (policy '" + e.Remark.Policy + "')"
	}
	a := r.report(e, What(e.Remark.Subject), "%s", text)
	a.detail = text
	if isSeenByAll := e.Remark.Subject == history.SubjectStore; !isSeenByAll {
		a.detail += string(e.By)
	}
}

func (r *reader) disarmed(e *history.Event) {
	text := "HA is armed again"
	switch d := e.Disarm; d.State {
	case "":
	case ha.Disarming:
		text = fmt.Sprintf("HA is being disarmed (%s)", d.Mode)
	case ha.Disarmed:
		text = fmt.Sprintf("HA is disarmed (%s)", d.Mode)
	default:
		text = fmt.Sprintf("HA is in the state '%s'", d.State)
	}
	r.report(e, Disarm, "%s", text).detail = text
}

func (r *reader) command(e *history.Event) {
	c := e.Command
	if c.Refusal != "" {
		r.report(e, Refused, "the master refuses: %s", c.Refusal).detail = c.Refusal
		return
	}
	a := r.report(e, Command, "command '%s'", c.Line)
	a.detail = c.Line
	if c.Issuer != "" {
		a.Issuer, a.Text, a.certainty = c.Issuer, a.Text+" from "+c.Issuer, done
	}
}

func (r *reader) configChanged(e *history.Event) {
	r.ruleEvaluator.changed(e)
	text := configText(e.Config)
	a := r.report(e, Config, "%s", text)
	a.detail = text
	if e.Config.File == store.FenceFile { // an LRM records only that the file has changed
		a.detail = e.Config.File
	}
	if issuer := e.Config.Issuer; issuer != "" {
		a.Issuer, a.Text, a.certainty = issuer, a.Text+" by "+issuer, done
	}
}

func configText(c *history.Config) string {
	text := strings.TrimPrefix(c.File, "ha/")
	if c.Section != "" {
		text += ": " + c.Section
	}
	switch {
	case c.Removed:
		return text + " removed"
	case c.Added:
		text += " added"
	default:
		text += " changed"
	}
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(c.Set)) {
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %.200s", key, c.Set[key])))
	}
	for _, key := range c.Unset {
		parts = append(parts, "no "+key)
	}
	if parts == nil {
		return text
	}
	return text + " (" + strings.Join(parts, "; ") + ")"
}

func either(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}
