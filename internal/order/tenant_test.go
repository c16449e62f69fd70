package order_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/order"
)

func TestContainerTimeout(t *testing.T) {
	t.Run("all containers together cost one timeout", func(t *testing.T) {
		for seed := range uint64(100) {
			rnd := rand.New(rand.NewPCG(seed, 3))
			guests, broken := map[ha.SID]order.Guest{"vm:1": ranked(10), "ct:2": ranked(10)}, map[ha.SID]bool{}
			for i := range 1 + rnd.IntN(12) {
				sid, g := ha.SID(fmt.Sprint("ct:", 200+i)), ranked(1+rnd.IntN(20))
				g.Up, g.Timeout = []ha.Seconds{0, timeout - 5, 999999}[rnd.IntN(3)], []ha.Seconds{timeout, 10 * timeout}[rnd.IntN(2)]
				guests[sid], broken[sid] = g, rnd.IntN(4) == 0
			}
			p := order.New(guests)
			for _, way := range []order.Way{order.Up, order.Down} {
				went, _ := row(t, &p, way, broken)
				// In this row the second in which a guest is let go still counts as waiting.
				require.LessOrEqual(t, max(went["vm:1"], went["ct:2"]), ha.Instant(1+timeout+len(guests)), "seed %d, way %d", seed, way)
			}
		}
	})

	t.Run("container that is named has a timeout of its own", func(t *testing.T) {
		tenant, database, patient := ranked(1), ranked(2), ranked(3, "ct:2")
		tenant.Up, database.Up, patient.Timeout = 999999, 999999, 4*timeout
		p := order.New(map[ha.SID]order.Guest{"ct:1": tenant, "ct:2": database, "vm:3": ranked(3, "ct:2"), "vm:4": patient})
		went, _ := row(t, &p, order.Up, nil)
		require.Equal(t, map[ha.SID]ha.Instant{"ct:1": 1, "ct:2": 1 + timeout, "vm:3": 1 + 2*timeout, "vm:4": 1 + 5*timeout}, went)
	})

	t.Run("times of a container are those that are allowed", func(t *testing.T) {
		for _, c := range []struct {
			sid               ha.SID
			timeout, up, down ha.Seconds
		}{{"ct:1", 30, 30, 60}, {"ct:1", 900, 900, 900}, {"ct:1", 0, 300, 300}, {"vm:1", 30, order.MaxWait, 999999}} {
			g := order.Guest{Timeout: c.timeout}
			g.Up, g.Down = 999999, new(ha.Seconds(999999))
			p := order.New(map[ha.SID]order.Guest{c.sid: g})
			got, _ := p.Guest(c.sid)
			require.Equal(t, []ha.Seconds{c.up, c.down}, []ha.Seconds{got.Up, *got.Down}, "%+v", c)
			require.EqualValues(t, 999999, *g.Down, "the caller's value stays")
		}
	})
}

func TestContainersKeepTheirOrderWithinTheTimeout(t *testing.T) {
	vm, first, second := ranked(1), ranked(2), ranked(3)
	vm.Up, first.Up, second.Up = 4*timeout, 20, 20
	p := order.New(map[ha.SID]order.Guest{"vm:1": vm, "ct:2": first, "ct:3": second, "vm:4": ranked(4)})
	went, _ := row(t, &p, order.Up, nil)
	require.Equal(t, map[ha.SID]ha.Instant{"vm:1": 1, "ct:2": 203, "ct:3": 225, "vm:4": 247}, went)
}
