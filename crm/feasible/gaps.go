package feasible

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// GapKind is what a [Gap] is about. Scripts read it.
type GapKind string

// The kinds of gaps.
const (
	UnknownLinks       GapKind = "links"
	UnknownStorages    GapKind = "storages"
	UnknownRunState    GapKind = "run-state"
	UnknownReplication GapKind = "replication"
	UnknownSchedule    GapKind = "schedule"
	// UnreadGuests means that the node has a fault, and that the services on it were not compared with that.
	UnreadGuests GapKind = "services"
	// UnreadStandby means the same for the services that could be recovered to the node.
	UnreadStandby GapKind = "standby"
)

// Gap is something that a [Survey] could not check. It is neither a fault nor a confirmation.
type Gap struct {
	Kind GapKind  `json:"kind" doc:"links, storages, run-state, replication or schedule; services or standby if the node has a fault and not all affected services were found."`
	Node string   `json:"node" doc:"The node that it is about."`
	Why  string   `json:"why" doc:"Why it was not checked."`
	SIDs []ha.SID `json:"sids" doc:"The services that it concerns."`
}

// Question returns what is not known about some nodes, as a clause that begins with "whether".
func (k GapKind) Question(nodes string) string {
	return platform.Sprintf(gapQuestions[k], nodes)
}

var gapQuestions = map[GapKind]string{
	UnknownLinks:       "whether all network links on %s work",
	UnknownStorages:    "whether all storages on %s work",
	UnknownRunState:    "whether a {VM} on %s is paused",
	UnknownReplication: "whether the replication from %s works",
	UnknownSchedule:    "whether the replication from %s keeps its schedule",
	UnreadGuests:       "whether more {guests} on %s are affected by a link or storage fault",
	UnreadStandby:      "whether more {guests} would lack a link or storage on %s",
}

func (s *survey) noteGap(sid ha.SID, gap Gap) {
	i := slices.IndexFunc(s.Gaps, func(g Gap) bool { return g.Kind == gap.Kind && g.Node == gap.Node && g.Why == gap.Why })
	if i < 0 {
		i = len(s.Gaps)
		s.Gaps = append(s.Gaps, gap)
	}
	if sids := s.Gaps[i].SIDs; len(sids) == 0 || sids[len(sids)-1] != sid {
		s.Gaps[i].SIDs = append(s.Gaps[i].SIDs, sid)
	}
}

// The reasons for gaps that concern a whole node.
const (
	noLinksPublished = "the LRM there publishes the state of no link"
	noUsagePublished = "pvestatd there does not report it"
)

// noteSilentNode notes what the node of a guest does not publish at all, which needs no configuration.
func (s *survey) noteSilentNode(q Question) {
	if q.SID.Guestless() {
		return
	}
	h := s.host(q.From)
	if len(h.conditions.Links) == 0 {
		s.noteGap(q.SID, Gap{Kind: UnknownLinks, Node: q.From, Why: noLinksPublished})
	}
	if h.reported == 0 && len(h.conditions.Storages) == 0 {
		s.noteGap(q.SID, Gap{Kind: UnknownStorages, Node: q.From, Why: noUsagePublished})
	}
}

// noteUnknownDependencies notes each link and storage of a guest whose state is not known.
func (s *survey) noteUnknownDependencies(q Question) {
	for _, d := range s.Dependencies(q) {
		gap := Gap{Kind: UnknownLinks, Node: q.From}
		switch {
		case d.State != Unchecked:
			continue
		case d.Subject == Storage:
			gap.Kind = UnknownStorages
			gap.Why = "there is no conclusive report of storage '" + d.Name + "'"
		case len(s.host(q.From).conditions.Links) == 0:
			gap.Why = noLinksPublished
		default:
			gap.Why = "bridge '" + d.Name + "' has no uplink whose carrier the LRM can see"
		}
		s.noteGap(q.SID, gap)
	}
}
