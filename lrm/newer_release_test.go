package lrm_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/testbed/kit/sample"
)

// masterWrites replaces the entry of vm:100, whose guest runs here, by one in JSON.
func (w *world) masterWrites(entry string) {
	w.t.Helper()
	status, err := ha.ParseManagerStatus("f", []byte(`{"node_status":{"node1":"online"},"service_status":{"vm:100":`+entry+`}}`))
	require.NoError(w.t, err)
	w.manager = *status
	w.services["vm:100"] = ha.ServiceConfig{Node: here}
	w.guests.running["vm:100"] = true
}

// requireProtected runs for longer than an LRM needs to go idle. Every ten seconds it must refresh its
// lock and update its watchdog, and it must give up neither.
func (w *world) requireProtected(l *lrm.LRM, entry string) {
	w.t.Helper()
	for range 65 {
		for end := w.now + 10; w.now < end; { // a failed command brings extra rounds
			w.round(l)
		}
		did := w.take()
		require.Equal(w.t, ha.LRMActive, l.State(), entry)
		require.Contains(w.t, did, "lock", entry)
		require.True(w.t, slices.Contains(did, "watchdog open") || slices.Contains(did, "watchdog update"), entry)
		require.False(w.t, slices.Contains(did, "watchdog close") || slices.Contains(did, "release lock"), entry)
	}
}

func TestStatusOfNewerMaster(t *testing.T) {
	t.Run("running guest is protected whatever a field holds", func(t *testing.T) {
		keys := []string{
			"state", "uid", "target", "cmd", "migrate-options", "running", "guarded", "failed_nodes", "failed_moves",
			"maintenance_node", "timeout", "new",
		}
		for i, key := range keys {
			for _, value := range sample.JSONValues(uint64(i), 12) {
				// Of two equal keys the last counts.
				entry := fmt.Sprintf(`{"node":"node1","state":"started","uid":"u","running":1,%q:%s}`, key, value)
				w := newWorld(t)
				w.masterWrites(entry)
				w.requireProtected(w.lrm(), entry)
				require.True(t, w.guests.running["vm:100"], entry)

				w = newWorld(t)
				l := w.active()
				w.masterWrites(entry)
				w.requireProtected(l, entry)
			}
		}
	})

	// The states that we know are commands, and some need no lock. But none makes an LRM give up the one it
	// has, except fence, which asks for the reset of the node.
	t.Run("no known state but fence takes the watchdog away", func(t *testing.T) {
		for _, state := range ha.ServiceStates {
			if state == ha.Fence {
				continue
			}
			entry := `{"node":"node1","uid":"u","state":` + strconv.Quote(string(state)) + `}`
			w := newWorld(t)
			l := w.active()
			w.masterWrites(entry)
			w.requireProtected(l, entry)
		}
	})

	t.Run("guest is protected where its entry names no node", func(t *testing.T) {
		for _, entry := range []string{
			`["node1","started"]`, `{"node":{"name":"node1"},"state":"started","uid":"u"}`, `{"host":"node1","state":"started","uid":"u"}`,
			`{"node":"node2","state":"migrate","target":["node1"],"uid":"u"}`,
		} {
			w := newWorld(t)
			w.masterWrites(entry)
			l := w.lrm()
			w.requireProtected(l, entry)
			w.confErr = errBroken
			w.requireProtected(l, entry)

			w = newWorld(t)
			w.masterWrites(entry)
			w.services["vm:100"] = ha.ServiceConfig{Node: "node3"}
			l = w.lrm()
			w.round(l)
			require.Equal(t, ha.LRMWaitForAgentLock, l.State(), "the guest of %s is elsewhere", entry)
		}
	})

	t.Run("move is carried out with its options while another waits", func(t *testing.T) {
		for _, cmd := range []string{`["migrate","node3",{}]`, `["migrate","node3",null]`, `{"task":"migrate"}`} {
			w := newWorld(t)
			w.masterWrites(`{"node":"node1","state":"migrate","target":"node2","uid":"u","migrate-options":{"a":1},"cmd":` + cmd + `}`)
			var orders []action.Command
			w.workers, w.onStart = 1, func(o action.Command) { orders = append(orders, o) }
			w.round(w.lrm())
			require.Equal(t, []action.Command{{SID: "vm:100", UID: "u", State: ha.Migrate, Target: "node2", Options: `{"a":1}`, Migration: ha.Migration{From: here, ResumeOn: "node2"}}}, orders)
		}
	})

	// A master of the Perl stack sends guests back to a node that leaves maintenance to shut down.
	t.Run("no guest is moved to a node that shuts down", func(t *testing.T) {
		for _, state := range []ha.ServiceState{ha.Migrate, ha.Relocate} {
			w := newWorld(t)
			l := w.active()
			w.target = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeShutdown, Timestamp: w.Now()}
			w.assign("vm:100", state, "move").Target = elsewhere
			w.round(l)
			require.Equal(t, []string{"err: service 'vm:100' not moved: node 'node2' shuts down"}, w.only("err:", "agent"))
			require.Equal(t, ha.ExitError, w.written.Results["move"].ExitCode)
			require.True(t, w.guests.running["vm:100"])
		}
	})
}
