package drain

import (
	"cmp"
	"context"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// orderedGuest is a guest of the turn with its setting "startup".
type orderedGuest struct {
	*record.Guest
	startup guest.Startup
}

// inStartOrder returns some guests of the turn in the order in which a boot starts them: by their order, and then by ID.
func (d *driver) inStartOrder(ctx context.Context, v view, selects func(*record.Guest) bool) (guests []orderedGuest, _ error) {
	for i := range d.run.Turn.Guests {
		g := &d.run.Turn.Guests[i]
		if !selects(g) {
			continue
		}
		traits, err := d.traits(ctx, g.SID, v.Home(g.SID))
		if err != nil {
			return nil, err
		}
		guests = append(guests, orderedGuest{g, traits.Startup})
	}
	slices.SortFunc(guests, func(a, b orderedGuest) int {
		idA, idB := a.SID.Name(), b.SID.Name()
		return cmp.Or(cmp.Compare(a.startup.Rank(), b.startup.Rank()), cmp.Compare(len(idA), len(idB)), cmp.Compare(idA, idB))
	})
	return guests, nil
}

// precedes reports whether a guest has to be ready before a later one starts.
func (g orderedGuest) precedes(later orderedGuest) bool {
	return g.startup.Rank() < later.startup.Rank() || g.startup.Up > 0
}

// defaultShutdownTimeout is what the shutdown of a node gives a guest whose setting startup has no value for it.
const defaultShutdownTimeout ha.Seconds = 180

func shutdownTimeout(startup guest.Startup) ha.Seconds {
	if startup.Down != nil && *startup.Down > 0 {
		return *startup.Down
	}
	return defaultShutdownTimeout
}
