package decide_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/order"
)

func row(startups ...string) (*decide.Waves, []ha.SID) {
	guests := map[ha.SID]order.Guest{}
	var sids []ha.SID
	for i, text := range startups {
		startup, _ := guest.ParseStartup(fmt.Sprintf("order=%d,%s", i, text))
		sids = append(sids, ha.SID(fmt.Sprint("vm:", 100+i)))
		guests[sids[i]] = order.Guest{Startup: startup}
	}
	return decide.NewWaves(guests), sids
}

func TestWaves(t *testing.T) {
	// Even if no guest ever stops, each is told to in reverse order, and with time to shut down.
	t.Run("every guest gets its turn in time", func(t *testing.T) {
		for seed := range uint64(100) {
			rnd := rand.New(rand.NewPCG(seed, 2))
			startups := make([]string, 1+rnd.IntN(30))
			for i := range startups {
				startups[i] = fmt.Sprint("down=", 1+rnd.IntN(200))
			}
			p, sids := row(startups...)
			c := &ha.Cluster{Since: 1000, Deadline: ha.Epoch(1030 + rnd.IntN(600))}
			reported := map[ha.SID]ha.Epoch{}
			for now := c.Since; now < c.GracefulUntil(); now++ {
				spared, done := p.Stop(c, now, func(ha.SID) decide.WaveState { return decide.WaveChanging })
				require.False(t, done)
				for _, sid := range sids {
					if reported[sid] == 0 && !slices.Contains(spared, sid) {
						reported[sid] = now
					}
				}
			}
			for i, sid := range sids {
				require.GreaterOrEqual(t, p.Timeout(c, reported[sid], sid), min(p.Down[sid], p.Down[sids[0]], c.GracefulUntil().Sub(c.Since)/2), "seed %d", seed)
				require.True(t, reported[sid] != 0 && (i == 0 || reported[sid] <= reported[sids[i-1]]), "seed %d", seed)
			}
		}
	})

	t.Run("with time to spare a wave waits for the one before", func(t *testing.T) {
		p, sids := row("", "", "", "")
		c := &ha.Cluster{Since: 1000, Deadline: 2000}
		states := map[ha.SID]decide.WaveState{sids[0]: decide.WaveChanging, sids[1]: decide.WaveSkipped, sids[2]: decide.WaveChanging, sids[3]: decide.WaveChanging}
		stop := func() ([]ha.SID, bool) {
			return p.Stop(c, 1500, func(sid ha.SID) decide.WaveState { return states[sid] })
		}
		spared, _ := stop()
		require.Equal(t, []ha.SID{sids[2], sids[0]}, spared)
		states[sids[3]], states[sids[2]] = decide.WaveDown, decide.WaveDown
		spared, done := stop()
		require.True(t, spared == nil && !done)
		states[sids[0]] = decide.WaveDown
		_, done = stop()
		require.True(t, done)
	})

	t.Run("start waits for each wave but not for ever", func(t *testing.T) {
		p, sids := row("up=20", "up=500", "up=500", "up=500")
		states := map[ha.SID]decide.WaveState{sids[0]: decide.WaveChanging, sids[1]: decide.WaveSkipped, sids[2]: decide.WaveChanging, sids[3]: decide.WaveChanging}
		c := &ha.Cluster{Since: 1000}
		check := func(now ha.Epoch, held, late []ha.SID, done bool) {
			t.Helper()
			gotHeld, gotLate, gotDone := p.Start(c, now, func(sid ha.SID) decide.WaveState { return states[sid] })
			require.ElementsMatch(t, held, gotHeld)
			require.Equal(t, late, gotLate)
			require.Equal(t, done, gotDone)
		}
		check(1000, sids[1:], nil, false)
		states[sids[0]] = decide.WaveUp
		check(1005, sids[1:], nil, false)
		check(1024, sids[1:], nil, false)
		check(1025, sids[3:], nil, false) // a guest that is not to run has no pause
		check(1324, sids[3:], nil, false)
		check(1325, nil, sids[2:3], false)
		states[sids[3]] = decide.WaveUp
		check(1326, nil, nil, true) // nor has the last
	})
}

func TestContainersShareOneAllowance(t *testing.T) {
	guests := map[ha.SID]order.Guest{}
	for sid, text := range map[ha.SID]string{
		"ct:1": "1,up=200,down=999999", "ct:2": "2,up=999999,down=999999", "ct:3": "2,up=50", "ct:4": "3,up=999999", "vm:5": "4,up=900,down=900",
	} {
		startup, _ := guest.ParseStartup(text)
		guests[sid] = order.Guest{Startup: startup}
	}
	p := decide.NewWaves(guests)
	require.Equal(t, map[ha.SID]ha.Seconds{"ct:1": 200, "ct:2": 100, "ct:3": 50, "vm:5": 900}, p.Up)

	timeouts := func(seconds ha.Epoch) (all []ha.Seconds) {
		for _, sid := range []ha.SID{"ct:1", "ct:2", "ct:3", "vm:5"} {
			all = append(all, p.Timeout(&ha.Cluster{Deadline: seconds}, 0, sid))
		}
		return all
	}
	require.Equal(t, []ha.Seconds{300, 300, 60, 900}, timeouts(3600))
	require.Equal(t, []ha.Seconds{140, 80, 60, 140}, timeouts(180), "only the last to stop may use up the time")
	require.Equal(t, []ha.Seconds{40, 40, 40, 40}, timeouts(60))
}
