package hactl

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/golden"
)

const commandsFile = "ha/crm_commands"

// waitingLab returns a cluster that has lost node2, where vm:101 waits for a confirmation. change may
// edit the status of the master.
func waitingLab(change func(*ha.ManagerStatus)) *Memory {
	m, now := lab(), ha.Epoch(testTime.Unix())
	m.Offline = []string{"node2"}
	status := &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: now, Promise: 92, Proofs: &ha.Proofs{Waiting: []ha.SID{"vm:101"}},
		NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeUnknown, "node3": ha.NodeOnline},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{
			"vm:100": {State: ha.Started, Node: "node1", Running: true, Guarded: true},
			"vm:101": {State: ha.Started, Node: "node2"},
			"ct:200": {State: ha.Error, Node: "node2"},
		},
	}
	if change != nil {
		change(status)
	}
	m.Files["ha/manager_status"] = string(status.Encode())
	for _, node := range m.NodeNames {
		lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Guards: []string{}}
		m.Files["nodes/"+node+"/lrm_status"] = string(lrm.Encode())
	}
	return m
}

func TestWaitForConfirmationIsShown(t *testing.T) {
	var session strings.Builder
	run := func(m *Memory, calls ...string) {
		for _, call := range calls {
			a := m.call(strings.Fields(call)...)
			fmt.Fprintf(&session, "$ ha-manager %s\n%s%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
		}
	}
	run(waitingLab(nil), "status", "status --json", "fence status", "fence status --json", "fence confirm node2 --yes")
	run(waitingLab(func(s *ha.ManagerStatus) {
		s.Proofs = &ha.Proofs{Confirmed: map[string]ha.Confirmation{"node2": {By: "root@node3", Time: s.Timestamp}}}
	}), "fence status")
	golden.Golden(t, "testdata/confirm.txt", []byte(session.String()))
}

func TestConfirmAsks(t *testing.T) {
	for typed, queued := range map[string]bool{"yes\n": true, "YES\r\n": true, "yes": true, "y\n": false, "no\n": false, "\n": false, "": false} {
		m := waitingLab(nil)
		a := m.callIn(t.Context(), Stdio{In: strings.NewReader(typed)}, "fence", "confirm", "node2")
		require.Contains(t, a.stderr, "Type 'yes'")
		require.Equal(t, queued, a.exit == 0, "%q", typed)
		require.Equal(t, queued, m.Files[commandsFile] == fmt.Sprintf("fence-confirm node2 root@node1 %d\n", testTime.Unix()), "%q", typed)
	}
}

// typing is the administrator at whose answer something happens.
type typing func() string

func (do typing) Read(b []byte) (int, error) { return copy(b, do()), io.EOF }

func TestConfirmLooksAgainAfterTheAnswer(t *testing.T) {
	m := waitingLab(nil)
	a := m.callIn(t.Context(), Stdio{In: typing(func() string { m.Offline = nil; return "yes\n" })}, "fence", "confirm", "node2")
	require.Contains(t, a.stderr, "is a member of the cluster")
	require.Empty(t, m.Files[commandsFile])
}

func TestConfirmEndsWithASignal(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	m := waitingLab(nil)
	a := m.callIn(ctx, Stdio{In: typing(func() string { interrupt(); <-t.Context().Done(); return "" })}, "fence", "confirm", "node2")
	require.NotZero(t, a.exit)
	require.Empty(t, m.Files[commandsFile])
}

func TestConfirmIsRefused(t *testing.T) {
	noQuorum := waitingLab(nil)
	noQuorum.HasQuorum = false
	for want, c := range map[string]struct {
		m    *Memory
		node string
	}{
		"is a member of the cluster": {waitingLab(nil), "node3"},
		"no such cluster node":       {waitingLab(nil), "node9"},
		"there is no quorum":         {noQuorum, "node2"},
		"no CRM is active":           {waitingLab(func(s *ha.ManagerStatus) { s.Timestamp -= 100 }), "node2"},
		"has no effect":              {waitingLab(func(s *ha.ManagerStatus) { s.Proofs = nil }), "node2"},
	} {
		a := c.m.call("fence", "confirm", c.node, "--yes")
		require.Contains(t, a.stderr, want)
		require.NotZero(t, a.exit, want)
		require.Equal(t, a, c.m.call("fence", "confirm", c.node, "--dry-run"))
		require.Empty(t, c.m.Files[commandsFile], want)
	}
}

func TestConfirmOfANodeThatWasDeleted(t *testing.T) {
	m := waitingLab(func(s *ha.ManagerStatus) { delete(s.NodeStatus, "node2") })
	m.NodeNames = []string{"node1", "node3"}
	require.Contains(t, m.call("status").stdout, ha.ConfirmCommand("node2"))
	require.Zero(t, m.call("fence", "confirm", "node2", "--yes").exit)
}

func TestConfirmNamesTheUserInOneWord(t *testing.T) {
	m := waitingLab(nil)
	env := map[string]string{"SUDO_USER": "a b\narm-ha\x1b", "LOGNAME": "root"}
	m.callIn(t.Context(), Stdio{Getenv: func(name string) string { return env[name] }}, "fence", "confirm", "node2", "--yes")
	command, err := ha.ParseCommand(m.Files[commandsFile])
	require.NoError(t, err)
	require.Equal(t, "a_b_arm-ha_@node1", command.Confirmation.By)
}

func TestConfirmWaits(t *testing.T) {
	for _, accepts := range []bool{true, false} {
		m := waitingLab(nil)
		m.OnSleep = func() {
			command, err := ha.ParseCommand(m.Files[commandsFile])
			m.Files[commandsFile] = ""
			if err == nil && accepts {
				m.Files["ha/manager_status"] = waitingLab(func(s *ha.ManagerStatus) {
					s.Proofs = &ha.Proofs{Confirmed: map[string]ha.Confirmation{"node2": command.Confirmation}}
					s.ServiceStatus["vm:101"].Node = "node3"
				}).Files["ha/manager_status"]
			}
		}
		a := m.call("fence", "confirm", "node2", "--yes", "--wait")
		require.Equal(t, accepts, a.exit == 0, a.stderr)
		require.Equal(t, !accepts, strings.Contains(a.stderr, "has not accepted it"))
	}
}

func TestConfirmReachesAnLRMThatWaitsUnderAPerlMaster(t *testing.T) {
	m := waitingLab(func(s *ha.ManagerStatus) { s.Proofs = nil })
	lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Waits: map[ha.SID]ha.Wait{"vm:100": {For: ha.WaitNode, What: "node2"}}}
	m.Files["nodes/node1/lrm_status"] = string(lrm.Encode())
	require.Contains(t, m.call("fence", "confirm", "node2", "--dry-run").stderr, "have not written")
	m.Files["ha/go-roll-call"] = "node1 lrm word\n"
	a := m.call("fence", "confirm", "node2", "--yes")
	require.Zero(t, a.exit, a.stderr)
	require.Contains(t, a.stdout, "vm:100 (waits on node1)")
	require.Contains(t, m.Files["ha/go-confirmed-node2"], "node1 lrm word")
	require.Empty(t, m.Files[commandsFile])
}

func TestConfirmReachesACRMThatWaitsBesideAPerlLRM(t *testing.T) {
	m := waitingLab(func(s *ha.ManagerStatus) {
		s.Proofs = nil
		s.Timestamp -= 600
	})
	lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeRestart}
	m.Files["nodes/node1/lrm_status"] = string(lrm.Encode())
	require.Contains(t, m.call("fence", "confirm", "node2", "--yes").stderr, "cannot confirm now")
	m.Files["ha/go-roll-call"] = "node1 crm word\n"
	a := m.call("fence", "confirm", "node2", "--yes")
	require.Zero(t, a.exit, a.stderr)
	require.Contains(t, m.Files["ha/go-confirmed-node2"], "node1 crm word")
}

func TestConfirmDryRunChangesNothing(t *testing.T) {
	env := waitingLab(nil).Env()
	env.Editor = noWriter{t}
	var out, errs strings.Builder
	exit := Run(t.Context(), env, Stdio{Out: &out, Err: &errs}, strings.Fields("fence confirm node2 --dry-run --yes --json"))
	require.Zero(t, exit, errs.String())
	golden.Golden(t, "testdata/confirm-dry-run.json", []byte(out.String()))
}

func TestConfirmNamesTheProxmoxUser(t *testing.T) {
	for _, user := range []string{"j.doe@example.com@ldap", "a@pve!tok", "jürgen@ad", strings.Repeat("x", 60) + "@pve!automation"} {
		m := waitingLab(nil)
		env := map[string]string{"PVE_HA_USER": user, "SUDO_USER": "alice"}
		m.callIn(t.Context(), Stdio{Getenv: func(name string) string { return env[name] }}, "fence", "confirm", "node2", "--yes")
		require.Equal(t, fmt.Sprintf("fence-confirm node2 %s@node1 %d\n", user, testTime.Unix()), m.Files[commandsFile])

		command, err := ha.ParseCommand(m.Files[commandsFile])
		require.NoError(t, err)
		confirmed := waitingLab(func(s *ha.ManagerStatus) {
			s.Proofs.Confirmed = map[string]ha.Confirmation{"node2": command.Confirmation}
		})
		require.Contains(t, confirmed.call("fence", "status", "--json").stdout, `"by": "`+user+`@node1"`)
	}
}

func TestConfirmThatIsSuggestedNeedsNoMaster(t *testing.T) {
	for name, c := range map[string]struct {
		lrm   ha.LRMStatus
		first string // the node that is confirmed before
	}{
		"another node was confirmed": {lrm: ha.LRMStatus{Answer: ha.Answer{Awaits: []string{"node3"}}}, first: "node3"},
		"its guest list is awaited":  {lrm: ha.LRMStatus{Waits: map[ha.SID]ha.Wait{"vm:100": ha.WaitLists.UntilEpoch(1, "node2", "node3")}}},
	} {
		t.Run(name, func(t *testing.T) {
			m := waitingLab(func(s *ha.ManagerStatus) { s.Timestamp -= 600 })
			m.Offline = []string{"node2", "node3"}
			m.Files["nodes/node1/lrm_status"] = string(c.lrm.Encode())
			m.Files["ha/go-roll-call"] = "node1 lrm word\n"
			if c.first != "" {
				require.Contains(t, m.call("fence", "confirm", c.first, "--yes").stdout, "Node 'node2' is away too")
			}
			a := m.call("fence", "confirm", "node2", "--yes")
			require.Zero(t, a.exit, a.stderr)
			require.Contains(t, m.Files["ha/go-confirmed-node2"], "node1 lrm word")
		})
	}
}

func TestConfirmNeedsAListOfMembers(t *testing.T) {
	m := aloneLab(func(c watched) { c.Offline = c.NodeNames })
	a := m.call("fence", "confirm", "node2", "--yes")
	require.NotZero(t, a.exit)
	require.Contains(t, a.stderr, "systemctl restart pve-cluster")
	require.NotContains(t, m.Files, store.ConfirmedFile("node2"))
	require.Empty(t, m.Files[commandsFile])
}
