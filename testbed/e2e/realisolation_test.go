//go:build e2e && real

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// longCut is longer than every lock and watchdog lasts.
const longCut = 3 * time.Minute

// newStopping boots a cluster with `on-isolation: stop` and a guest on every node. The given nodes also run one
// that is not under HA.
func newStopping(t *testing.T, setup bed.Real, prepare func(*cluster), bystanders ...string) (c *cluster, outside []string) {
	t.Helper()
	c = bootReal(t, setup)
	c.stopOnIsolation()
	prepare(c)
	c.populate()
	for i, node := range bystanders {
		outside = append(outside, fmt.Sprintf("vm:%d", 900+i))
		c.add(outside[i], node)
	}
	c.add("ct:200", setup.Nodes[len(setup.Nodes)-1])
	c.settle()
	for _, guest := range outside {
		c.release(guest)
	}
	c.awaitRefreshes()
	c.awaitRefreshes()
	return c, outside
}

// cutOff drops all packets of some nodes from now until then.
func (c *cluster) cutOff(nodes []string, until time.Time, meanwhile func()) {
	for _, node := range nodes {
		require.NoError(c.t, c.Node(node).Drop(bed.Everything, time.Now()))
	}
	meanwhile()
	for _, node := range nodes {
		require.NoError(c.t, c.Node(node).Pass(until))
	}
}

// ranOnceMore checks that the guests have been started once more, and those outside of HA have run on.
func (c *cluster) ranOnceMore(guests, outside []string, since time.Time) {
	c.settle()
	time.Sleep(recovery) // for a second start, or a reset
	c.settle()
	c.spared(since)
	for _, guest := range slices.Concat(c.guests, outside) {
		c.started(guest, map[bool]int{true: 2, false: 1}[slices.Contains(guests, guest)])
	}
}

func TestRealIsolationOfAllNodes(t *testing.T) {
	t.Parallel()
	all := nodes(5)
	c, outside := newStopping(t, bed.Real{Nodes: all}, func(*cluster) {}, "n1", "n4")
	cut := time.Now()
	back := cut.Add(longCut)
	c.cutOff(all, back, func() {
		for _, node := range all {
			c.measured("%s has stopped its guests after %.1f s", node, c.awaitStop(node, cut).Sub(cut).Seconds())
		}
	})
	var last time.Time
	for _, guest := range c.guests {
		last = slices.MaxFunc([]time.Time{last, c.runs(guest+" runs again", guest, cut, func(string) bool { return true })}, time.Time.Compare)
	}
	c.measured("all guests run %.1f s after the return of the network", last.Sub(back).Seconds())
	c.ranOnceMore(c.guests, outside, cut)
	for _, node := range all {
		c.notifiedOfReturn(node)
	}
}

func TestRealIsolationOfOneNode(t *testing.T) {
	t.Parallel()
	const node = "n5"
	for name, test := range map[string]struct {
		prepare    func(*cluster)
		bystanders []string
	}{
		"our master": {prepare: func(*cluster) {}, bystanders: []string{node}},
		// Beside the Perl stack, a node with a guest outside HA is reset: docs/design/fencing.md.
		"Perl master": {prepare: func(c *cluster) {
			for _, n := range c.Nodes() {
				c.usePerl(n.Name, "pve-ha-crm")
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, outside := newStopping(t, bed.Real{Nodes: nodes(5)}, test.prepare, test.bystanders...)
			guests, cut := c.guestsOn(node), time.Now()
			c.cutOff([]string{node}, cut.Add(longCut), func() {
				stopped := c.awaitStop(node, cut)
				first, _ := c.restarted(guests, node, cut)
				c.measured("stopped after %.1f s, started elsewhere after %.1f s", stopped.Sub(cut).Seconds(), first.Sub(cut).Seconds())
				require.GreaterOrEqual(t, first.Sub(stopped), margin)
			})
			c.notifiedOfReturn(node)
			c.ranOnceMore(guests, outside, cut)
			require.Empty(t, c.guestsOn(node), "recovered guests stay where they are")
		})
	}
}

// The stop needs no answer of /etc/pve.
func TestRealIsolationByAHangingFileSystem(t *testing.T) {
	t.Parallel()
	c, outside := newStopping(t, bed.Real{Nodes: names}, func(*cluster) {}, "n3")
	guests, hung := c.guestsOn("n3"), time.Now()
	c.run("n3", "pkill", "-STOP", "-x", "pmxcfs")
	c.measured("stopped after %.1f s", c.awaitStop("n3", hung).Sub(hung).Seconds())
	c.run("n3", "pkill", "-CONT", "-x", "pmxcfs")
	for _, guest := range guests {
		c.runs(guest+" runs again", guest, hung, func(string) bool { return true })
	}
	c.ranOnceMore(guests, outside, hung)
}

// TestTimeWithoutAStop cuts all links for longer and longer, until a guest is stopped or a node is reset. It is a
// measurement, so make e2e-corosync runs it only if it is named.
func TestTimeWithoutAStop(t *testing.T) {
	t.Parallel()
	for profile, series := range map[string]struct {
		disk    map[string]string
		seconds []int
	}{"defaults": {nil, []int{50, 55, 60, 65, 70, 75}}, "fast": {fastProfile, []int{10, 13, 16, 19, 22, 25, 28}}} {
		for setting, stops := range map[string]bool{"stop": true, "reset": false} {
			t.Run(profile+"/"+setting, func(t *testing.T) {
				t.Parallel()
				c := bootReal(t, bed.Real{Nodes: names, Disk: series.disk})
				if stops {
					c.stopOnIsolation()
				}
				c.populate()
				for _, seconds := range series.seconds {
					cut := time.Now()
					c.cutOff(names, cut.Add(time.Duration(seconds)*time.Second), func() {})
					time.Sleep(recovery)
					hit := slices.ContainsFunc(c.Nodes(), func(n *bed.Node) bool {
						stopped, _ := n.Said("pve-ha-lrm", "stopping all services of this node", cut)
						expired, _ := n.Said("watchdog-mux", "watchdog expired", cut)
						return !n.On() || !stopped.IsZero() || !expired.IsZero()
					})
					c.judge()
					c.measured("cut for %d s, all guests ran on: %t", seconds, !hit)
					if hit {
						break
					}
				}
			})
		}
	}
}
