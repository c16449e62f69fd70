package history

import (
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// EntryOf returns the recorded fields of a service entry, or the zero Entry if s is nil.
func EntryOf(s *ha.ServiceStatus) Entry {
	if s == nil {
		return Entry{}
	}
	return Entry{
		State: s.State, Node: s.Node, Target: s.Target, Running: s.Running, MaintenanceNode: s.MaintenanceNode,
		FailedNodes: strings.Join(s.FailedNodes, ","), Cmd: strings.Join(s.Cmd, " "),
	}
}

// Changes returns the events that lead from one manager status to the next. What a master renews in
// every round is no change: the time, the imbalance, and the UIDs of commands other than moves.
func Changes(before, after *ha.ManagerStatus) []Event {
	var events []Event
	if after.MasterNode != before.MasterNode && after.MasterNode != "" {
		events = append(events, Event{Kind: KindMaster, Node: after.MasterNode})
	}
	if now := disarmOf(after); now != disarmOf(before) {
		events = append(events, Event{Kind: KindDisarm, Disarm: new(now)})
	}
	armed := before.Disarm != nil && after.Disarm == nil
	byLock := !after.TracksProtection() && after.Promise == 0
	was, is := masterRecordsOf(before), masterRecordsOf(after)
	for _, node := range differing(was.Confirmed, is.Confirmed) {
		if c, given := is.Confirmed[node]; given {
			events = append(events, Event{Kind: KindConfirm, Node: node, Confirmation: &c})
		}
	}
	for _, node := range differing(before.Fencing, after.Fencing) {
		if record, kept := after.Fencing[node]; kept {
			events = append(events, Event{Kind: KindDevice, Node: node, Device: &record})
		}
	}
	for _, node := range differing(before.NodeStatus, after.NodeStatus) {
		change := &NodeChange{From: before.NodeStatus[node], To: after.NodeStatus[node], ByLock: byLock}
		events = append(events, Event{Kind: KindNode, Node: node, NodeChange: change})
	}
	for _, sid := range changedServices(before.ServiceStatus, after.ServiceStatus) {
		change := serviceChange(before.ServiceStatus[sid], after.ServiceStatus[sid])
		change.Suspended = suspended(change.To, after)
		withdrawn := change.Suspended || suspended(change.From, before)
		if withdrawn && change.From == change.To {
			continue // HA was armed, and perhaps disarmed again, which has only renewed the UID
		}
		change.Master = after.MasterNode
		change.Again = !armed && change.From.Moving() && change.CommandsMove() // arming renews all commands
		if host := after.NodeStatus[change.From.Node]; host != ha.NodeOnline {
			change.Host, change.ByLock = host, byLock
		}
		events = append(events, Event{Kind: KindService, SID: sid, ServiceChange: change})
	}
	for _, sid := range is.Waiting {
		if _, waited := slices.BinarySearch(was.Waiting, sid); !waited {
			events = append(events, Event{Kind: KindWaiting, SID: sid, Node: EntryOf(after.ServiceStatus[sid]).Node})
		}
	}
	for i := range events {
		events[i].Stamp = after.Timestamp
		events[i].Previous = before.Timestamp
	}
	return events
}

func serviceChange(was, is *ha.ServiceStatus) *ServiceChange {
	change := &ServiceChange{From: EntryOf(was), To: EntryOf(is)}
	changesNode := was != nil && is != nil && was.Node != is.Node
	if changesNode || change.From.Moving() || change.To.Moving() {
		change.FromUID, change.ToUID = uidOf(was), uidOf(is)
	}
	return change
}

func uidOf(s *ha.ServiceStatus) string {
	if s == nil {
		return ""
	}
	return s.UID
}

// PlacesEvent returns the event for the first status that a source sees.
func PlacesEvent(status *ha.ManagerStatus) Event {
	places := make(map[ha.SID]string, len(status.ServiceStatus))
	for sid, s := range status.ServiceStatus {
		places[sid] = EntryOf(s).Node
	}
	return Event{Kind: KindPlaces, Node: status.MasterNode, Places: places}
}

func disarmOf(status *ha.ManagerStatus) Disarm {
	if status.Disarm == nil {
		return Disarm{}
	}
	return Disarm{State: status.Disarm.State, Mode: status.Disarm.Mode}
}

func masterRecordsOf(status *ha.ManagerStatus) ha.Proofs {
	if !status.TracksProtection() {
		return ha.Proofs{}
	}
	return *status.Proofs
}

// differing returns the keys whose values differ, sorted. A missing value counts as zero.
func differing[V comparable](a, b map[string]V) []string {
	if maps.Equal(a, b) {
		return nil
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return a[key] == b[key] })
}

func orderedAgain(was, is *ha.ServiceStatus) bool {
	return was != nil && is != nil && is.UID != was.UID && Entry{State: was.State}.Moving() && Entry{State: is.State}.Moving()
}

// changedServices returns the services that were added, removed or changed, sorted. A new command
// for the same move counts as a change.
func changedServices(before, after map[ha.SID]*ha.ServiceStatus) []ha.SID {
	var sids []ha.SID
	kept := 0
	for sid, is := range after {
		was, known := before[sid]
		if known {
			kept++
		}
		if EntryOf(is) != EntryOf(was) || orderedAgain(was, is) {
			sids = append(sids, sid)
		}
	}
	if kept < len(before) {
		for sid := range before {
			if _, stays := after[sid]; !stays {
				sids = append(sids, sid)
			}
		}
	}
	slices.Sort(sids)
	return sids
}

// StatusText returns a manager status as a [File] has it: with a line for each service, and without
// what a master renews in every round. The UID of each command is the ID of its service.
func StatusText(status *ha.ManagerStatus) string {
	s := status.Clone()
	s.Timestamp, s.Imbalance = 0, nil
	for sid, entry := range s.ServiceStatus {
		if entry != nil && entry.UID != "" {
			entry.UID = string(sid)
		}
	}
	return Lines(s.Encode())
}

// Lines breaks JSON after each object that is followed by another value, so that a small change
// concerns few lines.
func Lines(text []byte) string {
	var out strings.Builder
	out.Grow(len(text) + len(text)/32)
	quoted, escaped := false, false
	for i, c := range text {
		out.WriteByte(c)
		switch {
		case escaped:
			escaped = false
		case quoted:
			escaped, quoted = c == '\\', c != '"'
		case c == '"':
			quoted = true
		case c == ',' && i > 0 && text[i-1] == '}':
			out.WriteByte('\n')
		}
	}
	return out.String()
}

// suspended reports whether an entry of a status is a move whose command "disarm-ha ignore" has withdrawn.
func suspended(e Entry, status *ha.ManagerStatus) bool {
	return e.Moving() && e.Target == "" && disarmOf(status).Mode == ha.DisarmIgnore
}
