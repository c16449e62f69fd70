package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/internal/ha"
)

const retryAll = "retry: again\n\tall 1\n\ttries 3\n"

// failing returns a cluster in which the order of vm:1 has just ended in state error.
func failing(t *testing.T, policies string, order ha.ServiceStatus, code ha.ExitCode) (*fake, *Manager) {
	t.Helper()
	order.Node, order.UID, order.Guarded = "node2", "o", true
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": &order})
	f.policyFile = policies
	f.report("node2", "o", code)
	f.rounds(t, m, 1)
	require.Equal(t, ha.Error, m.entries()["vm:1"].State)
	return f, m
}

var lastStart = ha.ServiceStatus{State: ha.Started, FailedNodes: []string{"node1"}}

func TestErrorState(t *testing.T) {
	t.Run("try is unprotected on the same node and survives the master", func(t *testing.T) {
		f, _ := failing(t, retryAll, lastStart, ha.ExitError)
		require.Contains(t, string(f.manager.Encode()), `"retry":{"failed":1000}`)
		e, err := rationale.Explain(f, "vm:1")
		require.NoError(t, err)
		require.EqualValues(t, 1060, e.NextTry)
		require.Contains(t, e.Because, "policy 'again' starts it again in 50s, if its guest is stopped then (try 1 of 3)")

		f.manager, err = ha.ParseManagerStatus("f", f.manager.Encode())
		require.NoError(t, err)
		m := f.master(t)
		require.Empty(t, f.rounds(t, m, 5))
		require.Contains(t, f.rounds(t, m, 1), "info: retry policy 'again': service 'vm:1' leaves the state error for try 1")
		s := m.entries()["vm:1"]
		require.Equal(t, &ha.ServiceStatus{State: ha.Started, Node: "node2", UID: s.UID, Retry: ha.Retry{Tries: 1}}, s)
	})

	t.Run("only failed starts with a policy are on record", func(t *testing.T) {
		for name, c := range map[string]struct {
			policies string
			order    ha.ServiceStatus
			code     ha.ExitCode
		}{
			"no policy yet":         {"", lastStart, ha.ExitError},
			"a failed stop":         {retryAll, ha.ServiceStatus{State: ha.RequestStop}, ha.ExitError},
			"a stop after a try":    {retryAll, ha.ServiceStatus{State: ha.RequestStop, Retry: ha.Retry{Tries: 1}}, ha.ExitError},
			"a worker that died":    {retryAll, lastStart, ha.ExitNotRun},
			"a newer exit code":     {retryAll, lastStart, 42},
			"another master's":      {retryAll, ha.ServiceStatus{State: ha.Error}, ha.ExitSuccess},
			"a record of elsewhere": {retryAll, ha.ServiceStatus{State: ha.RequestStop, Retry: ha.Retry{Failed: 900}}, ha.ExitError},
		} {
			f, m := failing(t, c.policies, c.order, c.code)
			require.NotContains(t, string(f.manager.Encode()), `"failed":`, name)
			f.policyFile = retryAll
			require.Empty(t, f.rounds(t, m, 30), name)
			e, err := rationale.Explain(f, "vm:1")
			require.NoError(t, err)
			require.Contains(t, e.Because, "policy 'again' does not try it again: nothing on record shows that the error came from failed starts", name)
		}
	})

	t.Run("what keeps a service in state error", func(t *testing.T) {
		const away = "'node2' has no active LRM now, and the guest may run there"
		for name, c := range map[string]struct {
			change func(f *fake)
			why    string
		}{
			"started by hand": {func(f *fake) { f.advisor.unrest = "its guest runs" }, "its guest runs"},
			"wanted stopped":  {func(f *fake) { f.want("vm:1", ha.RequestStopped) }, "it is not requested to be started"},
			"told to stop":    {func(f *fake) { f.commands = "stop vm:1 60" }, "it is not requested to be started"},
			"moved by hand":   {func(f *fake) { f.guest("vm:1", "node3", ha.RequestStarted) }, "its guest was moved to 'node3'"},
			"a lost node":     {func(f *fake) { f.members["node2"], f.agentLock = false, func(string) bool { return true } }, away},
			"maintenance":     {func(f *fake) { f.setMode("node2", ha.ModeMaintenance) }, away},
			"a shutdown":      {func(f *fake) { f.setMode("node2", ha.ModeShutdown) }, away},
			"frozen":          {func(f *fake) { f.commands = "disarm-ha freeze" }, "the HA stack is disarmed"},
			"left to people":  {func(f *fake) { f.commands = "disarm-ha ignore" }, "nothing on record shows that the error came from failed starts"},
		} {
			f, m := failing(t, retryAll, lastStart, ha.ExitError)
			c.change(f)
			f.rounds(t, m, 40)
			s := m.entries()["vm:1"]
			require.Equal(t, []any{ha.Error, "node2", false}, []any{s.State, s.Node, s.Guarded}, name)
			e, err := rationale.Explain(f, "vm:1")
			require.NoError(t, err)
			require.Contains(t, e.Because, "policy 'again' does not try it again: "+c.why, name)
			require.Zero(t, e.NextTry, name)
		}
	})

	t.Run("record of another shape is none", func(t *testing.T) {
		status, err := ha.ParseManagerStatus("f", []byte(`{"master_node":"node1","fenced":[1],"service_status":{"vm:1":{"node":"node1","state":"error","retry":{"failed":"soon"}}}}`))
		require.NoError(t, err)
		require.Zero(t, status.ServiceStatus["vm:1"].Retry)
		require.Nil(t, status.Fenced)
	})
}
