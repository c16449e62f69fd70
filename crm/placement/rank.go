package placement

import (
	"cmp"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// suitability is how well a node suits a service, among nodes that the rules consider equal.
type suitability struct {
	node        string
	lacksMemory bool
	crowding    int // see [Placer.crowding]
	score       float64
}

func (a suitability) compare(b suitability) int {
	return cmp.Or(falseFirst(a.lacksMemory, b.lacksMemory), a.crowding-b.crowding, a.compareLoad(b))
}

func (a suitability) compareLoad(b suitability) int {
	return cmp.Or(cmp.Compare(a.score, b.score), strings.Compare(a.node, b.node))
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// Rank sorts nodes for a service, best first. If the service has to leave its node, those with enough memory come
// first. Then those with the fewest members of its spread policy do, and then the score and the name decide.
func (p *Placer) Rank(sid ha.SID, nodes []string) []string {
	scores, err := p.Usage.Scores(sid)
	if err != nil {
		p.Warn(ha.LevelErr, sid, "%v", err)
	}
	order := p.suitabilities(sid, nodes, scores)
	slices.SortFunc(order, suitability.compare)
	ranked := make([]string, len(order))
	for i := range order {
		ranked[i] = order[i].node
	}
	return ranked
}

// suitabilities reads memory figures and policies only if there is a choice. scores are those of [usage.Usage.Scores].
func (p *Placer) suitabilities(sid ha.SID, nodes []string, scores []float64) []suitability {
	order := make([]suitability, len(nodes))
	for i, node := range nodes {
		order[i].node = node
		if at, ok := slices.BinarySearch(p.Usage.Nodes(), node); ok && at < len(scores) {
			order[i].score = scores[at]
		}
	}
	s := p.Status.ServiceStatus[sid]
	if len(nodes) < 2 || s == nil {
		return order
	}
	mustLeave := s.State == ha.Recovery || !slices.Contains(nodes, s.Node)
	group := p.Group(sid)
	for i, node := range nodes {
		order[i].lacksMemory = mustLeave && p.LacksMemory(sid, node)
		order[i].crowding = p.crowding(group, node)
	}
	return order
}
