package timeline

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

// The maximum times between a cause and the move that is attributed to it.
const (
	// queued applies to a command in the master's queue. A Perl master reads the queue every ten
	// seconds.
	queued = 30 * second
	// waited applies to a command that is known to have been delayed, in the queue or in the status
	// entry of a busy service.
	waited = 3600 * second
	// stolen is the time between a master moving a guest's configuration and writing the status.
	stolen = 5 * second
)

// shutdownTime is how long the announcement of a shutdown stays valid. A shutdown waits up to an
// hour for the LRM.
const shutdownTime = 3900 * second

// movingNothing are the files whose change is not taken as the cause of a move.
var movingNothing = []string{store.FenceFile, store.FenceOptionsFile, store.PoliciesFile, store.WatchdogProfileFile}

// linker connects causes and effects that were recorded in different events. It processes the
// accounts in chronological order.
type linker struct {
	decisions map[ha.SID][]*history.Event
	guests    map[ha.SID][]*history.Event

	commands  map[ha.SID]*account     // the last move that was asked for
	began     map[ha.SID]history.Time // when the last move began, which voids all earlier commands
	ended     map[ha.SID]history.Time // when the last move ended
	moves     map[ha.SID]*account     // the moves in progress
	running   map[ha.SID]bool         // the guest kept running, so an apparent start is not reported
	announced map[string]*account     // nodes that shut down
	lost      map[string]*account     // lost nodes that have not rejoined
	joined    map[string]history.Time // when each node last joined
	change    *account                // the last configuration change or join, after which rules may move a service
}

// link adds causes and texts to the accounts. It clears the text of redundant accounts, which
// [Build] then drops.
func link(accounts []*account, events []history.Event) {
	l := linker{
		decisions: map[ha.SID][]*history.Event{}, guests: map[ha.SID][]*history.Event{}, commands: map[ha.SID]*account{},
		began: map[ha.SID]history.Time{}, moves: map[ha.SID]*account{}, running: map[ha.SID]bool{}, announced: map[string]*account{}, lost: map[string]*account{},
		joined: map[string]history.Time{}, ended: map[ha.SID]history.Time{},
	}
	for i := range events {
		if e := &events[i]; e.Kind == history.KindDecision && e.Reason != nil {
			l.decisions[e.SID] = append(l.decisions[e.SID], e)
		} else if e.Kind == history.KindGuest && !e.Late {
			l.guests[e.SID] = append(l.guests[e.SID], e)
		}
	}
	for _, index := range []map[ha.SID][]*history.Event{l.decisions, l.guests} {
		for _, list := range index {
			slices.SortStableFunc(list, func(a, b *history.Event) int { return cmp.Compare(a.Time, b.Time) })
		}
	}
	for _, a := range accounts {
		if a.since == 0 || a.What == Command {
			l.follow(a)
		}
	}
	linkCommands(accounts)
}

func (l *linker) follow(a *account) {
	if last := l.announced[a.Node]; last != nil && a.at-last.at > shutdownTime {
		delete(l.announced, a.Node)
	}
	switch what := a.What; {
	case what == Command && a.SID != "" && a.Node != "":
		l.commands[a.SID] = a
	case what == Refused:
		delete(l.commands, a.SID)
	case what == Config && !slices.Contains(movingNothing, a.event.Config.File):
		l.change = a
	case what == Shutdown && a.certainty != done && l.announced[a.Node] != nil && l.announced[a.Node].certainty == done:
		a.Text = "" // a mode may be seen long after the node has reported it
	case what == Shutdown && a.certainty != done && l.lost[a.Node] != nil && a.at-l.lost[a.Node].at <= apart:
		a.Text = "" // the LRM's mode was read only after the node had left
		left(l.lost[a.Node], a)
	case what == Shutdown:
		l.announced[a.Node] = a
	case what == Lost:
		l.lost[a.Node] = a
		left(a, l.announced[a.Node])
	case what == Joined:
		l.change, l.joined[a.Node] = a, a.at
		fallthrough
	case what == Quorum && a.event.View != nil && a.event.View.Quorate: // when all nodes boot, none is seen to join
		delete(l.announced, a.Node)
		delete(l.lost, a.Node)
	case what == Moving:
		l.begins(a)
	case what == Moved:
		l.ends(a)
	case what == MoveFailed:
		delete(l.moves, a.SID)
		l.running[a.SID] = true
	case what == Thawed:
		l.running[a.SID] = true
	case what == Started && a.certainty != done && l.running[a.SID]:
		a.Text = ""
		fallthrough
	case what == Started || what == Stopped || what == StartFailed:
		delete(l.running, a.SID)
	}
}

// left reports the loss of a node as a shutdown if the node had announced one.
func left(lost, announcement *account) {
	if announcement != nil && announcement.Cause == CauseShutdown {
		lost.Text, lost.Cause = lost.Node+" has left, as it announced", CauseShutdown
	}
}

// between returns the events of a sorted list whose time is between from and until, inclusive.
func between(list []*history.Event, from, until history.Time) []*history.Event {
	at := func(t history.Time) int {
		i, _ := slices.BinarySearchFunc(list, t, func(e *history.Event, t history.Time) int { return cmp.Compare(e.Time, t) })
		return i
	}
	return list[at(from):at(until+1)]
}

// takesCommands reports whether a service carries out a command in this state. In any other, the command is dropped
// with the next change of the state.
func takesCommands(state ha.ServiceState) bool { return state == ha.Started || state == ha.Stopped }

// commandWaited reports whether a change carries out the command that has waited in the entry of the service.
func commandWaited(c *history.ServiceChange) bool {
	return takesCommands(c.From.State) && c.From.Cmd == string(c.To.State)+" "+c.To.Target
}

// borrowReason looks for the recorded decision behind a status change that the deciding master did
// not record. That master may have died after deciding, or an earlier master may have accepted the
// command. Decision and change are matched by time rather than by UID, so the cause counts as
// inferred.
func (l *linker) borrowReason(a *account, fits func(history.Cause) bool) {
	c := a.event.ServiceChange
	age, waits := apart, commandWaited(c)
	if waits {
		age = waited
	}
	written := history.Time(a.event.Stamp) * second // on the master's clock, like the time of a decision
	for _, d := range between(l.decisions[a.SID], written-age, written+2*second) {
		accepted := waits && d.Reason.Cause == history.CauseCommand
		justNow := d.By.Node() == c.Master && written-d.Time <= apart
		if d.Node == a.Node && d.Reason.From == a.From && fits(d.Reason.Cause) && (accepted || justNow) {
			a.reason = d.Reason
			a.infer(d.Reason.Cause)
		}
	}
}

func (l *linker) begins(a *account) {
	if a.renews != "" {
		return // see linkCommands
	}
	if a.reason == nil {
		l.borrowReason(a, func(cause history.Cause) bool { return cause != history.CauseRecovery && cause != history.CauseFound })
	}
	l.findCommand(a)
	a.Text = commandText(a)
	if a.Cause == history.CauseUnknown && l.change != nil && a.at-l.change.at <= queued {
		a.Text += fmt.Sprintf(", %s after this: %s", span(a.at-l.change.at), l.change.Text)
	}
	l.moves[a.SID], l.began[a.SID] = a, a.at
}

// findCommand looks for the command behind a move. A master may refuse or drop a command without
// leaving a trace in the files. A command that was merely seen in the queue is therefore taken as
// the cause only if nothing else explains the move.
func (l *linker) findCommand(a *account) {
	asked, age := append([]ha.SID{a.SID}, a.partners...), queued
	if a.reason != nil || commandWaited(a.event.ServiceChange) {
		age = waited
	}
	if a.reason != nil {
		asked = []ha.SID{cmp.Or(a.reason.Leader, a.SID)}
	}
	for _, sid := range asked {
		cmd := l.commands[sid]
		if cmd == nil || cmd.Node != a.Node || a.at-cmd.at > age || cmd.since != 0 {
			continue
		}
		if a.Cause == history.CauseUnknown && l.mayObey(a, cmd) {
			a.infer(history.CauseCommand)
		}
		if a.Cause != history.CauseCommand {
			continue
		}
		a.Issuer = cmd.Issuer
		if a.reason == nil && sid != a.SID {
			a.reason = &history.Reason{Leader: sid}
		}
		return
	}
}

// mayObey reports whether a command could still be carried out when a move began. The service must
// be started or stopped, and must not have moved since the command. The target must not have joined
// since then either, because the master refuses a move to an offline node.
func (l *linker) mayObey(move, cmd *account) bool {
	if !takesCommands(move.event.ServiceChange.From.State) {
		return false
	}
	return cmd.at > l.began[move.SID] && cmd.at >= l.ended[move.SID] && cmd.at >= l.joined[move.Node]
}

func (l *linker) ends(a *account) {
	from, begin := a.event.ServiceChange.From, l.moves[a.SID]
	delete(l.moves, a.SID)
	l.ended[a.SID] = a.at
	l.running[a.SID] = from.State == ha.Migrate && from.Target == a.Node
	if a.endsMove() {
		a.Text = fmt.Sprintf("%s has moved from %s to %s; cause unknown", a.SID, a.From, a.Node)
		// Without UIDs, the arrival is matched with the last move that began. With UIDs, linkCommands
		// matches them.
		if begin != nil && (begin.CommandUID == "" || a.CommandUID == "") && begin.Node == a.Node && begin.From == a.From {
			completeArrival(a, begin)
		}
		return
	}
	if a.certainty != done && !a.rolledBack {
		// The administrator may have moved the guest, or it had left before its node died.
		early := between(l.guests[a.SID], a.at-waited, a.at-stolen)
		if n := len(early); n > 0 && early[n-1].Node == a.Node {
			a.infer(history.CauseUnknown)
		}
		l.borrowReason(a, func(cause history.Cause) bool { return cause == history.CauseRecovery || cause == history.CauseFound })
	}
	switch cause := a.Cause; {
	case cause == history.CauseRecovery:
		verb := either(a.Probably, "was probably recovered", "recovered")
		a.Text = fmt.Sprintf("%s %s from %s to %s%s", a.SID, verb, a.From, a.Node, choiceText(a.reason)+passedText(a.reason))
	case cause != history.CauseFound:
		a.Text = fmt.Sprintf("%s is on %s instead of %s; cause unknown", a.SID, a.Node, a.From)
	default:
		a.Text = fmt.Sprintf("%s found on %s instead of %s; this master has %s moved it", a.SID, a.Node, a.From, either(a.Probably, "probably not", "not"))
	}
}
