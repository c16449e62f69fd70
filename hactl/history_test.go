package hactl

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/testbed/kit/await"
)

// withRecord returns a function that makes calls on a node with a record, as the user alice.
func (m *Memory) withRecord(t *testing.T) func(args ...string) answer {
	env, dir := m.Env(), t.TempDir()
	env.History = &historyquery.Machine{Node: m.NodeName, Dir: dir, Clock: m, Peers: func(context.Context) ([]historyquery.Peer, error) { return nil, m.AccessErr }}
	env.Record = func(event history.Event, user string) {
		historyquery.Record(recorder.Config{Dir: dir, Source: history.SourceOf(m.NodeName, history.Manager), Now: m.Now, Patience: await.Limit}, event, user)
	}
	return func(args ...string) answer {
		var out, errs strings.Builder
		exit := Run(t.Context(), env, Stdio{Out: &out, Err: &errs, Getenv: func(name string) string { return map[string]string{"SUDO_USER": "alice"}[name] }}, args)
		return answer{out.String(), errs.String(), exit}
	}
}

func TestHistoryNamesIssuerOfCommand(t *testing.T) {
	m := lab()
	call := m.withRecord(t)
	for _, queued := range []string{"migrate 100 node2", "crm-command stop vm:101 0", "crm-command node-maintenance disable node3", "crm-command arm-ha"} {
		require.Zero(t, call(strings.Fields(queued)...).exit, queued)
	}
	m.WriteErr = errors.New("read-only")
	require.Equal(t, cli.ExitFailed, call("relocate", "vm:100", "node3").exit)

	m.AccessErr, m.HasQuorum = cli.ErrUnreachable, false
	require.Equal(t, answer{stdout: `Sat 2026-11-21 UTC
21:29:09 command 'migrate vm:100 node2' from alice on node1
21:29:09 command 'stop vm:101 0' from alice on node1
21:29:09 command 'disable-node-maintenance node3' from alice on node1
21:29:09 command 'arm-ha' from alice on node1
`}, call("history"))
	a := call("history", "--json", "100", "--follow=0", "--since", "-2h")
	require.Equal(t, 1, strings.Count(a.stdout, `"issuer": "alice on node1"`), a)
	require.Equal(t, answer{stderr: "no move of vm:100 is recorded\n"}, call("history", "--why", "100"))

	// Nodes of later releases make this call too.
	a = call(strings.Fields("history --local --export - --brief --since 2026-11-21T21:29:09.000Z --until 2026-11-21T21:29:09.000Z")...)
	events, err := recorder.Decode(strings.NewReader(a.stdout), recorder.Filter{})
	require.NoError(t, err, a)
	require.Len(t, events, 4)

	path := filepath.Join(t.TempDir(), "störung")
	require.Zero(t, call("history", "--export", path).exit)
	_, err = os.Stat(path)
	require.NoError(t, err, "the name is kept in the C locale")

	m.NotRoot = true
	require.Equal(t, answer{stderr: "please run as root\n", exit: cli.ExitFailed}, call("history"))
}

func TestHistoryNamesWhoChangedPoliciesAndRisks(t *testing.T) {
	call := soundLab().withRecord(t)
	for _, change := range []string{
		"policy add health alive --all --command secret", "policy set alive --silence 200", "policy set alive --comment text",
		"policy remove alive --dry-run", "policy remove alive", "risk accept group-names 100,vm:101 --reason x", "risk remove group-names 101",
	} {
		a := call(strings.Fields(change)...)
		require.Zero(t, a.exit, a.stderr)
	}
	require.NotZero(t, call("policy", "remove", "alive").exit)
	require.Equal(t, answer{stdout: `Sat 2026-11-21 UTC
21:29:09 go-policies.cfg: alive added (all 1; command (not recorded); type health) by alice on node1
21:29:09 go-policies.cfg: alive changed (silence 200) by alice on node1
21:29:09 go-policies.cfg: alive changed by alice on node1
21:29:09 go-policies.cfg: alive removed by alice on node1
21:29:09 go-risks.cfg: group-names for vm:100, vm:101 added by alice on node1
21:29:09 go-risks.cfg: group-names for vm:101 removed by alice on node1
`}, call("history"))
}

func TestHistoryLimitKeepsTheNewestLines(t *testing.T) {
	call := lab().withRecord(t)
	for _, node := range []string{"node1", "node2", "node3"} {
		require.Zero(t, call("crm-command", "node-maintenance", "disable", node).exit)
	}
	require.Equal(t, answer{
		stdout: "Sat 2026-11-21 UTC\n21:29:09 command 'disable-node-maintenance node3' from alice on node1\n",
		stderr: "older events left out by --limit: 2\n",
	}, call("history", "--limit", "1"))
	for limit, omitted := range map[string]string{"0": "0", "2": "1", "3": "0", "99999999999999999999": "0"} {
		require.Contains(t, call("history", "--json", "--limit", limit).stdout, `"omitted": `+omitted+",")
	}
}

func TestHistoryRefusals(t *testing.T) {
	call := lab().withRecord(t)
	for args, want := range map[string]string{
		"--since yesterday 03:00": "a time must follow --since or --until, and needs quotes if it has a space",
		"--since 2h ago":          "put a time with a space in quotes: '2h ago'",
		"--until soon":            `--until: "soon" is no time`,
		"node_1":                  "value is neither a resource nor a node",
		"--why node1":             "value does not look like a valid ha resource id",
		"node1 --why vm:100":      "--why does not go with a resource or node as argument",
		"--follow --until now":    "--follow does not go with --until",
		"--export - --json":       "--export does not go with --json",
		"--follow --limit 1":      "--follow does not go with --limit",
		"--brief":                 "--brief needs --export",
	} {
		a := call(strings.Fields("history " + args)...)
		require.Equal(t, cli.ExitFailed, a.exit, args)
		require.Empty(t, a.stdout, args)
		require.Contains(t, a.stderr, want, args)
	}
}

func TestHistoryIsNotHandedOver(t *testing.T) {
	for _, call := range []string{"history", "history --local --export - --brief", "history --dance", "help history"} {
		perl := &perlCommand{version: "5.9"}
		require.Empty(t, HandOver(perl, strings.Fields(call)), call)
		require.Empty(t, perl.calls, call)
	}
}

func TestHistoryCompletion(t *testing.T) {
	require.Equal(t, []string{"node1", "node2", "node3"}, lab().complete("ha-manager history n"))
	require.Equal(t, []string{"ct:200"}, lab().complete("ha-manager history --why c"))
	require.Equal(t, []string{"--since"}, lab().complete("ha-manager history --s"))
}
