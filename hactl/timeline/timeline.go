package timeline

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// second is one second in [history.Time], which counts milliseconds.
const second history.Time = 1000

// apart is the maximum difference between the times at which two sources record the same
// occurrence. One node may poll ten seconds later than another, and their clocks differ.
const apart = 30 * second

// certainty ranks the accounts of one occurrence. The account with the highest certainty is
// reported.
type certainty int

const (
	seen     certainty = iota // the source saw the change in the cluster's files
	inferred                  // the files also suggest the cause
	done                      // the source performed the action itself
)

// account is one source's description of an occurrence. A source is one program on one node.
// Several sources usually describe the same occurrence, and [merge] reduces their accounts to one.
type account struct {
	Line
	at        history.Time
	event     *history.Event
	certainty certainty
	group     *group // while accounts are merged; nil if since is set
	// detail distinguishes occurrences that have the same What, SID and Node.
	detail string
	// since is set if the occurrence fell into a gap of the source, at an unknown time between
	// since and at.
	since history.Time

	renews string // the UID of the previous command, if a move continues under a new one
	// unwritten marks a recovery that the master carried out, but that appears in no status in its
	// record.
	unwritten bool
	// rolledBack marks a service that a stale replica has put back, or the return of the current status after
	// that. No master has decided either.
	rolledBack bool

	reason *history.Reason // the reason for a move, if a master has recorded it
	// Without a recorded reason, these fields are derived from the rules.
	rules    []string // the rules that require the service to leave its node
	partners []ha.SID // the services that must be on the same node
}

// key is the same for all accounts of one occurrence.
type key struct {
	what         What
	sid          ha.SID
	node, detail string
}

func (a *account) key() key { return key{a.What, a.SID, a.Node, a.detail} }

// infer gives the account a cause that no record states.
func (a *account) infer(cause history.Cause) {
	a.Cause = cause
	a.Probably = cause != history.CauseUnknown
}

// state gives the account the cause that its source has recorded when it acted.
func (a *account) state(reason *history.Reason) {
	a.reason = reason
	a.Cause = reason.Cause
	a.Probably = false
	a.certainty = done
}

// isRecordedRecovery reports whether the source is the master that has recovered the service.
func (a *account) isRecordedRecovery() bool {
	return a.certainty == done && a.Cause == history.CauseRecovery
}

// endsMove reports whether a service has arrived at the target of its move command.
func (a *account) endsMove() bool {
	if a.What != Moved || a.certainty == done || a.event.ServiceChange == nil {
		return false
	}
	from := a.event.ServiceChange.From
	return !a.rolledBack && from.Moving() && from.Target == a.Node
}

// sourceAndKind is a source combined with one kind of event. It never reports the same event twice.
type sourceAndKind struct {
	by   history.Source
	kind history.Kind
}

// Build merges the events of any number of sources into a timeline. The events of each source must
// be in the order in which they were recorded.
func Build(events []history.Event) []Line {
	readers := map[history.Source]*reader{}
	var sources []*reader
	var accounts []*account
	for i := range events {
		e := &events[i]
		r := readers[e.By]
		if r == nil {
			r = newReader(e, &accounts)
			readers[e.By], sources = r, append(sources, r)
		}
		r.read(e)
	}
	slices.SortStableFunc(accounts, byTime)
	accounts = withoutKnown(merge(explainDowns(accounts, events)))
	link(accounts, events)
	explainRestarts(accounts, sources)
	placeBootsBeforeJoins(accounts, events)
	accounts = slices.DeleteFunc(accounts, func(a *account) bool { return a.Text == "" })
	accounts = append(gaps(sources, accounts), accounts...)
	slices.SortStableFunc(accounts, byTime)
	addSilences(accounts, events)
	lines := make([]Line, len(accounts))
	for i, a := range accounts {
		lines[i] = a.Line
		lines[i].Time = a.at.Time()
	}
	return lines
}

func byTime(a, b *account) int { return cmp.Compare(a.at, b.at) }
