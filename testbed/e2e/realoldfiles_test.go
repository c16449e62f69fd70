//go:build e2e && real

package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// pmxcfs takes its quorum from corosync, and its files from the other pmxcfs in its group. So
// a node that has been off can have quorum and old files. They tell it to start a guest that
// was recovered elsewhere.

const (
	// news is a file that is written while the node is off.
	news = "news"
	// lead is how often it is written. When nodes join, the copy with the most writes wins,
	// and a cluster at rest makes so many in some minutes.
	lead = 500
	// lateFiles is how long the newer files stay away if their pmxcfs is only late.
	lateFiles = 25 * time.Second
)

// pmxcfsAndDaemons are pmxcfs and the services that wait for it.
var pmxcfsAndDaemons = append([]string{"pve-cluster"}, daemons...)

// outdated is a cluster that has continued without one of its nodes.
type outdated struct {
	*cluster
	old    *bed.Node // has missed that
	guest  string    // ran on old
	holder *bed.Node // has recovered the guest
	third  *bed.Node // nil with two nodes
	lost   time.Time // when old lost its power
}

// withOldFiles runs a test on three such clusters. In the first the old node was the master.
func withOldFiles(t *testing.T, setup bed.Real, test func(c *outdated)) {
	t.Parallel()
	for turn := range 3 {
		t.Run(strconv.Itoa(turn+1), func(t *testing.T) {
			t.Parallel()
			c := &outdated{cluster: newReal(t, setup)}
			c.outdate(c.pick(turn == 0, turn))
			test(c)
		})
	}
}

// outdate cuts the power of a node, waits until its guest is recovered, and writes on.
func (c *outdated) outdate(node string) {
	c.awaitProtected(c.guests...)
	master := c.master()
	c.old, c.guest = c.Node(node), c.guestsOn(node)[0]
	c.old.PowerCut()
	c.lost = time.Now()
	c.elsewhere(c.guest, node, c.lost)
	c.settle()
	c.awaitProtected(c.guests...)
	c.holder = c.Node(c.place(c.guest))
	for _, n := range c.Nodes() {
		if n != c.old && n != c.holder {
			c.third = n
		}
	}
	c.run(c.holder.Name, "sh", "-ec", "for i in $(seq $0); do echo $i >/etc/pve/$1; done", strconv.Itoa(lead), news)
	c.spared(c.lost, node)
	c.t.Logf("%s is off, and %s has recovered %s; the master was %s, and is %s", node, c.holder.Name, c.guest, master, c.master())
}

// unexposed returns why the old node does not have quorum, old files and a running LRM.
func (c *outdated) unexposed() error {
	files := c.old.Files()
	if !files.Quorate() {
		return fmt.Errorf("%s has no quorum", c.old.Name)
	}
	if _, err := files.Read(news); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(fmt.Errorf("%s does not lack the newer files", c.old.Name), err)
	}
	if _, err := files.Read(configOf(c.old.Name, c.guest)); err != nil {
		return err
	}
	_, err := c.old.Run("systemctl", "is-active", "pve-ha-lrm", "--quiet")
	return err
}

// expose leaves the old node with quorum, old files and a running LRM for a while. It must
// neither start a guest nor act as master. If it does, the test continues to show the harm.
func (c *outdated) expose(length time.Duration) {
	c.eventually("quorum of "+c.old.Name, func() (bool, error) { return c.old.Files().Quorate(), nil })
	began, lrm := time.Now(), c.pid(c.old.Name, "pve-ha-lrm")
	require.NoError(c.t, c.unexposed(), "the test has missed its aim")
	// It would hang in a group with a pmxcfs that does not answer, and so would the daemons.
	c.run(c.old.Name, "mkdir", "/etc/pve/writable")
	time.Sleep(time.Until(began.Add(length)))
	require.NoError(c.t, c.unexposed(), "the test has missed its aim")
	require.Equal(c.t, lrm, c.pid(c.old.Name, "pve-ha-lrm"), "the LRM has ended")
	c.t.Logf("REACHED: %s had quorum, old files and a running LRM for %.0f s", c.old.Name, time.Since(began).Seconds())

	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	assert.Empty(c.t, slices.DeleteFunc(notes, func(n bed.Note) bool {
		return n.What != "started" || n.Node != c.old.Name || n.At.Before(c.lost)
	}), "a guest was started by old files")
	status, err := bed.ManagerStatus(c.old.Files())
	require.NoError(c.t, err)
	assert.LessOrEqual(c.t, int64(status.Timestamp), c.lost.Unix(), "a master has written over old files")
}

// converges waits until each guest runs where its configuration is, and the nodes that must be
// on have the files of the holder, if it is among them. That has to last.
func (c *outdated) converges(on ...*bed.Node) {
	began := time.Now()
	inOrder := func() (bool, error) {
		c.judge()
		problems := []error{c.disorder()}
		for _, n := range on {
			require.True(c.t, n.On(), "%s was reset", n.Name)
			if slices.Contains(on, c.holder) {
				_, err := n.Files().Read(news)
				problems = append(problems, err)
			}
		}
		err := errors.Join(problems...)
		if c.t.Failed() && time.Since(began) > store.LockLifetime {
			require.NoError(c.t, err, "the harm lasts")
		}
		return true, err
	}
	c.eventually("order in the cluster", inOrder)
	time.Sleep(recovery)
	c.eventually("lasting order in the cluster", inOrder)
}

// alone lets the other of two nodes die, and boots the old one. The QDevice votes for it.
func (c *outdated) alone(length time.Duration) {
	c.holder.PowerCut()
	require.NoError(c.t, c.Boot(c.old.Name))
	c.expose(length)
}

// Two nodes and a QDevice need nothing but power cuts. When both are back, all runs again.
func TestRealOldFilesAloneUntilTheOtherBoots(t *testing.T) {
	withOldFiles(t, twoWithQDevice, func(c *outdated) {
		c.alone(47 * time.Second)
		require.NoError(c.t, c.Boot(c.holder.Name))
		c.converges(c.old, c.holder)
	})
}

// If the other node stays off, no expired lock lets the old one continue, but the administrator does.
func TestRealOldFilesAloneUntilConfirmed(t *testing.T) {
	withOldFiles(t, twoWithQDevice, func(c *outdated) {
		c.alone(store.LockLifetime + 10*time.Second)
		c.t.Log(c.run(c.old.Name, "ha-manager", "fence", "confirm", c.holder.Name, "--yes"))
		c.converges(c.old)
	})
}

// All three nodes have lost their power. Two boot, and the pmxcfs with the newer files comes
// well after its corosync.
func TestRealOldFilesBesideALatePmxcfs(t *testing.T) {
	withOldFiles(t, bed.Real{Nodes: names}, func(c *outdated) {
		blackOut(c.holder, c.third)
		require.NoError(c.t, c.holder.Withhold(pmxcfsAndDaemons...))
		require.NoError(c.t, c.Boot(c.holder.Name))
		require.NoError(c.t, c.Boot(c.old.Name))
		c.expose(lateFiles)
		require.NoError(c.t, c.holder.Release(pmxcfsAndDaemons...))
		c.converges(c.old, c.holder)
	})
}

// The third node dies, and the holder loses quorum during a write. So its pmxcfs leaves the
// group of the files for six seconds, and stays online. Just then the old node joins, and its
// daemons start.
func TestRealOldFilesDuringAResync(t *testing.T) {
	withOldFiles(t, bed.Real{Nodes: names, Totem: []string{"token: 1000"}}, func(c *outdated) {
		require.NoError(c.t, c.old.Drop(bed.Everything, time.Now()))
		require.NoError(c.t, c.old.Withhold(daemons...))
		require.NoError(c.t, c.Boot(c.old.Name))
		c.suspendOutsideTheGroup()
		require.NoError(c.t, c.old.Pass(time.Now()))
		c.eventually("the holder is online for the old node", func() (bool, error) {
			members, err := c.old.Files().Read(".members")
			return c.old.Files().Quorate() && strings.Count(string(members), `"online": 1`) == 2, err
		})
		require.NoError(c.t, c.old.Release(daemons...))
		c.expose(6 * time.Second)
		c.signalPmxcfs("CONT")
		c.converges(c.old, c.holder)
	})
}

// suspendOutsideTheGroup cuts the power of the third node during a write of the holder, and
// suspends its pmxcfs when that has left the group. Otherwise a busy machine would use up the
// six seconds before an LRM has started.
func (c *outdated) suspendOutsideTheGroup() {
	for range 5 {
		c.third.PowerCut()
		// The first write hangs until corosync has a new membership.
		c.run(c.holder.Name, "sh", "-c", "while echo >/etc/pve/$0; do :; done", news)
		left := func() bool { return !strings.Contains(c.run(c.holder.Name, "corosync-cpgtool"), "pve_dcdb") }
		for range 10 {
			if left() {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		c.signalPmxcfs("STOP")
		if left() {
			return
		}
		c.t.Logf("the pmxcfs of %s is in its group", c.holder.Name)
		c.signalPmxcfs("CONT")
		require.NoError(c.t, c.Boot(c.third.Name))
		c.eventually("order without the old node", func() (bool, error) {
			return c.holder.Files().Quorate() && c.place(c.guest) == c.holder.Name, nil
		})
		time.Sleep(recovery)
	}
	require.FailNow(c.t, "the test has missed its aim: no pmxcfs has left its group")
}

func (c *outdated) signalPmxcfs(signal string) {
	c.run(c.holder.Name, "systemctl", "kill", "-s", signal, "pve-cluster")
}

// The pmxcfs of both other nodes is down while the old one boots. Their guests run on.
func TestRealOldFilesWhileTheOtherPmxcfsAreDown(t *testing.T) {
	withOldFiles(t, bed.Real{Nodes: names}, func(c *outdated) {
		others := func(verb string) {
			c.run(c.holder.Name, "systemctl", "--no-block", verb, "pve-cluster")
			c.run(c.third.Name, "systemctl", verb, "pve-cluster")
			c.run(c.holder.Name, "systemctl", verb, "pve-cluster")
		}
		// The boot up to pmxcfs comes first, so that a slow one gets no other node reset.
		require.NoError(c.t, c.old.Withhold(pmxcfsAndDaemons...))
		require.NoError(c.t, c.Boot(c.old.Name))
		others("stop")
		require.NoError(c.t, c.old.Release(pmxcfsAndDaemons...))
		c.expose(lateFiles)
		others("start")
		c.converges(c.Nodes()...)
	})
}
