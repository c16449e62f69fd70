package barrier_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier"
)

func (n *node) claims() []ha.Claim {
	claims, err := n.CollectClaims()
	require.NoError(n.c.t, err)
	return claims
}

// frozenOnN3 returns three nodes, of which n1 was away when n3 closed its watchdog and stopped its LRM.
func frozenOnN3(t *testing.T) (*cluster, []*node) {
	c, n := running(t, 3, plain)
	c.form(n[1], n[2])
	c.run(60)
	n[2].unprotected = []ha.SID{"vm:100"}
	n[2].RestartBarrier()
	c.run(2)
	n[2].idle = true
	return c, n
}

// bootWithoutN3 lets the other two nodes boot. The files of the first win.
func (c *cluster) bootWithoutN3(winner, loser *node) {
	winner.boot()
	loser.boot()
	c.form(winner, loser)
	c.run(forever)
}

var claimOfN3 = []ha.Claim{{SID: "vm:100", Node: "n3", Unprotected: true}}

func TestClaims(t *testing.T) {
	t.Run("report that the files reflect makes no claim", func(t *testing.T) {
		c, n := frozenOnN3(t)
		c.bootWithoutN3(n[1], n[0])
		require.Empty(t, n[0].claims())
	})

	t.Run("report outlasts a rollback and a boot", func(t *testing.T) {
		for name, end := range map[string]func(*cluster, []*node){
			"the node is confirmed off": func(_ *cluster, n []*node) { require.NoError(t, n[0].Confirm("n3", ha.Confirmation{})) },
			"the master has fenced it":  func(_ *cluster, n []*node) { n[1].VoidReport("n3") },
			"its LRM is back": func(c *cluster, n []*node) {
				n[2].idle = false
				c.form(n...)
			},
			"it has booted, and only its CRM runs": func(c *cluster, n []*node) {
				n[2].boot()
				c.form(n...)
				barrier.New(n[2], "n3", "crm", "new boot").EnsureCurrent()
			},
			"it has switched to Perl": func(c *cluster, n []*node) {
				c.form(n...)
				n[2].publish(ha.LRMStatus{})
			},
		} {
			c, n := frozenOnN3(t)
			c.bootWithoutN3(n[0], n[1])
			require.Equal(t, claimOfN3, n[1].claims(), "from its disk")
			require.Equal(t, claimOfN3, n[0].claims(), "passed on")
			end(c, n)
			c.run(3)
			require.Empty(t, n[0].claims(), name)
		}
	})

	t.Run("damaged file of reports is named and replaced", func(t *testing.T) {
		c, n := frozenOnN3(t)
		n[0].disk["guest-reports-lrm.json"] = []byte(`{"reports":`)
		c.bootWithoutN3(n[0], n[1])
		require.Len(t, n[0].log, 1)
		require.Contains(t, n[0].log[0], "guest-reports-lrm.json")
		require.Contains(t, string(n[0].disk["guest-reports-lrm.json"]), "vm:100")
	})

	t.Run("report of an offline node is passed on when not all fit", func(t *testing.T) {
		const perNode = 1200
		c, n := running(t, 5, plain)
		c.form(n[1:]...)
		c.run(60)
		for i, host := range n[1:] {
			for id := range perNode {
				host.unprotected = append(host.unprotected, ha.SID(fmt.Sprint("vm:", 10000*(i+1)+id)))
			}
		}
		c.run(60)
		n[0].boot()
		c.form(n[:4]...)
		c.run(10)
		require.Len(t, n[0].claims(), perNode)
		require.Empty(t, n[1].log)
	})

	t.Run("LRM that cannot write claims its guests for as long as it tries", func(t *testing.T) {
		c, n := running(t, 3, plain)
		n[2].idle = true
		c.form(n...)
		for range 60 {
			n[2].ReportUnwritten([]ha.SID{"vm:100"})
			n[2].EnsureCurrent()
			c.run(10)
		}
		require.True(t, n[0].EnsureGuestLists())
		require.Equal(t, []ha.Claim{{SID: "vm:100", Node: "n3"}}, n[0].claims())
		c.run(2 * barrier.SelfFenceTimeout)
		require.Empty(t, n[0].claims())
	})
}
