package whatif

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/inert"
)

// Unchecked returns a sentence for each storage in use that may keep data on a node, and whose redundancy is not checked.
func (s *Model) Unchecked(node string) (sentences []string) {
	if s.needs == nil || !s.needs.AnyMayLiveOnNodes() {
		return nil
	}
	used := map[string]bool{}
	for sid, guest := range s.load.Guests {
		if s.mayRun(sid) {
			for _, id := range s.needs.Storages(sid, guest.Node, true) {
				used[id] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(used)) {
		if kind := s.needs.MayLiveOnNodes(id); kind != "" {
			text := fmt.Sprintf("storage '%s' (%s) may keep data on %s, and it is not known whether another node has a current copy", id, kind, node)
			sentences = append(sentences, inert.Line(text))
		}
	}
	return sentences
}
