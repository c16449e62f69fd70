//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/supervise"
)

// An essential part that fails for less than the client timeout costs no node. The stop of an isolated node's guests
// cannot wait that long, so its failure ends in the usual reset.
func TestEssentialPartsFail(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{".panic", ".hang"} {
		t.Run(kind[1:], func(t *testing.T) {
			t.Parallel()
			c := bootFaulty(t)
			c.stopOnIsolation()
			c.start(spread)
			files := c.Node("n1").Files()
			require.NoError(t, files.Write("ha/fence.cfg", []byte("device bmc fence_ipmilan ip=127.0.0.1 username=a password=b\nconnect bmc node=n1\n")))
			require.NoError(t, files.Write("datacenter.cfg", []byte("fencing: hardware\n")))
			for _, part := range supervise.Parts() {
				if part.Class() == supervise.Essential && part != supervise.Isolation {
					c.failsBriefly(part.String() + kind)
				}
			}
			require.NoError(t, files.Write("datacenter.cfg", []byte("fencing: watchdog\n")))
			c.awaitRefreshes()

			c.inject(supervise.Isolation.String()+kind, names...)
			cut := time.Now()
			require.NoError(t, c.Cut("n3"))
			c.awaitOutput("n3", supervise.Isolation.String()+kind+".reached", "ls", injectedFaults)
			recovered := c.elsewhere(guestOn("n3"), "n3", cut)
			require.True(t, c.wasReset("n3", cut).Before(recovered))
			c.requireNeverReset("n1", "n2")
			c.judge()
		})
	}
}

// failsBriefly injects a fault on all nodes. It strikes when a goroutine starts, so the daemons are started anew, and
// get a guest to restart.
func (c *cluster) failsBriefly(fault string) {
	c.t.Log(fault)
	const crashed = "ct:200"
	before, began := c.starts(), time.Now()
	c.inject(fault, names...)
	for _, node := range names {
		for _, daemon := range daemons {
			_, _ = c.Node(node).Run(killCommand(daemon)...) // the fault may have ended it already
		}
	}
	home := c.place(crashed)
	send("KILL")(c, home, crashed)
	c.awaitOutput(home, fault+".reached", "ls", injectedFaults)
	time.Sleep(10 * time.Second)
	for _, node := range names {
		c.run(node, "rm", injectedFaults+fault)
	}
	c.runs(crashed+" runs again", crashed, began, func(string) bool { return true })
	c.awaitRefreshes()
	c.settle()
	c.requireNeverReset(names...)
	before[crashed]++
	require.Equal(c.t, before, c.starts(), fault)
}
