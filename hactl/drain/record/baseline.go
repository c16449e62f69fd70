package record

import (
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// Baseline is what worked when a run began. No step begins while the cluster is worse than that.
type Baseline struct {
	// Running has the guests that ran on any node. It is nil if the driver has yet to record it, together with Findings.
	Running GuestSet `json:"running,omitzero"`
	// LeftAlone has the guests of a drain that have left its turn, and still have to run when the node returns.
	LeftAlone GuestSet `json:"left_alone,omitempty"`
	// LeftDown has the guests that have left the turn while the run had them down, and that have not run since.
	LeftDown GuestSet `json:"left_down,omitempty"`
	// Boots has the boot IDs that the nodes had when the drain was complete.
	Boots map[string]string `json:"boots,omitempty"`
	// Findings has the faults that guests in HA already had.
	Findings []string `json:"findings,omitempty"`
	// Nodes has the nodes that have answered.
	Nodes map[string]NodeBaseline `json:"nodes,omitempty"`
	// Tasks says how far the task list of each node has been read.
	Tasks map[string]TaskCursor `json:"tasks,omitempty"`
}

// TaskCursor is a position in the task list of a node.
type TaskCursor struct {
	// Last is the ID of the newest task that has been seen. Open has those up to it that have yet to be judged.
	Last string   `json:"last,omitempty"`
	Open []string `json:"open,omitempty"`
	// Started has the watched guests that should have a process on the node, by the tasks that have been judged.
	Started GuestSet `json:"started,omitempty"`
}

// NodeBaseline is what worked on one node.
type NodeBaseline struct {
	Boot string `json:"boot,omitempty"` // its ID
	// Parts is what the node itself has reported.
	Parts Parts `json:"parts,omitempty"`
	// Monitored has the links and storages that its LRM had found to work.
	Monitored Parts `json:"monitored,omitempty"`
}

// Parts counts what works on a node, by kind and name. A kind without an entry is unknown.
type Parts map[PartKind]map[string]int

// PartKind is a kind of the parts of a node. It begins the name of an objection.
type PartKind string

// The kinds. Unless the comment says otherwise, a part counts 1 if it works.
const (
	Bridge    PartKind = "bridge"
	Link      PartKind = "link"      // a bridge or a bond, with the number of its uplinks that have a carrier
	Network   PartKind = "network"   // a subnet in which the node has an address
	Multipath PartKind = "multipath" // a device, with the number of its active paths
	Service   PartKind = "service"   // a systemd unit
	Storage   PartKind = "storage"
)

// OfNode returns the part of a baseline that is about one node and its guests. The driver records the rest anew.
func (b *Baseline) OfNode(node string) *Baseline {
	if b == nil {
		return nil
	}
	nodes := maps.Clone(b.Nodes)
	maps.DeleteFunc(nodes, func(other string, _ NodeBaseline) bool { return other != node })
	boots := map[string]string{}
	for other, before := range b.Nodes {
		boots[other] = before.Boot
	}
	return &Baseline{Nodes: nodes, Boots: boots, LeftAlone: b.LeftAlone}
}

// GuestSet is a set of guests. It is stored as one string, which keeps the record of a large cluster small.
type GuestSet map[ha.SID]bool

// MarshalText implements [encoding.TextMarshaler].
func (s GuestSet) MarshalText() ([]byte, error) {
	var words []string
	for _, sid := range slices.Sorted(maps.Keys(s)) {
		words = append(words, string(sid))
	}
	return []byte(strings.Join(words, " ")), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *GuestSet) UnmarshalText(text []byte) error {
	*s = GuestSet{}
	for word := range strings.FieldsSeq(string(text)) {
		(*s)[ha.SID(word)] = true
	}
	return nil
}
