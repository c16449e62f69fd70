package probe

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/health"
)

// crowd is a node whose containers have answered once, and hang from then on.
type crowd struct {
	*Probe
	t       *testing.T
	began   time.Time
	watches map[ha.SID]*health.Watch
	looking map[ha.SID]bool
	seen    chan health.Observation
}

func (c *crowd) now() ha.Instant { return ha.Instant(time.Since(c.began) / time.Second) }

func (c *crowd) look(o *health.Observation) error {
	if o.At > c.now() || o.At < c.now()-1 {
		c.t.Errorf("a poll at %d s is dated %d s", c.now(), o.At)
	}
	o.Life, o.State, o.Answer = "1", health.Running, health.Answered
	if c.now() > 10 {
		time.Sleep(c.cfg.Times.Command + time.Millisecond)
		o.Answer = health.Silent
	}
	return nil
}

// play has a full round every ten seconds, and another for each urgent observation. Four workers take a minute
// for each restart. It returns when all are restarted, or after the limit.
func (c *crowd) play(limit ha.Instant) {
	var workers [4]ha.Instant // busy until
	var waiting []health.Observation
	for rounds := time.Tick(10 * time.Second); len(c.watches) > 0 && c.now() < limit; {
		full := false
		select {
		case <-rounds:
			full = true
		case o := <-c.seen:
			waiting, c.looking[o.SID] = append(waiting, o), false
			if !o.Urgent() {
				continue
			}
		}
		for _, o := range waiting {
			if w := c.watches[o.SID]; w != nil {
				w.Observe(o, c.now())
			}
		}
		waiting = nil
		for _, sid := range slices.Sorted(maps.Keys(c.watches)) {
			free := slices.IndexFunc(workers[:], func(until ha.Instant) bool { return until <= c.now() })
			if _, due := c.watches[sid].Due(c.now()); due && free >= 0 {
				workers[free] = c.now() + 60
				delete(c.watches, sid)
			} else if full && !c.looking[sid] {
				r, _ := c.watches[sid].Request(c.now())
				c.looking[sid] = true
				c.tasks.Go(supervise.Health, func() { c.seen <- c.runInSlot(c.containers, r, c.look) })
			}
		}
	}
}

func TestManyHungContainersAreRestarted(t *testing.T) {
	for _, count := range []int{5, 41, 90, 200} {
		synctest.Test(t, func(t *testing.T) {
			c := crowd{Probe: New(Config{}), t: t, began: time.Now(), watches: map[ha.SID]*health.Watch{}, looking: map[ha.SID]bool{}, seen: make(chan health.Observation, count)}
			defer c.Close()
			for i := range count {
				sid := ha.SID(fmt.Sprint("ct:", 200+i))
				c.watches[sid] = health.NewWatch(sid, 0)
				c.watches[sid].Apply(health.Rule{Silence: 120, Command: "check"})
			}
			c.play(ha.Instant(300 + 20*count))
			require.Empty(t, slices.Collect(maps.Keys(c.watches)), "of %d", count)
		})
	}
}
