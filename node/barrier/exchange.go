package barrier

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// ReportStore is where guest reports are kept: outside the cluster files, so that a join cannot roll
// them back.
type ReportStore interface {
	// ReadValue returns a value that a node has published in the status store, or nil.
	ReadValue(node, key string) ([]byte, error)
	// SetValue publishes a value of the local node.
	SetValue(key string, value []byte) error
	// LoadLocal returns a file from the local disk, or nil.
	LoadLocal(name string) ([]byte, error)
	// SaveLocal replaces such a file. It does not wait for the disk.
	SaveLocal(name string, text []byte)
}

// Each daemon has a value and a file of its own, so that there is only one writer. The CRM takes part
// because it keeps a node's report available while the LRM is stopped.
var daemons = []string{"crm", lrmDaemon}

const lrmDaemon = "lrm"

// ReportKeyPrefix begins the keys under which the daemons publish reports.
const ReportKeyPrefix = "ha-go-reports-"

func reportFile(daemon string) string { return "guest-reports-" + daemon + ".json" }

// Times of the exchange, in seconds.
const (
	// exchangeInterval is the longest time between two exchanges.
	exchangeInterval = 30
	// arrivalTime is how long after a change of the membership the exchange is repeated. pmxcfs
	// shows a node as online before its values have arrived.
	arrivalTime = 5
)

// exchange keeps a daemon's table of reports up to date, on the local disk and in the status store.
type exchange struct {
	env                Env
	node, daemon, boot string

	reports
	saved []byte     // as it was last handed to the disk
	last  ha.Instant // when the last exchange began
	next  ha.Instant // when the next exchange is due

	issues      bool     // this daemon is the LRM, and has looked at its guests
	unprotected []ha.SID // what its report has to say
	unwritten   *unwrittenList
	guests      map[ha.SID]bool // see [Barrier.ReportGuests]
	upToDate    bool            // this process has issued a report, and has gained no guest since

	unblocked bool // this process has had a current replica

	warning string // the last one that was logged
}

// runIfDue runs an exchange if the membership or the time calls for one, and reports whether it did.
func (x *exchange) runIfDue(m membership, c change) bool {
	arrival := m.stableSince + arrivalTime
	valuesHaveArrived := x.last < arrival && m.now >= arrival
	due := c != unchanged || valuesHaveArrived || m.now >= x.next
	if due {
		x.run(m.view)
	}
	return due
}

// unblock withdraws [unwrittenList.Blocked].
func (x *exchange) unblock(v view) {
	x.unblocked = true
	if x.unwritten != nil && x.unwritten.Blocked != 0 {
		x.unwritten.Blocked = 0
		x.run(v)
	}
}

// run collects the reports that all daemons have published, and passes the result on.
func (x *exchange) run(v view) {
	if v.alwaysConsistent() {
		return // nothing can be rolled back
	}
	x.last = v.now
	published, err := x.collect(v)
	if x.saved == nil || published == nil { // this daemon has just started, or pmxcfs has
		x.load()
	}
	x.updateOwn()
	maps.DeleteFunc(x.table, func(node string, _ report) bool {
		_, member := v.online[node]
		return !member
	})
	x.save()
	if err == nil {
		err = x.publish(v, published)
	}
	now := x.env.Monotonic()
	x.next = now + exchangeInterval
	x.failed = err != nil
	if err == nil {
		return
	}
	x.next = now + arrivalTime
	if !errors.Is(err, store.ErrNoIPC) { // pmxcfs does not answer, which other calls report
		x.warn(platform.Text("unable to exchange {guest} reports with the other nodes - %v"), err)
	}
}

// loadOnce makes the saved reports available before the first exchange.
func (x *exchange) loadOnce(v view) {
	if x.saved == nil && !v.alwaysConsistent() {
		x.load()
	}
}

func (x *exchange) load() {
	for _, daemon := range daemons {
		var m reportMessage
		text, err := x.env.LoadLocal(reportFile(daemon))
		if err == nil && text != nil {
			err = json.Unmarshal(text, &m)
		}
		if err != nil {
			x.warn(platform.Text("ignoring %s, and relying on the {guest} reports of the other daemons - %v"), reportFile(daemon), err)
			continue
		}
		x.table.merge(m.Reports)
	}
}

// collect merges the values of all nodes, and returns that of this daemon. pmxcfs keeps the last
// value of a node that has gone offline.
func (x *exchange) collect(v view) (published []byte, err error) {
	known := maps.Clone(x.table) // most values have the same text as the saved table, and need no parsing
	x.firstHand = map[string]int64{}
	for _, node := range slices.Sorted(maps.Keys(v.online)) {
		var unwritten *unwrittenList
		for _, daemon := range daemons {
			text, err := x.env.ReadValue(node, ReportKeyPrefix+daemon)
			if err != nil {
				return nil, err
			}
			if node == x.node && daemon == x.daemon {
				published = text
			}
			var m reportMessage
			switch {
			case text == nil:
				continue
			case bytes.Equal(text, x.saved):
				m.Reports = known
			case json.Unmarshal(text, &m) != nil:
				continue // a form that this release does not know
			}
			if daemon == lrmDaemon {
				x.firstHand[node] = m.Reports[node].Version
			}
			x.table.merge(m.Reports)
			if m.Unwritten != nil {
				unwritten = m.Unwritten
			}
		}
		x.noteUnwritten(node, unwritten)
	}
	return published, nil
}

func (x *exchange) noteUnwritten(node string, list *unwrittenList) {
	switch {
	case list == nil:
		delete(x.lists, node)
	case list.Time != x.lists[node].Time, list.Blocked != x.lists[node].Blocked:
		x.lists[node] = seenList{*list, x.env.Monotonic()}
	}
}

// updateOwn brings the report of the local node up to date.
func (x *exchange) updateOwn() {
	last, known := x.table[x.node]
	if last.Boot != x.boot {
		x.table.void(x.node)
	}
	ofThisBoot := known && !last.Void && last.Boot == x.boot
	accurate := x.upToDate && ofThisBoot && slices.Equal(last.Guests, x.unprotected)
	if !x.issues || accurate {
		return
	}
	x.upToDate = true
	// The clock keeps the versions growing on a node that has lost its disk.
	now := x.env.Now()
	x.table[x.node] = report{Version: max(last.Version+1, int64(now)), Time: now, Boot: x.boot, Guests: x.unprotected}
}

func (x *exchange) save() {
	text := reportMessage{Reports: x.table}.encode()
	if !bytes.Equal(text, x.saved) {
		x.saved = text
		x.env.SaveLocal(reportFile(x.daemon), text)
	}
}

// publish writes the value of this daemon if it is missing or out of date. pmxcfs drops a message
// silently when corosync is congested, so a report that is new or names guests is sent again each time.
func (x *exchange) publish(v view, published []byte) error {
	text := reportMessage{Reports: x.table, Unwritten: x.unwritten}.encodeToFit(x.node, v.online)
	own := x.table[x.node]
	isNew := x.issues && x.env.Now().Sub(own.Time) < 2*exchangeInterval
	if bytes.Equal(text, published) && len(own.Guests) == 0 && !isNew {
		return nil
	}
	return x.env.SetValue(ReportKeyPrefix+x.daemon, text)
}

func (x *exchange) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if text != x.warning {
		x.warning = text
		x.env.Log(ha.Entry{Level: ha.LevelWarning, Text: text})
	}
}
