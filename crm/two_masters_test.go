package crm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestTwoMasters(t *testing.T) {
	t.Run("without current files a CRM takes no lock and writes no status", func(t *testing.T) {
		for _, state := range []ha.CRMState{ha.CRMWaitForQuorum, ha.CRMSlave, ha.CRMMaster} {
			f := newFake("node1", "node2")
			c := crmIn(t, f, state)
			f.configure("vm:100", ha.ServiceConfig{Node: "node1", State: ha.RequestStarted})
			f.awaited = []string{"node2"}
			f.taken()
			for range 3 {
				mustIterate(t, c)
			}
			did := strings.Join(f.taken(), "\n")
			require.NotContains(t, did, "manager lock: yes", state)
			require.NotContains(t, did, "write manager status", state)
			require.Equal(t, ha.CRMWaitForQuorum, c.State())

			f.awaited = nil
			mustIterate(t, c)
			require.Equal(t, ha.CRMMaster, c.State())
		}
	})

	t.Run("master that finds the status of another", func(t *testing.T) {
		for hasLock, state := range map[bool]ha.CRMState{true: ha.CRMMaster, false: ha.CRMWaitForQuorum} {
			f := newFake("node1", "node2")
			c := crmIn(t, f, ha.CRMMaster)
			f.wake = 1 // it does not wait for a full round
			mustIterate(t, c)
			f.manager.MasterNode = "node2"
			f.manager.NodeRequest = map[string]ha.NodeRequest{"node2": {Maintenance: true}}
			f.managerLock = func() bool { return hasLock }
			mustIterate(t, c)
			require.Equal(t, state, c.State())
			require.Equal(t, hasLock, f.manager.MasterNode == "node1")
			require.True(t, f.manager.NodeRequest["node2"].Maintenance, "what the other has decided is not overwritten")
		}
	})

	t.Run("inherited recovery does not take a guest that may run", func(t *testing.T) {
		for _, online := range []bool{true, false} {
			f := newFake("node1", "node2")
			f.configure("vm:100", ha.ServiceConfig{Node: "node2", State: ha.RequestStarted})
			mustIterate(t, New(f, f.config()))
			f.manager.ServiceStatus["vm:100"] = &ha.ServiceStatus{State: ha.Recovery, Node: "node2", UID: "old", Guarded: true}
			f.lrms["node2"].Guests = map[ha.SID]ha.Presence{"vm:100": {}}
			f.members["node2"] = online
			c, began := New(f, f.config()), f.Monotonic()
			for f.Monotonic().Sub(began) < 90 {
				mustIterate(t, c)
				require.Equal(t, "node2", f.manager.ServiceStatus["vm:100"].Node)
			}
			for f.Monotonic().Sub(began) < 150 {
				f.lrms["node1"].Timestamp = f.Now()
				mustIterate(t, c)
			}
			require.Equal(t, ha.Started, f.manager.ServiceStatus["vm:100"].State)
			require.Equal(t, online, f.manager.ServiceStatus["vm:100"].Node == "node2")
		}
	})
}
