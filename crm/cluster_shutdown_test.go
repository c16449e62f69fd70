package crm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// shutDown returns a master that has shut the cluster down. Its one guest has stopped on node2.
func shutDown(t *testing.T) (*fake, *Manager) {
	t.Helper()
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: "node2", UID: "old", Running: true}})
	f.commands = fmt.Sprint("cluster-shutdown ", f.Now()+300)
	f.rounds(t, m, 1)
	f.report("node2", f.manager.ServiceStatus["vm:100"].UID, ha.ExitSuccess)
	f.rounds(t, m, 1)
	for node := range f.lrms {
		f.setMode(node, ha.ModeDisarm)
	}
	f.rounds(t, m, 1)
	require.Equal(t, &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed}, f.manager.Disarm)
	require.Equal(t, ha.Stopped, f.manager.ServiceStatus["vm:100"].State)
	require.True(t, f.manager.IsProtected("vm:100"))
	require.Equal(t, ha.RequestStarted, f.services["vm:100"].State)
	return f, m
}

func TestClusterOutage(t *testing.T) {
	t.Run("start of the cluster waits for nodes and storage", func(t *testing.T) {
		f, m := shutDown(t)
		f.members["node3"], f.advisor.inactive = false, []string{"ceph"}
		f.commands = "cluster-start 300"
		f.rounds(t, m, 5)
		require.Equal(t, []string{"node node3", "storage ceph on node2"}, f.manager.Cluster().Awaits)
		f.members["node3"] = true
		f.rounds(t, m, 5)
		require.Equal(t, []string{"storage ceph on node2"}, f.manager.Cluster().Awaits)
		require.NotNil(t, f.manager.Disarm)

		f.advisor.inactive = nil
		require.NotContains(t, strings.Join(f.rounds(t, m, 1), "\n"), "without")
		require.Nil(t, f.manager.Disarm)
		require.Equal(t, ha.Started, f.manager.ServiceStatus["vm:100"].State)
	})

	// A master of the Perl stack drops the key "proofs", and one of an older release what it does not know in it.
	t.Run("master that forgets the shutdown loses no guest and no protection is left", func(t *testing.T) {
		for _, left := range []*ha.Proofs{nil, {}} {
			f, _ := shutDown(t)
			f.manager.Proofs = left
			m := f.master(t)
			f.rounds(t, m, 1)
			require.False(t, f.manager.IsProtected("vm:100"))
			for node := range f.lrms {
				f.setMode(node, ha.ModeActive)
			}
			f.commands = "arm-ha"
			f.rounds(t, m, 1)
			require.Equal(t, ha.Started, f.manager.ServiceStatus["vm:100"].State)
		}
	})

	t.Run("disarm by the administrator ends the shutdown and its protection", func(t *testing.T) {
		f, m := shutDown(t)
		f.commands = "arm-ha\ndisarm-ha ignore"
		f.rounds(t, m, 1)
		require.Nil(t, f.manager.Cluster())
		require.False(t, f.manager.IsProtected("vm:100"))
	})

	t.Run("no guest is moved while the cluster shuts down", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{
			"vm:100": {State: ha.Started, Node: "node2", UID: "a", Running: true}, "vm:101": {State: ha.Started, Node: "node3", UID: "b", Running: true},
		})
		f.guestConfigs = map[ha.SID]string{"vm:100": "startup: 1\n"}
		f.setMode("node2", ha.ModeMaintenance)
		f.commands = fmt.Sprintf("cluster-shutdown %d\nmigrate vm:100 node1", f.Now()+300)
		require.Contains(t, f.rounds(t, m, 3), "err: ignore service 'vm:100' migrate request - the cluster shuts down")
		require.Equal(t, ha.Started, f.manager.ServiceStatus["vm:100"].State)
		require.Equal(t, ha.RequestStop, f.manager.ServiceStatus["vm:101"].State)
	})

	t.Run("shutdown of the cluster that is refused", func(t *testing.T) {
		for why, before := range map[string]func(f *fake){
			"the HA stack is disarmed": func(f *fake) { f.commands = "disarm-ha freeze\n" },
			"its time is over":         func(f *fake) { f.now += 300 },
			"node3":                    func(f *fake) { f.version["node3"] = "8.4.1" },
		} {
			f, m := managing(t, nil)
			line := fmt.Sprint("cluster-shutdown ", f.Now()+300)
			before(f)
			f.commands += line
			require.Regexp(t, "crm command '"+line+"' error - .*"+why, strings.Join(f.rounds(t, m, 1), "\n"))
			require.Nil(t, f.manager.Cluster())
		}
	})

	t.Run("after another power cut the wait for nodes begins anew", func(t *testing.T) {
		f, m := shutDown(t)
		f.members["node3"], f.commands = false, "cluster-start 300"
		f.rounds(t, m, 1)
		f.now += 3600
		m = f.master(t)
		f.rounds(t, m, 30)
		require.Equal(t, ha.ClusterWaiting, f.manager.Cluster().Phase)
		require.Contains(t, f.rounds(t, m, 1), "warning: the cluster starts without node node3")
	})
}

func TestStartOfTheClusterAwaitsOnlyExpectedNodes(t *testing.T) {
	const leaves, returns, shutdown, confirm = "leaves", "returns", "shutdown", "confirm"
	for name, c := range map[string]struct {
		steps   []string
		awaited bool
	}{
		"offline before":             {[]string{leaves, shutdown}, false},
		"switched off afterwards":    {[]string{shutdown, leaves}, true},
		"the command is repeated":    {[]string{shutdown, leaves, shutdown}, true},
		"back during the shutdown":   {[]string{leaves, shutdown, returns, leaves}, true},
		"confirmed as off meanwhile": {[]string{shutdown, leaves, confirm}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f, m := managing(t, nil)
			for _, step := range c.steps {
				switch step {
				case shutdown:
					f.commands = fmt.Sprint("cluster-shutdown ", f.Now()+300)
				case confirm:
					f.commands = ha.Command{Kind: ha.CommandConfirm, Node: "node3", Confirmation: ha.Confirmation{By: "root@node1", Time: f.Now()}}.String()
				default:
					f.members["node3"] = step == returns
				}
				f.rounds(t, m, 1)
			}
			require.True(t, f.manager.Cluster().GoingDown())
			f.commands = "cluster-start 300"
			f.rounds(t, m, 1)
			record := f.manager.Cluster()
			require.Equal(t, c.awaited, record != nil && record.Phase == ha.ClusterWaiting)
		})
	}
}
