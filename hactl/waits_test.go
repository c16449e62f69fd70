package hactl

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/golden"
)

// waiting lets the guest of ct:200, which has run, be down for so many seconds.
func waiting(kind ha.WaitKind, what string, seconds ha.Seconds) func(watched) {
	return func(c watched) {
		lrm := c.lrm["node2"]
		lrm.Waits = map[ha.SID]ha.Wait{"ct:200": {For: kind, What: what, Since: lrm.Timestamp.Add(-seconds)}}
	}
}

// onNode2 is a snapshot in which every service is started there.
type onNode2 struct{ cli.Predictor }

func (onNode2) Explain(sid ha.SID) (*rationale.Explanation, error) {
	return &rationale.Explanation{SID: sid, State: ha.Started, Request: ha.RequestStarted, Node: "node2"}, nil
}

func (m *Memory) explanation(args ...string) string {
	env, out := m.Env(), &strings.Builder{}
	env.NewPredictor = func(context.Context, *snapshot.Snapshot) (cli.Predictor, error) { return onNode2{}, nil }
	Run(context.Background(), env, Stdio{Out: out, Err: out}, append([]string{"explain"}, args...))
	return out.String()
}

func TestGuestsThatWaitAreShown(t *testing.T) {
	var session strings.Builder
	m := watchedLab(waiting(ha.WaitLock, "backup", ha.LongWait))
	for _, call := range []string{"status", "status --json", "status --check"} {
		a := m.call(strings.Fields(call)...)
		fmt.Fprintf(&session, "$ ha-manager %s\n%s%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
	}
	for _, args := range []string{"ct:200", "ct:200 --json", "vm:100"} {
		fmt.Fprintf(&session, "$ ha-manager explain %s\n%s\n", args, m.explanation(strings.Fields(args)...))
	}
	golden.Golden(t, "testdata/waits.txt", []byte(session.String()))
}

func TestWaitReports(t *testing.T) {
	t.Run("short wait is only a warning", func(t *testing.T) {
		require.Equal(t, "WARNING - not protected: 1 of 2 HA guests is down", watchedLab(waiting(ha.WaitAPI, "", ha.LongWait-1)).verdict())
		require.Contains(t, watchedLab(func(c watched) {
			waiting(ha.WaitAPI, "", 0)(c)
			c.lrm["node2"].Waits["ct:200"] = ha.Wait{For: ha.WaitAPI}
		}).verdict(), "WARNING - ", "it does not say since when")
	})

	t.Run("stop before a start waits for a lock", func(t *testing.T) {
		m := watchedLab(func(c watched) {
			waiting(ha.WaitLock, ha.LockMigrate, 900)(c)
			c.manager.ServiceStatus["ct:200"].State = ha.RequestStop
			c.lrm["node2"].Guests = map[ha.SID]ha.Presence{"ct:200": {}}
		})
		require.Contains(t, m.call("status").stdout, "for the end of its lock 'migrate'")
		require.NotContains(t, m.verdict(), "down and waiting", "the guest may run")
	})

	t.Run("which wait of a guest is believed", func(t *testing.T) {
		entry := func(c watched) *ha.ServiceStatus { return c.manager.ServiceStatus["ct:200"] }
		for name, change := range map[string]func(watched){
			"believed":              func(c watched) { c.lrm["node2"].Timestamp -= 30 },
			"its LRM is silent":     func(c watched) { c.lrm["node2"].Timestamp -= 31 },
			"its node is offline":   func(c watched) { c.Offline = []string{"node2"} },
			"no quorum":             func(c watched) { c.HasQuorum = false },
			"it has been recovered": func(c watched) { entry(c).Node = "node3" },
			"it is being stopped":   func(c watched) { entry(c).State = ha.RequestStop },
			"it has been removed":   func(c watched) { delete(c.manager.ServiceStatus, "ct:200") },
			"the cluster goes down": func(c watched) { c.manager.Proofs.Cluster = &ha.Cluster{Phase: ha.ClusterStopping} },
		} {
			m := watchedLab(func(c watched) { waiting(ha.WaitLock, "backup", 900)(c); change(c) })
			for _, text := range []string{m.call("status").stdout, m.call("status", "--json").stdout, m.call("doctor").stdout, m.explanation("ct:200")} {
				require.Equal(t, name == "believed", strings.Contains(text, "backup"), "%s: %s", name, text)
			}
			require.Equal(t, name == "believed", strings.Contains(m.verdict(), "down and waiting"), name)
		}
		m := watchedLab(func(c watched) {
			waiting(ha.WaitLock, "backup", 900)(c)
			c.Files[store.ResourcesFile] = "vm: 100\n\nct: 200\n\tstate stopped\n"
		})
		require.Contains(t, m.call("status").stdout, "ct:200 (node2, stopping)")
	})

	t.Run("what a guest waits for stays text", func(t *testing.T) {
		const text = "a\x1b[2J\nb\"|%s\u009b"
		for _, kind := range append([]ha.WaitKind{text}, ha.WaitKinds...) {
			m := watchedLab(waiting(kind, text, 900))
			for _, out := range []string{m.call("status").stdout, m.call("doctor").stdout, m.verdict(), m.explanation("ct:200")} {
				require.NotRegexp(t, "[\x1b\u009b]|\nb\"|%!", out, kind)
			}
		}
	})

	t.Run("no guest is starting in a cluster that is shut down", func(t *testing.T) {
		for phase, want := range map[ha.ClusterPhase][2]string{
			ha.ClusterStopping: {"stopped", "stopping"}, ha.ClusterOff: {"stopped", "stopping"},
			ha.ClusterWaiting: {"stopped", "starting"}, ha.ClusterStarting: {"starting", "starting"},
		} {
			m := watchedLab(func(c watched) {
				c.manager.Proofs.Cluster = &ha.Cluster{Phase: phase}
				c.manager.ServiceStatus["vm:100"] = &ha.ServiceStatus{Node: "node1", State: ha.Stopped}
				c.manager.ServiceStatus["ct:200"].Running = false
			})
			require.Contains(t, m.call("status").stdout, fmt.Sprintf("service ct:200 (node2, %s)\nservice vm:100 (node1, %s)\n", want[1], want[0]), phase)
			require.Equal(t, phase == ha.ClusterWaiting || phase == ha.ClusterStarting, strings.Contains(m.call("status", "--json").stdout, `"state": "starting"`), phase)
		}
	})

	t.Run("long queue of starts passes the check", func(t *testing.T) {
		m := watchedLab(waiting(ha.WaitWorker, "", 900))
		require.Contains(t, m.call("status").stdout, "\ndelayed ct:200 (node2, waiting for a free worker)\n")
		require.Contains(t, m.verdict(), "OK - ")
	})
}

func TestGuestsThatWaitForTheSameShareALine(t *testing.T) {
	m := watchedLab(func(c watched) {
		waiting(ha.WaitAPI, "", 5)(c)
		c.manager.ServiceStatus["vm:100"].Node, c.lrm["node2"].Waits["vm:100"] = "node2", ha.Wait{For: ha.WaitAPI, Since: 1}
	})
	require.Contains(t, m.call("status").stdout, "\ndown ct:200, vm:100 (node2, waiting for the API of Proxmox VE to load)\n")
	require.Contains(t, m.call("doctor").stdout, "guest-down: ct:200, vm:100 are down on node2, and each waits")
}
