package simulator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

const (
	goDown = "1000; crm node1 cluster-shutdown 300"
	comeUp = "crm node1 cluster-start 300"
)

// noHarm checks that no node was reset or fenced, and that no guest was moved.
func (n night) noHarm() {
	n.t.Helper()
	n.never("(watchdog)", "'fence'", "migrate service", "relocate service", "recover service", "'error'")
}

func (n night) startsInOrder() {
	n.t.Helper()
	n.gap(starting(database), starting(app1), actionSeconds+30, actionSeconds+36)
	n.gap(starting(app1), starting(proxy), actionSeconds, actionSeconds+6)
	n.at("the start of the cluster is over")
	require.Equal(n.t, wholeShop, n.running())
	require.Nil(n.t, n.cfs.manager.Cluster())
	require.Nil(n.t, n.cfs.manager.Disarm)
}

func TestClusterShutdown(t *testing.T) {
	t.Run("cluster goes down and comes back", func(t *testing.T) {
		for _, off := range [][3]string{{"1", "2", "3"}, {"3", "2", "1"}, {"2", "1", "3"}} {
			for _, how := range []func(node string) string{
				func(node string) string { return "power node" + node + " off" },
				func(node string) string { return "shutdown node" + node },
			} {
				n := playShop(t, "", "999; datacenter set shutdown_policy=migrate", goDown,
					"1100; "+how(off[0]), "1400; "+how(off[1]), "1700; "+how(off[2]), "2000; "+powerBack, "2500; "+comeUp)
				n.gap(stopping(proxy), stopping(app1), actionSeconds, actionSeconds+4)
				n.gap(stopping(app1), stopping(database)+" (timeout=90)", actionSeconds, actionSeconds+4)
				require.Less(t, n.at("fully disarmed"), ha.Epoch(1100))
				require.GreaterOrEqual(t, n.at(starting(database)), ha.Epoch(2500), "a boot starts nothing unless that was asked for")
				n.noHarm()
				n.startsInOrder()
			}
		}
	})

	t.Run("cluster starts after its boot with one node missing", func(t *testing.T) {
		n := playShop(t, "", goDown+" 200", "1100; "+powerCut, "2000; power node1 on; power node2 on")
		n.gap("the cluster has booted", "the cluster starts without node node3", 200, 202)
		n.at("recover service 'vm:104' from fenced node 'node3'")
		n.never("(watchdog)", "proof")
		n.startsInOrder()
	})

	// The flag is kept only for a guest that is known to be stopped.
	t.Run("guest that did not stop is not recovered without a confirmation", func(t *testing.T) {
		n := playShop(t, "", "999; service vm:101 lock snapshot", goDown+" 0", "1400; network node3 off", "1410; power node1 off; power node2 off",
			"2000; power node1 on; power node2 on")
		n.gap("the cluster shuts down", "these guests may still run: vm:101", 279, 281)
		n.never("recover service 'vm:101'", "(watchdog)")
		require.True(t, n.nodes["node3"].running[proxy])
		require.Equal(t, wholeShop, n.running(), "each guest once")
	})

	t.Run("one node that boots early starts nothing", func(t *testing.T) {
		n := playShop(t, "", goDown+" 300", "1100; reboot node1", "2000; reboot node2", "2100; reboot node3")
		require.Greater(t, n.at("the cluster has booted"), ha.Epoch(2000))
		require.Greater(t, n.at(starting(database)), ha.Epoch(2100))
		n.noHarm()
		n.startsInOrder()
	})

	t.Run("when time is short the order gives way before a guest is killed", func(t *testing.T) {
		n := playShop(t, "", "999; service vm:101 lock snapshot; service vm:102 lock snapshot", "1000; crm node1 cluster-shutdown 120", "1090; service vm:101 unlock")
		n.gap("the cluster shuts down", stopping(database)+" (timeout=40)", 39, 41)
		n.gap("the cluster shuts down", "vm:101 has not shut down in time, and is stopped by force", 79, 81)
		require.LessOrEqual(t, n.at("fully disarmed"), ha.Epoch(1120))
	})

	t.Run("failed stop is repeated by force", func(t *testing.T) {
		n := playShop(t, "", "999; service ct:103 fail stop 1", goDown)
		n.at(stopping(app2) + " (timeout=0)")
		n.gap("the cluster shuts down", "all guests are stopped", 0, 60)
		n.noHarm()
		require.Empty(t, n.running())
	})

	t.Run("guest counts as stopped only when its backup has ended", func(t *testing.T) {
		n := playShop(t, "", "999; service vm:102 lock backup", goDown, "1050; service vm:102 unlock")
		n.gap("the cluster shuts down", "all guests are stopped", 50, 90)
		n.noHarm()
		require.Empty(t, n.running())
	})

	t.Run("backup that outlasts the timeout leaves no guest running and no watchdog open", func(t *testing.T) {
		n := playShop(t, "", "999; service vm:102 lock backup", goDown)
		n.at("these guests may still run: vm:102")
		n.gap("the cluster shuts down", "fully disarmed", 0, 300)
		require.Empty(t, n.running())
	})

	t.Run("node that dies holds the shutdown up only for a fencing that ends in time", func(t *testing.T) {
		n := playShop(t, "", "990; power node2 off", "1000; crm node1 cluster-shutdown 60")
		n.gap("the cluster shuts down", "fully disarmed", 0, 30)
		n.noHarm()
		require.Empty(t, n.running())

		n = playShop(t, "", "990; power node2 off", goDown)
		n.gap("got agent lock for node 'node2'", "fully disarmed", 0, 5)
		n.gap("the cluster shuts down", "fully disarmed", 0, 120)
		n.never("starting service")
		require.Empty(t, n.running())

		n = playShop(t, "", "990; power node2 off", goDown, "2000; "+comeUp)
		n.never("fence confirm")
		require.Equal(t, wholeShop, n.running())
	})
}

func TestShutdownAndStartCanBeInterruptedAndRepeated(t *testing.T) {
	t.Run("the master ends", func(t *testing.T) {
		n := playShop(t, "", goDown, "1002; crm node1 stop", "1003; crm node2 cluster-shutdown 300", "1500; crm node2 cluster-shutdown 300",
			"2000; "+comeUp, "2001; "+comeUp, "2010; crm node1 start; crm node2 stop")
		n.noHarm()
		n.at("the start of the cluster is over")
		require.Greater(t, n.at(starting(app1)).Sub(n.at(starting(database))), ha.Seconds(30))
		require.Equal(t, wholeShop, n.running())
	})
	t.Run("the power is back in time", func(t *testing.T) {
		n := playShop(t, "", goDown, "1002; "+comeUp)
		n.never(stopping(database), "disarm")
		require.Equal(t, wholeShop, n.running())
	})
	t.Run("it fails again during the start", func(t *testing.T) {
		n := playShop(t, "", goDown, "2000; "+comeUp, "2010; crm node1 cluster-shutdown 300")
		n.at(starting(database))
		n.never(starting(app1))
		require.Empty(t, n.running())
		require.Equal(t, ha.Disarmed, n.cfs.manager.Disarm.State)
	})
	t.Run("the UPS gives out", func(t *testing.T) {
		n := playShop(t, "", goDown, "1002; "+powerCut, "2000; "+powerBack)
		n.at("was interrupted, and begins again")
		n.never("by force")
		require.Empty(t, n.running())

		n = playShop(t, "", goDown+" 300", "1002; "+powerCut, "2000; "+powerBack)
		require.Equal(t, wholeShop, n.running())
	})
	t.Run("the command waits in the queue for the next boot", func(t *testing.T) {
		n := playShop(t, "", goDown+"; "+powerCut, "2000; "+powerBack)
		n.at("its time is over")
		require.Equal(t, wholeShop, n.running())
	})
	t.Run("arm-ha starts it too", func(t *testing.T) {
		playShop(t, "", goDown, "2000; crm node1 arm-ha").startsInOrder()
	})
}
