//go:build e2e && real

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// margin is the least time between the reset of a node and the start of its guests.
const margin = 5 * time.Second

var roles = map[string]bool{"node": false, "master": true}

// A node that can receive but not send refreshes its lock with success, and no other node
// sees that. The master is hit at its manager lock.
func TestRealUnseenRefresh(t *testing.T) {
	t.Parallel()
	for role, master := range roles {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			// n1 is never the victim: the lowest node holds the token of an idle ring, and
			// has to send it before it gets it again. So it must not become master.
			c := bootReal(t, bed.Real{Nodes: nodes(7)})
			c.run("n1", "systemctl", "stop", "pve-ha-crm")
			c.populate()
			for turn := range 5 {
				node := c.pick(master, turn+1)
				lock, guests := store.AgentLock(node), c.guestsOn(node)
				if master {
					lock = store.ManagerLock
				}
				c.diesFirst(node, guests, c.muteBeforeRefresh(node, lock))
			}
		})
	}
}

// diesFirst checks that a node whose packets are dropped is reset well before its guests
// start elsewhere, and that two masters do not overlap. Then it brings the node back.
func (c *cluster) diesFirst(node string, guests []string, cut time.Time) {
	started, _ := c.restarted(guests, node, cut)
	reset := c.Node(node).WatchdogFired()
	require.True(c.t, reset.After(cut), "%s was not reset", node)
	c.measured("%s reset after %.1f s, its guests started %.1f s later", node, reset.Sub(cut).Seconds(), started.Sub(reset).Seconds())
	require.GreaterOrEqual(c.t, started.Sub(reset), margin)
	// A master that has lost its lock steps down, and closes its watchdog.
	ended, err := c.Node(node).Said("pve-ha-crm", "master => lost_manager_lock", cut)
	require.NoError(c.t, err)
	if ended.IsZero() {
		ended = reset
	}
	for _, n := range c.Nodes() {
		took, err := n.Said("pve-ha-crm", "=> master", cut)
		require.NoError(c.t, err)
		require.True(c.t, took.IsZero() || took.Sub(ended) >= margin, "%s became master at %v, and %s was master until %v", n.Name, took, node, ended)
	}
	require.NoError(c.t, c.Node(node).Pass(time.Now()))
	c.revive(node)
	c.spared(cut, node)
}

// muteBeforeRefresh drops all that a node sends, from just before a refresh of its lock
// that no other node then sees. It returns that moment.
//
// The refresh succeeds only if the node gets the token once more. If the token came by
// between the cut and the refresh, the cut ends before corosync notices it.
func (c *cluster) muteBeforeRefresh(node, lock string) time.Time {
	const (
		lead   = 40 * time.Millisecond
		period = 10 * time.Second
		hold   = 2 * time.Second // an idle ring of seven nodes holds its token for 1.2 s
	)
	n := c.Node(node)
	for range 20 {
		cut := c.nextRefresh(n, lock).Add(period - lead)
		require.NoError(c.t, n.Drop(bed.Sent, cut))
		time.Sleep(hold)
		own, seen := c.stamp(n, lock), time.Time{}
		for _, o := range c.Nodes() {
			if o != n && c.stamp(o, lock).After(seen) {
				seen = c.stamp(o, lock)
			}
		}
		if own.After(seen) {
			c.t.Logf("%s has refreshed %s at %s, the others have %s", node, lock, own.Format(time.TimeOnly), seen.Format(time.TimeOnly))
			return cut
		}
		c.t.Logf("missed the refresh of %s at %s, all have %s", lock, cut.Format("15:04:05.000"), seen.Format(time.TimeOnly))
		require.NoError(c.t, n.Pass(time.Now()))
		time.Sleep(period + 2*hold) // the refresh hangs until the links are up again, and is off the beat
	}
	require.FailNow(c.t, "no refresh was seen by its sender only")
	return time.Time{}
}

// stamp returns the last refresh of a lock that a node knows, past the cache of its kernel.
func (c *cluster) stamp(n *bed.Node, lock string) time.Time {
	var attr unix.Statx_t
	path := filepath.Join(n.Mount(), store.LockPath(lock))
	require.NoError(c.t, unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_FORCE_SYNC, unix.STATX_MTIME, &attr))
	return time.Unix(attr.Mtime.Sec, 0)
}

// nextRefresh waits until a node refreshes a lock, and returns that moment.
func (c *cluster) nextRefresh(n *bed.Node, lock string) time.Time {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	require.NoError(c.t, err)
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	_, err = unix.InotifyAddWatch(fd, filepath.Dir(filepath.Join(n.Mount(), store.LockPath(lock))), unix.IN_ATTRIB|unix.IN_MODIFY)
	require.NoError(c.t, err)
	require.NoError(c.t, events.SetReadDeadline(time.Now().Add(lab.Patience())))
	for buffer := make([]byte, 4096); ; {
		length, err := events.Read(buffer)
		require.NoError(c.t, err)
		if bytes.Contains(buffer[:length], []byte(lock)) {
			return time.Now()
		}
	}
}

// The cut comes right after a refresh, so that the node lives as long as it can.
func TestRealWatchdogCountsDouble(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: nodes(4), Double: true})
	for _, master := range []bool{false, true} {
		node := c.pick(master, 0)
		guests := c.guestsOn(node)
		cut := c.nextRefresh(c.Node(node), store.AgentLock(node))
		require.NoError(t, c.Node(node).Drop(bed.Everything, cut))
		c.diesFirst(node, guests, cut)
	}
}

// With fence devices and default options, no restart gets a node fenced.
func TestRealRestarts(t *testing.T) {
	t.Parallel()
	c := newRealFenced(t)
	began, before := time.Now(), c.starts()
	restart := func(node string, units ...string) {
		t.Logf("restarting %v on %s, the master is %s", units, node, c.master())
		c.run(node, append([]string{"systemctl", "restart"}, units...)...)
		time.Sleep(recovery)
		c.spared(began)
		require.Zero(t, c.crmSaid("=> 'fence'"), "a node was to be fenced")
		c.settle()
	}
	for turn := range 10 {
		restart(c.pick(turn%3 == 0, turn), "corosync")
	}
	for _, master := range []bool{false, true} {
		restart(c.pick(master, 0), "pve-cluster")
		restart(c.pick(master, 1), "corosync", "pve-cluster")
	}
	for node, bmc := range c.bmcs {
		require.Zero(t, bmc.Offs.Load(), "%s got an 'off'", node)
	}
	require.Equal(t, before, c.starts())
}

// fastClusters runs a test on five fast nodes, with corosync's timeouts and with short ones.
func fastClusters(t *testing.T, test func(c *cluster)) {
	for name, totem := range map[string][]string{"default token": nil, "short token": shortToken} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newReal(t, bed.Real{Nodes: nodes(5), Totem: totem, Disk: fastProfile}))
		})
	}
}

// With corosync's timeouts these nodes return while it forms the membership without them,
// and so writes hang for a second round. Only the node that was cut off may be reset.
func TestRealShortCuts(t *testing.T) {
	t.Parallel()
	fastClusters(t, func(c *cluster) {
		for turn := range 10 {
			c.outage(c.pick(turn%3 == 2, turn), 6*time.Second+time.Duration(turn)*time.Second/3)
		}
	})
}

// The fence delay ends after at most 60 seconds, and the watchdog expires after at least 69.
func TestRealFencingIsWithdrawn(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: names})
	master, node, cut := c.master(), c.pick(false, 0), time.Now()
	c.cutOff([]string{node}, time.Now(), func() {
		c.eventually("the fencing of "+node, func() (bool, error) {
			began, err := c.Node(master).Said("pve-ha-crm", "=> 'fence'", cut)
			return !began.IsZero(), err
		})
	})
	c.ranOnceMore(nil, nil, cut)
	withdrawn, err := c.Node(master).Said("pve-ha-crm", "withdrawing its fencing", cut)
	require.NoError(t, err)
	require.NotZero(t, withdrawn)
}

// The second node fails while corosync forms the membership without the first.
func TestRealDoubleFailures(t *testing.T) {
	t.Parallel()
	fastClusters(t, func(c *cluster) {
		for turn := range 5 {
			first, second := c.pick(turn == 1, turn), c.pick(turn == 3, turn+1)
			ofFirst, ofSecond := c.guestsOn(first), c.guestsOn(second)
			cut, gap := time.Now(), 6*time.Second+time.Duration(turn)*750*time.Millisecond
			c.Node(first).PowerCut()
			time.Sleep(time.Until(cut.Add(gap)))
			c.Node(second).PowerCut()
			c.eventually("recovery", func() (bool, error) {
				c.spared(cut, first, second)
				return true, c.disorder()
			})
			_, one := c.restarted(ofFirst, first, cut)
			_, two := c.restarted(ofSecond, second, cut)
			c.measured("%s and %s lost %s apart, their guests started %.1f and %.1f s after the first", first, second, gap, one.Sub(cut).Seconds(), two.Sub(cut).Seconds())
			c.revive(first, second)
			c.spared(cut, first, second)
		}
	})
}
