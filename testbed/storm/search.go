package storm

import (
	"errors"

	"pveha/testbed/storm/scenario"
)

// SearchedSeeds is how many seeds a saved scenario may try. A case that every fifth seed reaches is missed by all
// of them in fewer than one of a million searches.
const SearchedSeeds = 64

// Search plays a saved scenario with its own seed and the following ones, and returns the first run that either
// reaches the case or violates an invariant. If all miss the case, it returns the first. [Verify] judges the result.
func Search(saved *scenario.Scenario) (Outcome, error) {
	var first Outcome
	for h := range saved.WithSeeds(SearchedSeeds) {
		r, err := Check(h)
		if err != nil {
			return Outcome{}, err
		}
		outcome := Outcome{Seed: h.Seed, Result: r}
		if !errors.Is(Verify(h, r), ErrMissedCase) {
			return outcome, nil
		}
		if h.Seed == saved.Seed {
			first = outcome
		}
	}
	return first, nil
}
