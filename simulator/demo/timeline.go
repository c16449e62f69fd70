package demo

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"

	"pveha/internal/ha"
	"pveha/simulator"
)

// outage describes the loss of one node. A zero time means that the event has not
// happened yet.
type outage struct {
	node     string
	cut      ha.Epoch // command that disconnected it
	detected ha.Epoch // the master no longer sees the node
	reset    ha.Epoch // reset by its own watchdog
	fenced   ha.Epoch // the master knows that it is dead
	returned ha.Epoch // the master sees it again, or never lost it
	waiting  map[string]bool
	back     []recovery
}

// recovery is a guest that is running again.
type recovery struct {
	sid, node string
	at        ha.Epoch
}

// timeline records the important events of every outage from the log.
type timeline struct {
	outages []*outage
}

// Log lines about an outage.
var (
	switchLine   = regexp.MustCompile(`^execute (?:network|power) (\S+) (on|off)$`)
	stateLine    = regexp.MustCompile(`^node '(\S+)': state changed from '(\w+)' => '(\w+)'$`)
	resetLine    = regexp.MustCompile(`^server '(\S+)' stopped by poweroff \(watchdog\)$`)
	fencedLine   = regexp.MustCompile(`^fencing: acknowledged - got agent lock for node '(\S+)'$`)
	recoverLine  = regexp.MustCompile(`^recover service '(\S+)' from fenced node '(\S+)' to node '(\S+)'$`)
	startedLine  = regexp.MustCompile(`^service status (\S+) started$`)
	daemonOfNode = regexp.MustCompile(`^(\S+)/[cl]rm$`)
)

// open returns the current outage of a node, or nil.
func (t *timeline) open(node string) *outage {
	for _, o := range t.outages {
		if o.node == node && o.returned == 0 {
			return o
		}
	}
	return nil
}

// note handles one line of the log.
func (t *timeline) note(l simulator.Line) {
	if m := switchLine.FindStringSubmatch(l.Text); m != nil {
		if l.From == "cmdlist" {
			t.noteSwitch(m[1], m[2] == "on", l.At)
		}
		return
	}
	if m := startedLine.FindStringSubmatch(l.Text); m != nil {
		t.noteStart(m[1], l)
		return
	}
	if m := recoverLine.FindStringSubmatch(l.Text); m != nil {
		if o := t.open(m[2]); o != nil {
			o.waiting[m[1]] = true
		}
		return
	}
	if m := resetLine.FindStringSubmatch(l.Text); m != nil {
		if o := t.open(m[1]); o != nil && o.reset == 0 {
			o.reset = l.At
		}
		return
	}
	if m := fencedLine.FindStringSubmatch(l.Text); m != nil {
		if o := t.open(m[1]); o != nil && o.fenced == 0 {
			o.fenced = l.At
		}
		return
	}
	if m := stateLine.FindStringSubmatch(l.Text); m != nil {
		t.noteState(m[1], ha.NodeState(m[2]), ha.NodeState(m[3]), l.At)
	}
}

func (t *timeline) noteSwitch(node string, on bool, at ha.Epoch) {
	o := t.open(node)
	switch {
	case o == nil && !on:
		t.outages = append(t.outages, &outage{node: node, cut: at, waiting: map[string]bool{}})
	case o != nil && on && o.detected == 0:
		o.returned = at
	}
}

func (t *timeline) noteState(node string, from, to ha.NodeState, at ha.Epoch) {
	o := t.open(node)
	switch {
	case o == nil:
	case from == ha.NodeOnline && o.detected == 0:
		o.detected = at
	case to == ha.NodeOnline && o.detected != 0:
		o.returned = at
	}
}

func (t *timeline) noteStart(sid string, l simulator.Line) {
	m := daemonOfNode.FindStringSubmatch(l.From)
	if m == nil {
		return
	}
	for _, o := range t.outages {
		if o.waiting[sid] {
			delete(o.waiting, sid)
			o.back = append(o.back, recovery{sid: sid, node: m[1], at: l.At})
		}
	}
}

// news returns the state of the latest outage in one line, or "".
func (t *timeline) news(now ha.Epoch) string {
	if len(t.outages) == 0 {
		return ""
	}
	o := t.outages[len(t.outages)-1]
	if o.returned != 0 {
		return o.node + " is back"
	}
	what := "not detected yet"
	switch {
	case len(o.back) > 0 && len(o.waiting) == 0:
		what = "its guests run on other nodes"
	case o.fenced != 0:
		what = "fenced, its guests recover"
	case o.reset != 0:
		what = "reset by its watchdog, not fenced yet"
	case o.detected != 0:
		what = "the master no longer sees it"
	}
	return fmt.Sprintf("%s lost for %d s: %s", o.node, now.Sub(o.cut), what)
}

type timelineRow struct {
	at   ha.Epoch
	what string
}

// print writes the timeline of every outage, in simulated seconds.
func (t *timeline) print(w io.Writer) {
	if len(t.outages) == 0 {
		fmt.Fprintln(w, "No node was lost.")
	}
	for _, o := range t.outages {
		fmt.Fprintf(w, "Timeline of %s (simulated seconds, and since the cut)\n", o.node)
		var rows []timelineRow
		row := func(at ha.Epoch, what string) {
			if at != 0 {
				rows = append(rows, timelineRow{at, what})
			}
		}
		row(o.cut, "cut off")
		row(o.detected, "detected: the master no longer sees it")
		row(o.reset, "reset by its own watchdog")
		row(o.fenced, "fenced: its lock is taken, so it is dead")
		for _, r := range o.back {
			row(r.at, fmt.Sprintf("recovered: %s runs on %s", r.sid, r.node))
		}
		if o.detected == 0 {
			row(o.returned, "returned, before the master noticed")
		} else {
			row(o.returned, "returned")
		}
		// A lost master is reset before its successor sees that it is gone.
		slices.SortStableFunc(rows, func(a, b timelineRow) int { return cmp.Compare(a.at, b.at) })
		for _, r := range rows {
			fmt.Fprintf(w, "  %6d  %+5d  %s\n", r.at, r.at.Sub(o.cut), r.what)
		}
	}
}
