package snapshot

import (
	"context"
	"maps"
	"slices"

	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

// waitingForNodes is shown in place of the state of an LRM that waits for nodes with newer files.
const waitingForNodes = "waiting for offline nodes"

// readAlarms finds out what the LRMs report, also those that no master has seen yet. It leaves out what
// cannot be read: the Perl command needs none of it, so it must not make "status" fail.
func readAlarms(ctx context.Context, q *cli.Query, s *State) {
	lrms := maps.Clone(s.LRMs)
	s.Online, _ = q.Members(ctx)
	s.Online[s.Node] = true // also without a cluster
	for node, online := range s.Online {
		if online && lrms[node] == nil {
			if lrm, err := q.Quietly().LRMStatus(ctx, node); err == nil {
				lrms[node] = lrm
			}
		}
	}
	var wanted []ha.SID
	for sid, config := range s.Services {
		if config.State == ha.RequestStarted {
			wanted = append(wanted, sid)
		}
	}
	s.Alarms = doctor.Survey{
		Now: s.Now, Quorate: s.Quorate, Online: s.Online, Manager: s.Manager, LRMs: lrms, Wanted: wanted,
		Home: func(sid ha.SID) string { return s.Services[sid].Node },
	}.Alarms()
}

// Awaited reports whether online nodes wait for an offline one.
func (s *State) Awaited(node string) bool {
	return slices.Contains(s.Alarms.Answer.Awaits, node)
}

// waits reports whether the LRM of a node waits for offline nodes.
func (s *State) waits(node string) bool { return slices.Contains(s.Alarms.Waiting, node) }

// WithWait adds the sentence about that wait to lines, if there is one.
func (s *State) WithWait(lines ...string) []string {
	if s.Alarms.Waiting == nil {
		return lines
	}
	return append(lines, s.Alarms.Answer.Wait())
}
