package gather

import (
	"pveha/crm/placement"
	"pveha/internal/ha"
)

// SpreadSource knows the spread policies.
type SpreadSource interface {
	// SpreadGroups returns the members of each spread policy, sorted, by its ID. Callers must not change them.
	SpreadGroups() map[string][]ha.SID
}

// spreadSearchPause is how many seconds an idle master without a spread policy waits before it looks for one again.
// pmxcfs has no version counter for the policy file, so each poll is a read.
const spreadSearchPause = 60

// SpreadGroups implements [decide.Reader].
func (g *Guests) SpreadGroups() placement.SpreadGroups {
	groups := g.Source.SpreadGroups()
	if len(groups) == 0 {
		g.nextSpreadSearch = g.began + spreadSearchPause
		return nil
	}
	g.nextSpreadSearch = 0
	g.progress() // the configurations of many guests may have been read
	return groups
}

// SpreadDue returns the value for [decide.Inputs.SpreadDue] in the round that has begun.
func (g *Guests) SpreadDue() bool { return !g.in.Extra && g.began >= g.nextSpreadSearch }
