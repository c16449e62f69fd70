package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// relist is a change of the membership, after which pmxcfs lists the members again.
func (n *node) relist() {
	n.blind = false
	n.version++
}

func TestListInWhichTheLocalNodeIsOffline(t *testing.T) {
	for name, tc := range map[string]struct {
		size           int
		quorum, option string
	}{
		"three nodes":             {size: 3, quorum: plain},
		"a pair":                  {size: 2, quorum: qdevice},
		"a pair with start-alone": {size: 2, quorum: qdevice, option: "start-alone: 1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			c, nodes := running(t, tc.size, tc.quorum)
			n := nodes[0]
			require.NoError(t, n.Write(store.FenceOptionsFile, []byte(tc.option)))
			n.boot()
			n.blind = true
			c.form(nodes...)
			c.run(5)
			require.Empty(t, n.log, "a pmxcfs that starts has such a list for a moment")

			require.Equal(t, forever, n.secondsUntilStart())
			require.Empty(t, n.Awaited())
			require.False(t, n.IsDown("n2"))
			require.Equal(t, ha.WaitStore, n.ExplainNotCurrent().For)
			require.Len(t, n.log, 1)
			require.Contains(t, n.log[0], "systemctl restart pve-cluster")
			status, err := nodes[1].ReadLRMStatus("n1")
			require.NoError(t, err)
			require.True(t, status.Answer.Memberless)
			require.Empty(t, status.Answer.Awaits)
			require.Empty(t, status.Answer.Left)

			n.relist()
			require.LessOrEqual(t, n.secondsUntilStart(), atOnce)
		})
	}
}

func TestSurvivorKeepsItsRecordWhileItsListIsIncomplete(t *testing.T) {
	c, n := survivor(t, qdevice)
	c.bootAlone(n[0], 10)
	n[0].blind = true
	require.Equal(t, forever, n[0].secondsUntilStart())
	n[0].relist()
	require.Equal(t, fullWait+1, n[0].secondsUntilStart(), "the peer may have been a member until now")
}
