package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier"
)

func TestWaitOfALoneNodeAfterARestart(t *testing.T) {
	const waited, whole = 100, barrier.SelfFenceTimeout + 1
	loseVote := func(c *cluster, n *node) {
		n.noVote = true
		c.run(1)
		n.noVote = false
	}
	pause := func(seconds ha.Instant) func(*cluster, *node) {
		return func(c *cluster, _ *node) { c.now += seconds }
	}
	for name, tc := range map[string]struct {
		before, after func(*cluster, *node) // the restart
		want          ha.Seconds
	}{
		"at once":                         {want: whole - waited},
		"after a full round":              {before: pause(12), want: whole - waited - 12},
		"twice":                           {after: func(c *cluster, n *node) { c.run(5); n.restart() }, want: whole - waited - 5},
		"nobody has watched for a while":  {before: pause(16), want: whole},
		"the members have changed":        {before: func(_ *cluster, n *node) { n.version += 2 }, want: whole},
		"pmxcfs has restarted":            {before: func(_ *cluster, n *node) { n.started++ }, want: whole},
		"the old process has lost quorum": {before: loseVote, want: whole},
		"the new process has lost quorum": {after: loseVote, want: whole},
		"the node has booted":             {before: func(_ *cluster, n *node) { n.boot() }, want: whole},
		"the file is damaged":             {before: func(_ *cluster, n *node) { n.disk["wait-lrm.json"] = []byte("{") }, want: whole},
	} {
		t.Run(name, func(t *testing.T) {
			c, nodes := survivor(t, qdevice)
			n := nodes[0]
			c.bootAlone(n, 10)
			c.run(waited)
			if tc.before != nil {
				tc.before(c, n)
			}
			n.restart()
			if tc.after != nil {
				tc.after(c, n)
			}
			require.Equal(t, tc.want, n.secondsUntilStart())
		})
	}
}

func TestWaitAfterABlackoutAndARestart(t *testing.T) {
	const waited = 100
	for name, tc := range map[string]struct {
		gap  ha.Seconds
		want ha.Seconds
	}{
		"at once":                        {want: fullWait - waited},
		"nobody has watched for a while": {gap: 16, want: fullWait},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := running(t, 3, plain)
			c.powerCut()
			c.form(n[0], n[1])
			c.run(waited)
			c.now = c.now.Add(tc.gap)
			n[0].restart()
			n[1].restart()
			require.Equal(t, tc.want, n[0].secondsUntilStart())
		})
	}
}

func TestContestAfterARestart(t *testing.T) {
	for name, tc := range map[string]struct {
		gap     ha.Instant
		settles bool
	}{
		"quorum was watched throughout": {gap: 5, settles: true},
		"it may have been lost":         {gap: 20},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := running(t, 2, qdevice)
			c.form(n[0])
			c.run(20)
			c.now += tc.gap
			n[0].restart()
			c.run(barrier.SelfFenceTimeout - 30)
			require.False(t, n[0].EnsureReplicated("n1"))
			c.run(10)
			require.Equal(t, tc.settles, n[0].EnsureReplicated("n1"))
		})
	}
}
