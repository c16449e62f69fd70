package crm

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func brokenStatus() error {
	_, err := ha.ParseLRMStatus("nodes/node2/lrm_status", []byte(`{"mode":`))
	return err
}

// about returns the lines that name a file.
func about(lines []string, file string) []string {
	return slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, file) })
}

func TestUnreadableStatus(t *testing.T) {
	t.Run("LRM status that cannot be read ends no round", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{
			"vm:1": {State: ha.RequestStart, Node: "node1"},
			"vm:2": {State: ha.RequestStop, Node: "node2", UID: "o"},
		})
		f.unreadable = brokenStatus()
		f.report("node2", "o", ha.ExitSuccess)
		log := f.rounds(t, m, 5)
		require.Len(t, about(log, "nodes/node2/lrm_status"), 1, "once, until it changes: %q", log)
		require.Equal(t, ha.Started, m.entries()["vm:1"].State, "the others go on")
		require.Equal(t, ha.RequestStop, m.entries()["vm:2"].State, "it is not known whether it stopped")
		require.Equal(t, []string{"node1", "node3"}, placer(t, m).Targets("node1"), "the node is no target")

		f.unreadable = nil
		f.rounds(t, m, 1)
		require.NotEqual(t, ha.RequestStop, m.entries()["vm:2"].State)
		require.Equal(t, []string{"node1", "node2", "node3"}, placer(t, m).Targets("node1"))
		f.unreadable = brokenStatus()
		require.NotEmpty(t, about(f.rounds(t, m, 1), "nodes/node2/lrm_status"), "it is another time")
	})

	// If the mode cannot be read, the last known one applies: an LRM in maintenance gets no
	// services back, and frozen services stay frozen.
	t.Run("LRM whose status cannot be read keeps its mode", func(t *testing.T) {
		for _, mode := range []ha.LRMMode{ha.ModeMaintenance, ha.ModeRestart} {
			f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Freeze, Node: "node2"}})
			f.setMode("node2", mode)
			f.rounds(t, m, 1)
			before := m.file.status.NodeStatus["node2"]
			f.unreadable = brokenStatus()
			f.rounds(t, m, 3)
			require.Equal(t, before, m.file.status.NodeStatus["node2"])
			require.Equal(t, ha.Freeze, m.entries()["vm:1"].State)
		}
	})

	// A new master does not know whether the node was disarmed. In that case, a free lock
	// proves nothing, and the guests may still be running.
	t.Run("node of which nothing is known is not taken for dead", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node2")})
		f.unreadable = brokenStatus()
		f.members["node2"] = false
		f.agentLock = func(string) bool { return true }
		log := f.rounds(t, m, 60)
		require.Equal(t, "node2", m.entries()["vm:1"].Node)
		require.Len(t, about(log, "fence confirm node2"), 1)

		f.unreadable, f.lrms["node2"] = nil, nil // the file was removed
		f.rounds(t, m, 30)
		require.Equal(t, "node2", m.entries()["vm:1"].Node)
	})

	t.Run("file system that is away ends the round", func(t *testing.T) {
		f, m := managing(t, nil)
		f.unreadable = errDown
		require.ErrorIs(t, m.Round(), errDown)
	})

	// A service with an unreadable entry is neither managed nor removed, whatever happens to
	// the others.
	t.Run("service that cannot be read is left as it is", func(t *testing.T) {
		const entry = `{"node":"node1","state":{"new":"way"}}`
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": {Raw: json.RawMessage(entry)}, "vm:2": started("node1")})
		f.services["vm:1"] = ha.ServiceConfig{State: ha.RequestStarted, Node: "node1"}
		log := f.rounds(t, m, 3)
		require.Len(t, about(log, "vm:1"), 1, "%q", log)
		for _, command := range []string{"migrate vm:1 node2", "stop vm:1 0", "disarm-ha ignore", "arm-ha", "disarm-ha freeze", "arm-ha"} {
			f.commands = command + "\n"
			f.rounds(t, m, 2)
			require.Contains(t, string(f.manager.Encode()), `"vm:1":`+entry, command)
		}
		require.Empty(t, m.entries()["vm:1"].Cmd)
		f.commands = "migrate vm:2 node2\n"
		f.rounds(t, m, 1)
		require.Equal(t, "node2", m.entries()["vm:2"].Target)
	})

	t.Run("manager status that cannot be read is reported once", func(t *testing.T) {
		f := newFake("node1", "node2")
		_, broken := ha.ParseManagerStatus("ha/manager_status", []byte(`{"node_status":`))
		f.fault = func(_ int, name string) (before, after error) {
			if name == "ReadManagerStatus" {
				return broken, nil
			}
			return nil, nil
		}
		f.guest("vm:1", "node1", ha.RequestStarted)
		c := New(f, f.config())
		for range 5 {
			mustIterate(t, c)
		}
		require.NotEqual(t, ha.CRMMaster, c.State(), "it would forget where the guests are")
		require.Len(t, about(f.taken(), "ha/manager_status"), 1)
	})
}
