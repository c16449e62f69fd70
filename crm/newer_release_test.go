package crm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// withoutNotices returns the lines of a log other than those of announceDropped.
func withoutNotices(log []string) []string {
	return slices.DeleteFunc(log, func(line string) bool { return strings.Contains(line, "HA command not carried out") })
}

// inheriting returns a cluster whose last master wrote this status, with vm:1 on node1.
func inheriting(t *testing.T, keys, entry string) *fake {
	t.Helper()
	f := newFake("node1", "node2", "node3")
	var err error
	f.manager, err = ha.ParseManagerStatus("f", fmt.Appendf(nil,
		`{%s"node_status":{"node1":"online","node2":"online","node3":"online"},"service_status":{"vm:1":%s}}`, keys, entry))
	require.NoError(t, err)
	f.guest("vm:1", "node1", ha.RequestStarted)
	return f
}

// notices runs a round, and returns the notices. The journal must have each.
func notices(t *testing.T, f *fake, m *Manager) (texts []string) {
	t.Helper()
	f.taken()
	require.NoError(t, m.Round())
	lines := f.taken()
	for _, line := range lines {
		if text, ok := strings.CutPrefix(line, "announce: "); ok {
			texts = append(texts, text)
			require.Contains(t, lines, "err: "+text)
		}
	}
	return texts
}

func TestStatusOfNewerRelease(t *testing.T) {
	t.Run("command that cannot be read is announced once", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1")})
		f.version["node2"], f.version["node3"] = "9.3.1", "9.9.0"
		const queue = "{\"task\":\"hibernate\"}\nmigrate vm:1 node2\nlevitate \x1b[2J\n"
		f.commands = queue
		require.Equal(t, []string{
			`HA command not carried out: "{\"task\":\"hibernate\"}", "levitate \x1b[2J". The master on node 'node1' is equal to ` +
				`pve-ha-manager 5.2.8 and does not know it. It comes from a newer release: node 'node3' has pve-manager "9.9.0". ` +
				`Upgrade pve-ha-go on node 'node1', or run 'pve-ha-switch perl' there, and give the command again.`,
		}, notices(t, f, m))
		require.Equal(t, "node2", m.entries()["vm:1"].Target, "the command between them is carried out")
		require.Empty(t, notices(t, f, m))

		f.commands = queue
		require.Empty(t, notices(t, f, m), "a script that repeats it fills no mailbox")
		f.commands, f.now = queue, f.now+noticePause
		require.Len(t, notices(t, f, m), 1)

		f.version["node3"] = "9.3.1"
		f.commands = strings.Repeat("levitate "+strings.Repeat("x", 1000)+"\n", 1000)
		texts := notices(t, f, m)
		require.Len(t, texts, 1)
		require.Contains(t, texts[0], "and 995 more")
		require.Contains(t, texts[0], "No node is known to have a release after pve-manager 9.3.1")
		require.Less(t, len(texts[0]), 2000)
	})

	t.Run("what a newer master wrote is kept", func(t *testing.T) {
		const key, cmd, more = `"plan":{"z":1,"a":[2.50]},`, `"cmd":{"task":"migrate","node":"node2"}`, `"tier":{"z":0,"a":"\u00e9"}`
		f := inheriting(t, key, `{"node":"node1","state":"started","uid":"u",`+cmd+`,`+more+`}`)
		m := f.master(t)
		texts := notices(t, f, m)
		require.Len(t, texts, 1)
		require.Contains(t, texts[0], `vm:1 {\"task\":\"migrate\"`)
		f.report("node1", "u", ha.ExitSuccess)
		f.now += noticePause
		require.Empty(t, notices(t, f, m))
		require.True(t, m.entries()["vm:1"].Running, "the service is managed")
		for _, part := range []string{key, cmd, more} {
			require.Contains(t, string(f.manager.Encode()), part)
		}

		f.commands = "stop vm:1 0"
		f.rounds(t, m, 1)
		require.Equal(t, ha.RequestStop, m.entries()["vm:1"].State)
		require.NotContains(t, string(f.manager.Encode()), `"cmd"`, "the later command has replaced it")
	})

	t.Run("command whose UID cannot be read is given again", func(t *testing.T) {
		f := inheriting(t, "", `{"node":"node1","state":"started","uid":[1,2]}`)
		f.rounds(t, f.master(t), 1)
		require.NotEmpty(t, f.manager.ServiceStatus["vm:1"].UID)
	})

	t.Run("state that cannot be read is left alone", func(t *testing.T) {
		const entry = `{"node":"node1","state":{"is":"started"},"uid":"u"}`
		f := inheriting(t, "", entry)
		require.Equal(t, []string{`err: unknown service state '{"is":"started"}'`}, f.rounds(t, f.master(t), 3))
		require.Contains(t, string(f.manager.Encode()), entry)
	})

	t.Run("disarm that cannot be read is not ended", func(t *testing.T) {
		f := inheriting(t, `"disarm":["freeze"],`, `{"node":"node1","state":"freeze","uid":"u"}`)
		f.managerLock = func() bool {
			t.Error("with the lock it would keep away a master that knows the form")
			return true
		}
		c := New(f, f.config())
		for range 5 {
			mustIterate(t, c)
		}
		require.Len(t, about(f.taken(), `the key 'disarm' has an unknown form: ["freeze"]`), 1)
	})

	// The LRM may be disarmed for all that the master knows.
	t.Run("LRM whose mode cannot be read thaws and protects nothing", func(t *testing.T) {
		f, m := managing(t, map[ha.SID]*ha.ServiceStatus{
			"vm:1": {State: ha.Freeze, Node: "node2"}, "vm:2": {State: ha.Started, Node: "node2", UID: "u"},
		})
		var err error
		f.lrms["node2"], err = ha.ParseLRMStatus("f", []byte(`{"mode":{"is":"disarm"},"state":"active","results":{"u":{"exit_code":0}}}`))
		require.NoError(t, err)
		f.rounds(t, m, 2)
		require.Equal(t, ha.Freeze, m.entries()["vm:1"].State)
		require.True(t, m.entries()["vm:2"].Running)
		require.False(t, m.entries()["vm:2"].Guarded)
	})
}
