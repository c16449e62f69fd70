package barrier

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// report names the managed guests that run on a node while its watchdog is closed. Such a node is
// not reset when it is cut off, so no timeout says anything about these guests.
//
// Only the LRM of that node issues reports. Any daemon may copy one, or declare it void.
type report struct {
	// Version grows with each report of the node, also across boots.
	Version int64    `json:"version"`
	Time    ha.Epoch `json:"time"` // by the wall clock of the node
	Boot    string   `json:"boot"`
	Guests  []ha.SID `json:"guests,omitempty"` // sorted
	// Void means that the node has been off since.
	Void bool `json:"void,omitempty"`
}

// supersedes orders the reports about one node. It does not depend on who holds them, so daemons
// that exchange their tables in any order end with the same one.
func (r report) supersedes(other report) bool {
	if r.Version != other.Version {
		return r.Version > other.Version
	}
	return r.Void && !other.Void
}

// isFromLaterBoot reports whether the node has booted between writing a status and issuing this report.
func (r report) isFromLaterBoot(status *ha.LRMStatus) bool {
	issuesReports := status.Answer.Report != 0
	return issuesReports && r.Version > status.Answer.Report && r.Boot != status.Boot
}

// missingFrom returns the guests of the report that the files do not account for. status is that of the
// report's node.
func (r report) missingFrom(status *ha.LRMStatus) []ha.SID {
	switch {
	case status.Answer.Report > r.Version:
		return nil
	case status.Answer.Report == 0 && status.Timestamp > r.Time:
		return nil // the node has switched to an LRM that issues no reports
	case status.Answer.Report < r.Version:
		return r.Guests
	}
	// The LRM may have written its status after a join that took configurations away from it.
	return slices.DeleteFunc(slices.Clone(r.Guests), func(sid ha.SID) bool {
		p := status.Guests[sid]
		return p.Role != ha.RoleStray && p.State != ha.RunStateRunning
	})
}

// reportTable has the latest known report of each node.
type reportTable map[string]report

// merge adopts the reports that supersede those in the table.
func (t reportTable) merge(other reportTable) {
	for node, r := range other {
		if r.supersedes(t[node]) {
			t[node] = r
		}
	}
}

// void declares the report of a node void.
func (t reportTable) void(node string) {
	if r, known := t[node]; known {
		t[node] = report{Version: r.Version, Time: r.Time, Boot: r.Boot, Void: true}
	}
}

// unwrittenList is the guest list of an LRM that runs but cannot write its status.
type unwrittenList struct {
	Time   ha.Epoch `json:"time"` // of the last attempt. It only has to change
	Guests []ha.SID `json:"guests"`
	// Blocked is the version of the LRM's report if that LRM has not passed the barrier since it started.
	Blocked int64 `json:"blocked,omitempty"`
}

// seenList is an unwritten list, and when this daemon first saw it.
type seenList struct {
	unwrittenList
	since ha.Instant
}

// reports is what the last exchange has found.
type reports struct {
	table     reportTable
	firstHand map[string]int64    // the version of each node's report in the value of its own LRM
	lists     map[string]seenList // by node
	failed    bool                // the exchange has failed, so the rest may be out of date
}

func newReports() reports { return reports{table: reportTable{}, lists: map[string]seenList{}} }

// haveArrived reports whether the values of all members have been read since the last change of the membership.
func (r *reports) haveArrived(m membership) bool {
	return !r.failed && m.now >= m.stableSince+arrivalTime
}

// mayContradict reports whether a node may have a pve-ha-go LRM although its status, with this timestamp, has no guest list. A
// rollback can remove that LRM's status, or bring back one of the Perl LRM. Only a later guest report shows that.
func (r *reports) mayContradict(m membership, node string, written ha.Epoch) bool {
	if m.alwaysConsistent() {
		return false
	}
	latest, known := r.table[node]
	isLater := known && !latest.Void && latest.Time >= written
	return isLater || !r.haveArrived(m)
}

// hasFirstHand reports whether the LRM of a member has supplied its own report.
func (r *reports) hasFirstHand(m membership, member string) bool {
	return r.haveArrived(m) && r.firstHand[member] != 0
}

// reportMessage is what a daemon publishes in the status store. Its file on the local disk has the
// same form, without Unwritten.
type reportMessage struct {
	Reports   reportTable    `json:"reports"`
	Unwritten *unwrittenList `json:"unwritten,omitempty"`
}

func (m reportMessage) encode() []byte {
	text, _ := json.Marshal(m) // it has only strings and numbers
	return text
}

// encodeToFit leaves out reports of other nodes until the message fits into the status store. Those
// of online nodes go first, because these nodes publish their own.
func (m reportMessage) encodeToFit(local string, online map[string]bool) []byte {
	text := m.encode()
	if len(text) <= store.MaxKVSize {
		return text
	}
	m.Reports = maps.Clone(m.Reports)
	largestFirst := slices.SortedFunc(maps.Keys(m.Reports), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(m.Reports[b].Guests), len(m.Reports[a].Guests)), cmp.Compare(a, b))
	})
	for _, isOnline := range []bool{true, false} {
		for _, node := range largestFirst {
			if node != local && online[node] == isOnline && len(text) > store.MaxKVSize {
				delete(m.Reports, node)
				text = m.encode()
			}
		}
	}
	return text
}
