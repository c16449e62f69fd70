package simulator

import (
	"errors"
	"math/rand/v2"
	"runtime/debug"
	"testing"

	"pveha/testbed/kit/sample"
)

// Events may wake the daemons at any time: each may have extra rounds after its own,
// and others in between, in any order. Whatever happens, no guest may run twice or be
// lost. Repeat one scenario with -run RandomEvents -seed N -seeds 1.
func TestRandomEvents(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // there are many small clusters
	ended := uint64(0)
	for seed := *firstSeed; seed < *firstSeed+sample.Size(*seeds); seed++ {
		files := generate(seed)
		rnd := rand.New(rand.NewPCG(seed, 3))
		log, err := playWoken(files, Options{Extra: func() int { return rnd.IntN(3) }}, func(c *Cluster) error {
			return wakeSome(c, rnd)
		})
		switch {
		case errors.Is(err, errNotMounted), errors.Is(err, errWatchdogExpired):
			ended++
		case err != nil:
			t.Fatalf("seed %d: %v\n%s\nlog:\n%s", seed, err, files[fileCommands], log)
		}
	}
	if played := sample.Size(*seeds); ended > played/20 {
		t.Errorf("%d of %d scenarios came to no end", ended, played)
	}
}

// wakeSome runs an extra round of some daemons.
func wakeSome(c *Cluster, rnd *rand.Rand) error {
	for range rnd.IntN(4) {
		n := c.nodes[c.names[rnd.IntN(len(c.names))]]
		wake := c.daemons.roundCRM
		if rnd.IntN(2) == 0 {
			wake = c.daemons.roundLRM
		}
		if err := wake(n, false); err != nil {
			return err
		}
		c.checkWatchdogs(watchdogTimeout)
	}
	return nil
}
