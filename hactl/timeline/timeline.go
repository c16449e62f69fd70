package timeline

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// second is the unit of [history.Time].
const second history.Time = 1000

// apart is how far the times may differ at which two sources record the same thing. A node may look
// ten seconds later than another, and their clocks differ.
const apart = 30 * second

// certainty says which of several accounts of one thing is reported.
type certainty int

const (
	seen     certainty = iota // it shows in the files
	inferred                  // so does its cause
	done                      // the source has done it
)

// account is a thing that happened, as one source has it.
type account struct {
	Line
	at        history.Time
	event     *history.Event
	certainty certainty
	group     *group // while accounts are merged; nil if since is set
	// detail distinguishes it from other events with the same What, SID and Node.
	detail string
	// since is set if it happened at some time between then and at, while its source saw nothing.
	since history.Time

	renews string // of a move that continues with a new order: the UID of the order before it
	// unwritten marks a recovery that the master has carried out, and that is in no status which it has recorded.
	unwritten bool

	reason *history.Reason // of a move, if a master has recorded it
	// Without that, what the rules say.
	rules    []string // that object to the node which it leaves
	partners []ha.SID // with which it stays together
}

// key is the same for all accounts of a thing.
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

// endsMove reports whether a service has arrived at the target of its order.
func (a *account) endsMove() bool {
	if a.What != Moved || a.certainty == done || a.event.ServiceChange == nil {
		return false
	}
	from := a.event.ServiceChange.From
	return from.Moving() && from.Target == a.Node
}

// voice is a source combined with one kind of event. It never reports the same event twice.
type voice struct {
	by   history.Source
	kind history.Kind
}

// Build returns what has happened according to the events of any number of sources. The events of
// each source must be in their order.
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
	accounts = slices.DeleteFunc(accounts, func(a *account) bool { return a.Text == "" })
	accounts = append(gaps(sources, accounts), accounts...)
	slices.SortStableFunc(accounts, byTime)
	lines := make([]Line, len(accounts))
	for i, a := range accounts {
		lines[i] = a.Line
		lines[i].Time = a.at.Time()
	}
	return lines
}

func byTime(a, b *account) int { return cmp.Compare(a.at, b.at) }
