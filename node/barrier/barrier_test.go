package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
)

const forever ha.Seconds = 10 * barrier.SelfFenceTimeout

func TestNodesThatBootTogetherAreCurrentByTheirAnswers(t *testing.T) {
	for size, quorum := range map[int]string{2: qdevice, 3: plain, 4: qdevice, 5: plain} {
		c, nodes := newCluster(t, size, quorum)
		require.False(t, nodes[0].EnsureCurrent(), "being online is no proof")
		c.run(2)
		for _, n := range nodes {
			require.True(t, n.EnsureCurrent(), "%s of %d", n.name, size)
			require.Empty(t, n.log)
		}
	}
}

func TestEnsureCurrent(t *testing.T) {
	t.Run("majority of the nodes does not wait for the rest", func(t *testing.T) {
		c, n := running(t, 3, plain)
		c.powerCut()
		c.form(n[0], n[1])
		c.run(2)
		require.True(t, n[0].EnsureCurrent())
	})

	t.Run("ends with quorum", func(t *testing.T) {
		c, n := running(t, 3, plain)
		c.form(n[1], n[2])
		c.run(1)
		require.False(t, n[0].EnsureCurrent())
		c.form(n[1], n[2], n[0])
		n[1].idle, n[2].idle = true, true
		c.run(5)
		require.False(t, n[0].EnsureCurrent(), "the answers that it reads are to other questions")
		n[1].idle = false
		c.run(2)
		require.True(t, n[0].EnsureCurrent())
	})

	t.Run("daemon that has not looked for long asks again", func(t *testing.T) {
		c, n := running(t, 3, plain)
		c.now = c.now.Add(forever)
		require.False(t, n[0].EnsureCurrent())
	})

	t.Run("node waits for one that may have gone on alone", func(t *testing.T) {
		for name, end := range map[string]func(*cluster, []*node){
			"it returns":   func(c *cluster, n []*node) { c.form(n[1], n[0]) },
			"it is off":    func(_ *cluster, n []*node) { _ = n[0].Confirm("n2", ha.Confirmation{By: "root@pam"}) },
			"by a setting": func(_ *cluster, n []*node) { n[0].files[store.FenceOptionsFile] = []byte("start-alone: 1\n") },
		} {
			t.Run(name, func(t *testing.T) {
				c, n := alone(t)
				c.run(forever)
				require.False(t, n[0].EnsureCurrent())
				require.Equal(t, []string{"n2"}, n[0].Awaited())
				require.Equal(t, []string{ha.Answer{Awaits: []string{"n2"}}.Wait()}, n[0].log)
				end(c, n)
				c.run(2)
				require.True(t, n[0].EnsureCurrent())
				require.Empty(t, n[0].Awaited())
				require.Len(t, n[0].log, 2)
			})
		}
	})

	t.Run("confirmation counts once", func(t *testing.T) {
		c, n := alone(t)
		c.run(1)
		require.NoError(t, n[0].Confirm("n2", ha.Confirmation{}))
		c.form(n[0], n[1])
		c.run(3)
		c.powerCut()
		c.form(n[0])
		c.run(forever)
		require.False(t, n[0].EnsureCurrent())
	})

	t.Run("only the node that was left behind goes on", func(t *testing.T) {
		for last, goesOn := range []bool{true, false} {
			c, n := running(t, 2, qdevice)
			c.form(n[0])
			c.run(10)
			require.True(t, n[0].EnsureCurrent())
			n[0].restart()
			require.True(t, n[0].EnsureCurrent(), "a restart of the daemon costs no time")

			c.form()
			c.run(forever)
			c.form(n[last])
			c.run(barrier.SelfFenceTimeout)
			require.False(t, n[last].EnsureCurrent(), "a Perl daemon on the other node would not have waited")
			c.run(forever)
			require.Equal(t, goesOn, n[last].EnsureCurrent())
		}
	})

	t.Run("Perl node answers by writing", func(t *testing.T) {
		c, n := newCluster(t, 2, qdevice)
		n[1].idle = true
		n[1].publish(ha.LRMStatus{})
		c.run(5)
		require.False(t, n[0].EnsureCurrent(), "what it wrote before the question is no answer")
		n[1].publish(ha.LRMStatus{})
		require.True(t, n[0].EnsureCurrent())

		n[0].RestartBarrier()
		for _, want := range []bool{false, false, true} {
			require.Equal(t, want, n[0].EnsureReplicated("n1"), "its first write may have been under way")
			c.run(1)
			n[1].publish(ha.LRMStatus{})
		}
	})

	t.Run("node without daemons counts once it has stayed online", func(t *testing.T) {
		c, n := newCluster(t, 2, qdevice)
		n[1].idle = true
		c.run(ha.Seconds(c.corosync.Hang(2).Seconds()))
		require.False(t, n[0].EnsureCurrent())
		c.run(30)
		require.True(t, n[0].EnsureCurrent())
	})

	t.Run("write has spread when the rest cannot go on", func(t *testing.T) {
		c, n := running(t, 3, plain)
		require.True(t, n[0].EnsureReplicated("n2"), "its writer and this node are a majority")

		n[0].mute = true
		n[0].RestartBarrier()
		for range 10 {
			require.False(t, n[0].EnsureReplicated("n1"))
			c.now++
		}
		c.form(n[1], n[2])
		c.run(forever)
		require.False(t, n[0].EnsureReplicated("n1"), "no time makes up for it")

		c, n = running(t, 5, plain)
		n[3].idle, n[4].idle, n[2].idle = true, true, true
		n[0].RestartBarrier()
		require.False(t, n[0].EnsureReplicated("n1"))
		c.run(1)
		require.False(t, n[0].EnsureReplicated("n1"), "three nodes may lack it")
		n[2].idle = false
		c.run(1)
		require.True(t, n[0].EnsureReplicated("n1"))
	})

	t.Run("node that is lost before it has answered has the time to die", func(t *testing.T) {
		for name, join := range map[string]func(*cluster, []*node){
			"this node has seen it": func(c *cluster, n []*node) {
				c.form(n...)
				c.run(3)
				n[2].idle = true
				c.form(n...)
				c.run(1)
			},
			"another has": func(*cluster, []*node) {},
		} {
			c, n := running(t, 3, plain)
			c.form(n[1], n[2])
			n[0].boot()
			c.run(forever)
			join(c, n)
			c.form(n[0], n[1])
			c.run(barrier.SelfFenceTimeout - 5)
			require.True(t, n[0].EnsureCurrent(), name)
			require.False(t, n[0].EnsureGuestLists(), name)
			c.run(6)
			require.True(t, n[0].EnsureGuestLists(), name)
		}
	})

	t.Run("loser of a cut does not note that the other has left", func(t *testing.T) {
		c, n := running(t, 2, qdevice)
		c.form(n[0]) // for a moment it has the quorum of the old membership
		c.run(1)
		c.form(n[1])
		c.run(barrier.SelfFenceTimeout)
		c.form(n[0])
		c.run(forever)
		require.False(t, n[0].EnsureCurrent())
	})

	t.Run("ends when too few nodes have the files", func(t *testing.T) {
		c, n := running(t, 3, plain)
		c.form(n[0]) // the corosync of another node votes, and its pmxcfs is stopped
		c.run(1)
		require.Equal(t, []string{"n2", "n3"}, n[0].Awaited())
	})
}

// alone returns the first of two nodes with a QDevice, which has booted while the second is away.
func alone(t *testing.T) (*cluster, []*node) {
	c, n := running(t, 2, qdevice)
	c.powerCut()
	c.form(n[0])
	return c, n
}

func TestStartAloneLeavesTheTimeToDie(t *testing.T) {
	c, n := alone(t)
	n[0].files[store.FenceOptionsFile] = []byte("start-alone: 1\n")
	c.run(barrier.SelfFenceTimeout)
	require.False(t, n[0].EnsureCurrent())
	require.Empty(t, n[0].Awaited(), "no administrator is needed")
	c.run(2)
	require.True(t, n[0].EnsureCurrent())
}

func TestListsCountOnlyIfWrittenSinceTheLastJoin(t *testing.T) {
	c, n := running(t, 3, plain)
	require.True(t, n[0].EnsureGuestLists())
	c.form(n[0], n[1])
	require.True(t, n[0].EnsureGuestLists(), "a node that leaves changes no list")
	n[2].idle = true
	c.form(n[0], n[1], n[2])
	require.False(t, n[0].EnsureGuestLists())
	c.run(barrier.SelfFenceTimeout - 1)
	require.False(t, n[0].EnsureGuestLists())
	c.run(1)
	require.True(t, n[0].EnsureGuestLists(), "an open watchdog has reset the silent node")

	n[2].publish(ha.LRMStatus{})
	c.form(n...)
	require.False(t, n[0].EnsureGuestLists())
	c.run(1)
	require.False(t, n[0].EnsureGuestLists(), "a guest report may yet show that this status is the result of a rollback")
	c.run(4)
	require.True(t, n[0].EnsureGuestLists(), "the Perl stack has no list to wait for")
}

func TestLocalMasterConfirmsTheFiles(t *testing.T) {
	for _, records := range []*ha.Proofs{nil, {}} {
		c, n := alone(t)
		for range 2 {
			c.run(10)
			require.False(t, n[0].EnsureCurrent())
			c.manager = ha.ManagerStatus{MasterNode: "n1", Timestamp: ha.Epoch(c.now), Proofs: records}
		}
		require.Equal(t, records != nil, n[0].EnsureCurrent())
	}
}
