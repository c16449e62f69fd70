package order_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/order"
)

const timeout = 50

func ranked(rank int, after ...ha.SID) order.Guest {
	g := order.Guest{Ranked: true, Timeout: timeout}
	if rank > 0 {
		g.Order = &rank
	}
	for _, sid := range after {
		g.After = append(g.After, order.Need{SID: sid})
	}
	return g
}

func TestWaves(t *testing.T) {
	p := order.New(map[ha.SID]order.Guest{
		"dns": ranked(1), "db": ranked(0), "app": ranked(2, "db", "gone"), "mail": ranked(2), "proxy": ranked(3), "rest": ranked(0),
	})
	require.Equal(t, [][]ha.SID{{"dns"}, {"db", "mail"}, {"app"}, {"proxy"}, {"rest"}}, p.Waves(), "the database is pulled forward")
	require.Empty(t, p.Circles)
}

func TestPlan(t *testing.T) {
	t.Run("only the names within a circle are dropped", func(t *testing.T) {
		p := order.New(map[ha.SID]order.Guest{
			"a": ranked(0, "b", "first"), "b": ranked(0, "c"), "c": ranked(0, "a"), "self": ranked(0, "self"), "first": ranked(0), "last": ranked(0, "a"),
		})
		require.ElementsMatch(t, [][]ha.SID{{"a", "b", "c"}, {"self"}}, p.Circles)
		require.Equal(t, [][]ha.SID{{"b", "c", "first", "self"}, {"a"}, {"last"}}, p.Waves())
	})

	t.Run("every guest goes and none too early", func(t *testing.T) {
		for seed := range uint64(200) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			name := func(i int) ha.SID { return ha.SID(fmt.Sprint("vm:", 100+i)) }
			guests, broken := map[ha.SID]order.Guest{}, map[ha.SID]bool{}
			for i := range 8 {
				g := ranked(rnd.IntN(4), []ha.SID{name(rnd.IntN(8)), name(rnd.IntN(8))}[:rnd.IntN(3)]...)
				g.Up = ha.Seconds(rnd.IntN(2) * 2 * timeout) // a pause is no reason to give up
				guests[name(i)] = g
				if rnd.IntN(8) == 0 {
					broken[name(i)] = true
				}
			}
			p := order.New(guests)
			for _, way := range []order.Way{order.Up, order.Down} {
				went, through := row(t, &p, way, broken)
				for _, late := range p.SIDs() {
					g, _ := p.Guest(late)
					for _, early := range p.SIDs() {
						if p.Rank(early) >= p.Rank(late) && !slices.Contains(g.After, order.Need{SID: early}) {
							continue
						}
						first, then := early, late
						if way == order.Down {
							first, then = late, early
						}
						if broken[first] {
							through[first] = went[first] + timeout
						}
						require.GreaterOrEqual(t, went[then], through[first], "seed %d, way %d: %s before %s", seed, way, then, first)
					}
				}
			}
		}
	})

	t.Run("broken guest costs those behind it one timeout", func(t *testing.T) {
		p := order.New(map[ha.SID]order.Guest{"a": ranked(1), "b": ranked(2), "c": ranked(3, "a")})
		went, _ := row(t, &p, order.Up, map[ha.SID]bool{"a": true})
		require.Equal(t, map[ha.SID]ha.Instant{"a": 1, "b": 1 + timeout, "c": 3 + timeout}, went)
	})

	t.Run("no guest waits longer than the limit", func(t *testing.T) {
		slow := ranked(1)
		slow.Startup = guest.Startup{Order: slow.Order, Up: 10 * order.MaxWait}
		p := order.New(map[ha.SID]order.Guest{"a": slow, "b": ranked(2)})
		went, _ := row(t, &p, order.Up, nil)
		require.EqualValues(t, 1+order.MaxWait, went["b"])
	})
}

// row plays all guests of a plan on their way. Each takes two seconds, and then has its pause; a broken one
// never gets through. It returns when each went, and when it was through.
func row(t *testing.T, p *order.Plan, way order.Way, broken map[ha.SID]bool) (went, through map[ha.SID]ha.Instant) {
	t.Helper()
	went, through = map[ha.SID]ha.Instant{}, map[ha.SID]ha.Instant{}
	var q order.Queue
	for now := ha.Instant(1); len(went) < len(p.SIDs()); now++ {
		require.LessOrEqual(t, now, ha.Instant(order.MaxWait+1))
		want := slices.DeleteFunc(slices.Clone(p.SIDs()), func(sid ha.SID) bool { return went[sid] != 0 })
		for sid, v := range q.Decide(p, way, now, want, func(sid ha.SID) ha.Stage {
			switch {
			case went[sid] == 0:
				return ha.StageWaiting
			case broken[sid] || now < went[sid]+2:
				return ha.StageStarting
			case now < through[sid]:
				return ha.StagePause
			}
			return ""
		}) {
			if g, _ := p.Guest(sid); v.For == "" {
				went[sid], through[sid] = now, (now + 2).Add(g.Up)
			}
		}
	}
	return went, through
}
