package hactl

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/doctor"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// waitingForNodes is shown in place of the state of an LRM that waits for nodes with newer files.
const waitingForNodes = "waiting for offline nodes"

// readAlarms finds out what the LRMs report, also those that no master has seen yet. It leaves out what
// cannot be read: the Perl command needs none of it, so it must not make "status" fail.
func (q *Query) readAlarms(ctx context.Context, s *clusterState) {
	members, _ := q.Cluster.Nodes(ctx)
	lrms := maps.Clone(s.lrm)
	s.online = map[string]bool{}
	for _, node := range members {
		if online, err := q.Cluster.Online(ctx, node); err == nil {
			s.online[node] = online
		}
	}
	s.online[s.node] = true // also without a cluster
	for node, online := range s.online {
		if online && lrms[node] == nil {
			if lrm, err := q.quietly().lrmStatus(ctx, node); err == nil {
				lrms[node] = lrm
			}
		}
	}
	s.alarms = doctor.Survey{
		Now: s.now, Quorate: s.quorate, Online: s.online, Manager: s.manager, LRMs: lrms,
		Home: func(sid ha.SID) string { return s.services[sid].Node },
	}.Alarms()
	maps.DeleteFunc(s.alarms.Down, func(sid ha.SID, _ doctor.Down) bool { return s.services[sid].State != ha.RequestStarted })
}

// awaited reports whether online nodes wait for an offline one.
func (s *clusterState) awaited(node string) bool {
	return slices.Contains(s.alarms.Answer.Awaits, node)
}

// waits reports whether the LRM of a node waits for offline nodes.
func (s *clusterState) waits(node string) bool { return slices.Contains(s.alarms.Waiting, node) }

// withWait adds the sentence about that wait to lines, if there is one.
func (s *clusterState) withWait(lines ...string) []string {
	if s.alarms.Waiting == nil {
		return lines
	}
	return append(lines, s.alarms.Answer.Wait())
}

// alarmLines returns the lines of "status" about the wait, and about guests that are misplaced or down.
func (s *clusterState) alarmLines() (lines []statusLine) {
	for _, text := range s.withWait() {
		lines = append(lines, statusLine{"waiting", whatif.SomeOf(s.alarms.Waiting) + " (" + text + ")"})
	}
	for _, m := range s.alarms.Misplaced {
		lines = append(lines, statusLine{"misplaced", m.String()})
	}
	for _, g := range doctor.GroupDown(s.alarms.Down, s.manager) {
		lines = append(lines, statusLine{"down", fmt.Sprintf("%s (%s, waiting %s)", whatif.SomeOf(g.SIDs), g.Node, g.Wait)})
	}
	return lines
}

// explainAlarms adds to an explanation what the LRMs report.
func (q *Query) explainAlarms(ctx context.Context, e *explained) {
	s, err := q.quietly().shownState(ctx)
	if err != nil {
		return // the explanation stands without them
	}
	var notes []string
	if line := s.service(e.SID); line.down != nil && line.node == e.Node {
		e.Down, notes = line.downReport(), []string{line.down.Advice(line.node)}
	}
	for _, m := range s.alarms.Misplaced {
		if m.SID == e.SID {
			notes = append(notes, m.String())
		}
	}
	e.Notes = append(s.withWait(notes...), e.Notes...)
}
