package hactl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/testbed/kit/golden"
)

const (
	barrierFile = "node1 crm a\nnode1 lrm b\n"
	qdevice     = "quorum {\n device {\n model: net\n }\n}\n"
	awayText    = "no guest is started while node 'node2' is away, which may have continued alone and have newer files. "
	waitText    = awayText + "Bring it back. If it stays off, run 'ha-manager fence confirm node2'"
	keepItOff   = "Keep node 'node2' off until it can reach this node again."
)

// pair makes it two nodes with a QDevice, of which node2 is offline.
func pair(c watched) {
	c.NodeNames, c.Offline, c.Files[store.CorosyncFile] = []string{"node1", "node2"}, []string{"node2"}, qdevice
	delete(c.manager.NodeStatus, "node3")
}

// bootedAlone is that pair after a power cut. node1 has waited for ten minutes.
func bootedAlone(c watched) {
	pair(c)
	c.Files[store.BarrierFile], c.manager.Timestamp, c.lrm["node2"].Timestamp = barrierFile, c.manager.Timestamp-900, c.manager.Timestamp-900
	own := c.lrm["node1"]
	own.State, own.Timestamp, own.Answer.Awaits = ha.LRMWaitForAgentLock, own.Timestamp-600, []string{"node2"}
}

func aloneLab(changes ...func(watched)) *Memory {
	return watchedLab(func(c watched) {
		bootedAlone(c)
		for _, change := range changes {
			change(c)
		}
	})
}

func timed(c watched) { c.lrm["node1"].Answer.Timed = true }

func perlMaster(c watched) { c.manager.Proofs = nil }

func neverAMaster(c watched) { c.Files[store.ManagerStatusFile] = "" }

func withoutServices(c watched) { c.Files[store.ResourcesFile], c.manager.ServiceStatus = "", nil }

// listing lets node1, node2 and so on list vm:100, whose configuration is on node1. "-" is no entry.
func listing(roles ...ha.Role) func(watched) {
	return func(c watched) {
		for i, role := range roles {
			if role != "-" {
				c.lrm[fmt.Sprint("node", i+1)].Guests = map[ha.SID]ha.Presence{"vm:100": {Role: role}}
			}
		}
	}
}

func (m *Memory) verdict() string {
	text, _, _ := strings.Cut(m.call("status", "--check").stdout, " | ")
	return strings.TrimPrefix(text, "HA ")
}

func TestAlarmsAreShown(t *testing.T) {
	var session strings.Builder
	run := func(title string, m *Memory, calls ...string) {
		fmt.Fprintf(&session, "# %s\n\n", title)
		for _, call := range calls {
			a := m.call(strings.Fields(call)...)
			fmt.Fprintf(&session, "$ ha-manager %s\n%s%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
		}
	}
	run("a node has booted alone", aloneLab(), "status", "status --json", "status --check", "doctor", "fence status",
		"migrate vm:100 node2 --wait --timeout 1", "fence confirm node2 --yes")
	run("after a master of the Perl stack", aloneLab(perlMaster), "fence confirm node2 --yes")
	run("with start-alone", aloneLab(timed, func(c watched) { c.Files[store.FenceOptionsFile] = "start-alone: 1\n" }), "status --check", "fence status", "lint")
	run("a stray", watchedLab(listing("-", ha.RoleStray)), "status", "status --check")
	run("a guest runs twice", watchedLab(listing(ha.RoleOwn, ha.RoleStray)), "status", "status --json", "status --check")
	golden.Golden(t, "testdata/alarms.txt", []byte(session.String()))
}

func TestAlarmSources(t *testing.T) {
	t.Run("which wait is believed", func(t *testing.T) {
		const silent = "CRITICAL - master node1 is silent for 903 s; LRM is silent: node1"
		both := func(c watched) {
			c.NodeNames = append(c.NodeNames, "node3")
			c.lrm["node3"].Answer = ha.Answer{Awaits: []string{"node2"}, Timed: true}
		}
		for name, test := range map[string]struct {
			m     *Memory
			want  string
			shown bool
		}{
			"for an administrator":    {aloneLab(), "CRITICAL - " + waitText, true},
			"timed":                   {aloneLab(timed), "WARNING - " + awayText + "The wait ends by itself after 120 seconds", true},
			"timed on one of two":     {aloneLab(both), "CRITICAL - " + waitText, true},
			"before the first master": {aloneLab(neverAMaster), "CRITICAL - " + waitText, true},
			"without services":        {aloneLab(withoutServices), "WARNING - offline: node2", true},
			"without quorum":          {aloneLab(func(c watched) { c.HasQuorum = false }), "CRITICAL - no quorum on node1", false},
			"the node is back":        {aloneLab(func(c watched) { c.Offline = nil }), silent + ", node2", false},
			"for a deleted node":      {aloneLab(func(c watched) { c.lrm["node1"].Answer.Awaits = []string{"node9"} }), silent + "; offline: node2", false},
			"of an offline node": {
				aloneLab(both, func(c watched) { c.Offline, c.lrm["node1"].Answer = c.NodeNames[1:], ha.Answer{} }), silent + "; offline: node2; offline: node3", false,
			},
		} {
			require.Equal(t, test.want, test.m.verdict(), name)
			require.Equal(t, test.shown, test.m.statusOf("waiting") != "", name)
			require.Equal(t, test.shown, test.m.call("fence", "confirm", "node2", "--yes").exit == 0, name)
			require.Equal(t, test.shown, test.m.Files[store.ConfirmedFile("node2")] != "", name)
		}
	})

	t.Run("which guest is misplaced", func(t *testing.T) {
		const stray, twice = "CRITICAL - runs without its configuration: vm:100 on node2", "CRITICAL - runs twice: vm:100 on node1 and node2"
		own := listing(ha.RoleOwn, ha.RoleOwn)
		old := func(node string) func(watched) { return func(c watched) { c.lrm[node].Timestamp -= 31 } }
		moves := func(c watched) {
			c.manager.ServiceStatus["vm:100"] = &ha.ServiceStatus{State: ha.Migrate, Node: "node2", Target: "node1"}
		}
		byHand := func(c watched) { c.manager.Disarm = &ha.Disarm{Mode: ha.DisarmIgnore, State: ha.Disarmed} }
		for name, test := range map[string]struct {
			changes []func(watched)
			want    string // "": it is not
		}{
			"at home":                             {[]func(watched){listing(ha.RoleOwn)}, ""},
			"a stray":                             {[]func(watched){listing("-", ha.RoleStray)}, stray},
			"a stray whose start is held":         {[]func(watched){listing(ha.RoleStarting, ha.RoleStray)}, stray},
			"a stray in an old list":              {[]func(watched){listing("-", ha.RoleStray), old("node2")}, stray},
			"a stray of an offline node":          {[]func(watched){listing(ha.RoleOwn, ha.RoleStray), func(c watched) { c.Offline = []string{"node2"} }}, ""},
			"at home and as a stray":              {[]func(watched){listing(ha.RoleOwn, ha.RoleStray), old("node1"), moves}, twice},
			"two strays":                          {[]func(watched){listing("-", ha.RoleStray, ha.RoleStray)}, "CRITICAL - runs twice: vm:100 on node2 and node3"},
			"two nodes call it their own":         {[]func(watched){own}, twice},
			"a fenced node has just booted":       {[]func(watched){own, old("node2")}, ""},
			"the ends of a migration":             {[]func(watched){listing(ha.RoleOwn, ha.RoleIncoming, ha.RoleMoving)}, ""},
			"its source has not written":          {[]func(watched){own, moves}, ""},
			"the same, moved by an administrator": {[]func(watched){own, byHand}, ""},
			"a role of a newer release":           {[]func(watched){listing(ha.RoleOwn, "new")}, ""},
		} {
			m := watchedLab(func(c watched) {
				for _, change := range test.changes {
					change(c)
				}
			})
			require.True(t, strings.HasPrefix(m.verdict(), test.want), "%s: %s", name, m.verdict())
			require.Equal(t, test.want != "", strings.Contains(m.verdict(), "vm:100 on"), name)
			require.Equal(t, test.want != "", m.statusOf("misplaced") != "", name)
			require.Equal(t, test.want != "", strings.Contains(m.call("doctor").stdout, "vm:100 runs"), name)
		}
	})
}

// unlisted is a cluster whose members cannot be read.
type unlisted struct{ *Memory }

func (unlisted) Members(context.Context) (store.Members, error) {
	return store.Members{}, syscall.EIO
}

func TestStatusNeedsNoListOfMembers(t *testing.T) {
	m := watchedLab(nil)
	env, out := m.Env(), &strings.Builder{}
	env.Cluster = unlisted{m}
	require.Zero(t, Run(t.Context(), env, Stdio{Out: out, Err: out}, []string{"status"}))
	require.Equal(t, m.call("status").stdout, out.String())
}

// terse is a snapshot that has nothing to say of a service.
type terse struct{ cli.Predictor }

func (terse) Explain(sid ha.SID) (*rationale.Explanation, error) {
	return &rationale.Explanation{SID: sid}, nil
}

func TestOtherCommandsNameTheAlarms(t *testing.T) {
	m := aloneLab(listing(ha.RoleStray))
	env, out := m.Env(), &strings.Builder{}
	env.NewPredictor = func(context.Context, *snapshot.Snapshot) (cli.Predictor, error) { return terse{}, nil }
	require.Zero(t, Run(t.Context(), env, Stdio{Out: out, Err: out}, []string{"explain", "vm:100", "--json"}))
	require.Contains(t, out.String(), waitText)
	require.Contains(t, out.String(), "vm:100 runs on node1, but")

	keys, released := make(chan byte, 1), false
	keys <- 'q'
	screen := m.callIn(t.Context(), Stdio{Terminal: screenOf{1000, 100, keys, &released}}, "status", "--watch").stdout
	require.Regexp(t, "\nwaiting: node1 .*\nmisplaced: vm:100 ", screen)

	require.Contains(t, m.call("cluster", "shutdown", "--timeout", "60").stdout, waitText)
	ctx, interrupt := context.WithCancel(t.Context())
	m.OnSleep = interrupt
	require.Contains(t, m.callIn(ctx, Stdio{}, "cluster", "start").stdout, waitText)
}

func TestConfirmAnswersBarrierQuestion(t *testing.T) {
	given := ha.Confirmation{By: "root@node1", Time: ha.Epoch(testTime.Unix())}
	unasked := func(c watched) { delete(c.Files, store.BarrierFile) }
	for name, test := range map[string]struct {
		m               *Memory
		written, queued bool
	}{
		"with a master":           {watchedLab(func(c watched) { pair(c); c.Files[store.BarrierFile] = barrierFile }), true, true},
		"without a roll call":     {watchedLab(pair), false, true},
		"without a master":        {aloneLab(), true, true},
		"before the first master": {aloneLab(neverAMaster), true, true},
		"after a Perl master":     {aloneLab(perlMaster), true, false},
		"nobody would read it":    {aloneLab(perlMaster, unasked), false, false},
		"the file comes first":    {aloneLab(func(c watched) { c.LockErr = errors.New("locked") }), true, false},
	} {
		a := test.m.call("fence", "confirm", "node2", "--yes")
		require.Equal(t, test.m.LockErr == nil && (test.written || test.queued), a.exit == 0, name)
		lrm, err := ha.ParseLRMStatus("lrm_status", []byte(test.m.Files[store.LRMStatusFile("node2")]))
		require.NoError(t, err)
		want := barrier.Confirmation(given, "node2", []byte(barrierFile), lrm)
		require.Equal(t, test.written, test.m.Files[store.ConfirmedFile("node2")] == string(want), name)
		require.Equal(t, test.written, test.m.Files[store.ConfirmedFile("node2")] != "", name)
		require.Equal(t, test.queued, test.m.Files[commandsFile] != "", name)
	}
}

func TestConfirmAnswersTheQuestionsAfterTheYes(t *testing.T) {
	m := aloneLab()
	require.NotZero(t, m.callIn(t.Context(), Stdio{In: strings.NewReader("no\n")}, "fence", "confirm", "node2").exit)
	require.NotContains(t, m.Files, store.ConfirmedFile("node2"))
	m.callIn(t.Context(), Stdio{In: typing(func() string { m.Files[store.BarrierFile] = "node1 lrm later\n"; return "yes\n" })}, "fence", "confirm", "node2")
	require.Contains(t, m.Files[store.ConfirmedFile("node2")], "later")
}

func TestConfirmWithoutAMasterIsForAwaitedNodesOnly(t *testing.T) {
	m := aloneLab(func(c watched) { c.NodeNames, c.Offline = append(c.NodeNames, "node3"), []string{"node2", "node3"} })
	require.Equal(t, "cannot confirm now: no CRM is active, and "+waitText+"\n", m.call("fence", "confirm", "node3", "--yes").stderr)
	require.NotContains(t, m.Files, store.ConfirmedFile("node3"))
}

func TestConfirmSaysWhenANodeMustStayOff(t *testing.T) {
	for corosync, must := range map[string]bool{qdevice: true, "quorum {\n two_node: 1\n}\n": true, "": false, "store {\n agreed: 1\n outside: 1\n}\n": false} {
		m := watchedLab(func(c watched) { pair(c); c.Files[store.CorosyncFile] = corosync })
		require.Equal(t, must, strings.Contains(m.call("fence", "confirm", "node2", "--yes").stdout, keepItOff), corosync)
	}
}

func TestConfirmWaitsWithoutAMaster(t *testing.T) {
	recovers := func(c watched) { c.manager.ServiceStatus["ct:200"].Node = "node1" }
	uncertainties := func(c watched) { c.manager.Proofs.Waiting = []ha.SID{"ct:200"} }
	for name, test := range map[string]struct {
		before, master func(watched) // without the second, none comes
		deaf           bool
		failure        string
	}{
		"recovered":                   {before: timed, master: recovers},
		"after a Perl master":         {before: perlMaster, master: recovers},
		"the new master needs it too": {before: perlMaster, master: uncertainties, failure: "run 'ha-manager fence confirm node2' once more"},
		"no master is needed":         {before: withoutServices},
		"no master comes":             {before: timed, failure: "- waiting for a master"},
		"the LRM does not read it":    {before: timed, deaf: true, failure: "the wait for node 'node2' has not ended"},
	} {
		m, polls := aloneLab(test.before), 0
		m.OnSleep = func() {
			polls++
			if !test.deaf {
				m.Files[store.LRMStatusFile("node1")] = watchedLab(nil).Files[store.LRMStatusFile("node1")]
			}
			if test.master == nil || polls != ha.LockLifetime {
				return
			}
			m.Files[store.ManagerStatusFile] = watchedLab(func(c watched) {
				if command, err := ha.ParseCommand(m.Files[commandsFile]); err == nil {
					c.manager.Proofs.Confirmed = map[string]ha.Confirmation{"node2": command.Confirmation}
				}
				c.manager.Timestamp, m.Files[commandsFile] = ha.Epoch(m.Time.Unix()), ""
				test.master(c)
			}).Files[store.ManagerStatusFile]
		}
		a := m.call("fence", "confirm", "node2", "--yes", "--wait", "--timeout", "600")
		require.Equal(t, test.failure == "", a.exit == 0, "%s: %s", name, a.stderr)
		require.Contains(t, a.stderr, test.failure, name)
		require.Equal(t, test.failure == "", strings.Contains(a.stdout, "no service waits for node node2 any more"), name)
		require.True(t, test.master == nil || polls >= ha.LockLifetime, "%s: it has not waited for the master", name)
	}
}
