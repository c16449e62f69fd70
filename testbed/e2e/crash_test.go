//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
)

func killCommand(daemon string) []string {
	return []string{"systemctl", "kill", "-s", "KILL", "--kill-who=main", daemon}
}

// killForGood kills a daemon, and keeps systemd from starting it again before the next boot.
func (c *cluster) killForGood(node, daemon string) {
	dir := "/run/systemd/system/" + daemon + ".service.d"
	c.run(node, "sh", "-c", "mkdir -p "+dir+" && printf '[Service]\\nRestart=no\\n' >"+dir+"/zz.conf && systemctl daemon-reload")
	c.run(node, killCommand(daemon)...)
}

// awaitLine waits until a program on a node has logged a text.
func (c *cluster) awaitLine(node, program, text string, since time.Time) {
	c.t.Helper()
	c.eventually(program+": "+text, func() (bool, error) {
		require.True(c.t, c.Node(node).On(), "%s was reset", node)
		at, err := c.Node(node).Said(program, text, since)
		return !at.IsZero(), err
	})
}

// outlastWatchdogs waits until any watchdog that is not updated has reset its node, and checks that none has.
func (c *cluster) outlastWatchdogs() {
	c.t.Helper()
	time.Sleep(resetTimeout)
	for _, n := range c.Nodes() {
		require.True(c.t, n.On() && n.WatchdogFired().IsZero(), "%s was reset", n.Name)
	}
}

func TestCrashesResetNoNode(t *testing.T) {
	t.Parallel()
	for _, daemon := range daemons {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			before := c.starts()
			for range 10 {
				node, killed := c.master(), time.Now()
				c.run(node, killCommand(daemon)...)
				c.awaitLine(node, daemon, "took over its watchdog", killed)
				if daemon == "pve-ha-lrm" {
					c.awaitLine(node, daemon, "=> active", killed)
					continue
				}
				c.eventually("a master", func() (bool, error) {
					at, err := c.Node(c.master()).Said(daemon, "=> master", killed)
					return !at.IsZero(), err
				})
			}
			c.outlastWatchdogs()
			c.settle()
			require.Equal(t, before, c.starts())
		})
	}
}

func TestCrashesDoNotDelayTheResetOfAnIsolatedNode(t *testing.T) {
	t.Parallel()
	for name, loops := range map[string]bool{"one crash": false, "crash loop": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, spread)
			node := c.master()
			n := c.Node(node)
			kill := func() {
				for _, daemon := range daemons {
					_, _ = n.Run(killCommand(daemon)...) // it may be between two starts, or the node off
				}
			}
			cut := time.Now()
			require.NoError(t, c.Cut(node))
			kill()
			c.awaitLine(node, "pve-ha-lrm", "took over its watchdog", cut)
			c.eventually("the reset", func() (bool, error) {
				if loops {
					kill()
					time.Sleep(4 * time.Second)
				}
				return !n.On(), nil
			})
			reset := c.wasReset(node, cut)
			t.Logf("MEASURED network cut and %s to reset: %.1f s", name, reset.Sub(cut).Seconds())
			require.True(t, reset.Before(c.elsewhere(guestOn(node), node, cut)))
			c.settle()
			require.NoError(t, c.Mend(node))
			require.NoError(t, c.Boot(node))
			c.settle()
			c.showsDown(node, timeline.CauseWatchdog)
		})
	}
}
