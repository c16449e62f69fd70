package node_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node"
	"pveha/testbed/kit/fake"
	"pveha/testbed/nodes"
)

// answering returns a node with a pmxcfs that only answers requests.
func answering(t *testing.T, ipc *nodes.Answers) (*node.Node, *fake.Journal) {
	t.Helper()
	n, _, lines := answeringWithClock(t, ipc)
	return n, lines
}

func answeringWithClock(t *testing.T, ipc *nodes.Answers) (*node.Node, *nodes.TickClock, *fake.Journal) {
	t.Helper()
	cfg, clock, lines := ipc.Config(t)
	n, err := node.New(cfg, node.CRM)
	require.NoError(t, err)
	t.Cleanup(n.Close)
	return n, clock, lines
}

// A service is identified by the ID of its guest. Without a guest it does not count.
func TestServicesAreThoseWithAGuest(t *testing.T) {
	ipc := &nodes.Answers{
		Members: nodes.ThreeMembers, Guests: nodes.GuestList("100 qemu node1", "200 lxc node2", "300 lxc node3"),
		Files: map[string]string{"ha/resources.cfg": "vm: 100\n\nct: 200\n\tstate enabled\n\nvm: 300\n\nvm: 400\n\nxx: 1\n\nvm: x\n\n"},
	}
	n, lines := answering(t, ipc)
	want := map[ha.SID]ha.ServiceConfig{}
	for sid, node := range map[ha.SID]string{"vm:100": "node1", "ct:200": "node2", "vm:300": "node3"} {
		want[sid] = ha.ServiceConfig{Node: node, State: ha.RequestStarted, Failback: true, AutoRebalance: true, MaxRestart: 1, MaxRelocate: 1}
	}
	for range 3 {
		got, digest, err := n.Services()
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Len(t, digest, 40)
	}
	require.Len(t, lines.Texts(), 2, "what cannot be used is told once: %q", lines.Texts())
	first, _, err := n.Services()
	require.NoError(t, err)
	ipc.Guests = nodes.GuestList("100 qemu node3", "200 lxc node2")
	second, _, err := n.Services()
	require.NoError(t, err)
	require.Len(t, first, 3)
	require.Len(t, second, 2)
	require.Equal(t, "node3", second["vm:100"].Node)

	for _, request := range []string{"guests", "file ha/resources.cfg"} {
		ipc.Fail = map[string]syscall.Errno{request: syscall.EIO}
		services, digest, err := n.Services()
		require.ErrorIs(t, err, syscall.EIO, request)
		require.Nil(t, services)
		require.Empty(t, digest)
	}
}

func TestStatusFiles(t *testing.T) {
	// If the manager status is corrupt, a daemon uses the last status that it has read,
	// unless that is too old.
	t.Run("damaged manager status does not make a daemon forget", func(t *testing.T) {
		const file, good = "ha/manager_status", `{"master_node":"node2","node_status":{}}`
		ipc := &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{file: good}}
		n, clock, lines := answeringWithClock(t, ipc)
		read := func(content string, after time.Duration) (string, error) {
			require.NoError(t, clock.Sleep(t.Context(), after))
			ipc.Files[file] = content
			s, err := n.ReadManagerStatus()
			if err != nil {
				return "", err
			}
			return s.MasterNode, nil
		}
		for range 2 {
			for _, content := range []string{good, good[:30], good[:30], "", "\x00\x00"} {
				master, err := read(content, 20*time.Second)
				require.NoError(t, err, content)
				require.Equal(t, "node2", master, content)
			}
		}
		require.Len(t, lines.Texts(), 2, "each time once: %q", lines.Texts())

		_, err := read(good, 0)
		require.NoError(t, err)
		_, err = read(good[:30], node.LastKnownFor+time.Second)
		require.ErrorContains(t, err, file, "what was written meanwhile is unknown")
		_, err = read(good, 0)
		require.NoError(t, err)
		_, err = read(`{"node_status":{},"service_status":["vm:100"]}`, 0)
		require.ErrorContains(t, err, file, "a newer stack is at work")
	})

	t.Run("unreadable file is distinguished from a file system that is away", func(t *testing.T) {
		ipc := &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{}}
		n, _ := answering(t, ipc)
		for node, errno := range map[string]syscall.Errno{"": 0, "../etc": 0, "node2": syscall.EIO} {
			ipc.Fail = map[string]syscall.Errno{"file nodes/node2/lrm_status": errno}
			_, err := n.ReadLRMStatus(node)
			var file *ha.StatusError
			require.ErrorAs(t, err, &file, node)
		}
	})

	t.Run("status that makes no sense is an error that names it", func(t *testing.T) {
		n, _ := answering(t, &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{
			"ha/manager_status": `{"timestamp":`, "nodes/node2/lrm_status": "[]",
		}})
		s, err := n.ReadManagerStatus()
		require.ErrorContains(t, err, "ha/manager_status")
		require.Nil(t, s)
		l, err := n.ReadLRMStatus("node2")
		require.ErrorContains(t, err, "nodes/node2/lrm_status")
		require.Nil(t, l)
	})

	t.Run("status that did not change is not parsed again", func(t *testing.T) {
		n, _ := answering(t, &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{
			"ha/manager_status": `{"timestamp":5}`, "nodes/node2/lrm_status": `{"timestamp":6}`,
		}})
		first, err := n.ReadManagerStatus()
		require.NoError(t, err)
		second, err := n.ReadManagerStatus()
		require.NoError(t, err)
		require.Same(t, first, second)
		one, err := n.ReadLRMStatus("node2")
		require.NoError(t, err)
		two, err := n.ReadLRMStatus("node2")
		require.NoError(t, err)
		require.Same(t, one, two)
	})

	// The status that was corrupt may have ended the protection of a service.
	t.Run("acknowledgements of a previous status do not count", func(t *testing.T) {
		const file, good = "ha/manager_status", `{"proofs":{},"service_status":{"vm:1":{"guarded":1,"node":"node2"}}}`
		ipc := &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{}}
		n, _ := answering(t, ipc)
		for _, content := range []string{good, good[:30], good} {
			ipc.Files[file] = content
			s, err := n.ReadManagerStatus()
			require.NoError(t, err)
			require.Equal(t, content == good, s.IsProtected("vm:1"), content)
		}
	})
}
