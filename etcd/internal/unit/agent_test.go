package unit_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
)

type tests = map[string]func(t *testing.T, etcd string)

func TestAgentActions(t *testing.T) {
	t.Run("start that fails leaves nothing behind", func(t *testing.T) {
		fails := func(s spec, line string) func(*testing.T, string) {
			return func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, s)
				n1.expect(ha.ExitError, start)
				require.True(t, n1.Has(line), "%q", n1.Texts())
				require.False(t, n1.Runs(web))
			}
		}
		each(t, tests{
			"failed":    fails(spec{Fails: true}, "web@1.service is failed after its start (job: failed): see 'journalctl -u web@1.service'"),
			"restarts":  fails(spec{Fails: true, Restart: true}, "is activating after its start"),
			"crashes":   fails(spec{Crashes: true, Restart: true, Leaves: true}, "has left processes behind"),
			"oneshot":   fails(spec{Ends: true}, "lacks RemainAfterExit=yes"),
			"enabled":   fails(spec{FileState: "enabled"}, "refusing to start unit:web@1.service on node 'n1' - web@1.service is enabled at boot: run 'systemctl disable web@1.service'"),
			"not-found": fails(spec{Load: "not-found"}, "does not exist"),
		})
	})

	t.Run("move changes the owner only when nothing runs", func(t *testing.T) {
		moves := func(s spec, moved bool) func(*testing.T, string) {
			return func(t *testing.T, etcd string) {
				n1, n2 := cluster(t, etcd, s)
				n1.expect(ha.ExitSuccess, start)
				n2.expect(ha.ExitWrongNode, start)
				if !moved {
					n1.expect(ha.ExitError, move)
					require.Equal(t, "n1", n1.owner())
					return
				}
				n1.expect(ha.ExitSuccess, move)
				require.False(t, n1.Runs(web))
				n2.expect(ha.ExitSuccess, start)
				require.True(t, n2.Runs(web))
			}
		}
		each(t, tests{
			"plain": moves(spec{}, true), "children": moves(spec{Leaves: true}, true), "busy": moves(spec{Busy: true}, false),
			"parts": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{Relations: map[string][]string{"ConsistsOf": {"db.service"}}})
				n1.Install("db.service", spec{Ignores: true})
				n1.Run(web)
				n1.Run("db.service")
				done := make(chan action.Outcome)
				go func() { done <- n1.do(move) }()
				await.True(t, "the end of the unit", func() bool { return !n1.Runs(web) })
				polls := n1.Calls("GetAll")
				await.True(t, "more polls", func() bool { return n1.Calls("GetAll") > polls+10 })
				require.Equal(t, "n1", n1.owner())
				n1.Install("db.service", spec{})
				require.Equal(t, ha.ExitSuccess, await.Receive(t, "the move", done).Code)
			},
			"no lock": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{})
				require.NoError(t, n1.store.NodeLock(store.AgentLock("n1")).Release(t.Context()))
				n1.expect(ha.ExitNotRun, start)
				require.Zero(t, n1.Calls("StartUnit"))
				n1.expect(ha.ExitError, move)
				require.Equal(t, "n1", n1.owner())
			},
			"frozen": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{})
				n1.cfg.Patience = n1.cfg.Second
				n1.Freeze(true)
				n1.expect(ha.ExitNotRun, move)
				n1.expect(ha.ExitNotRun, stop)
				require.Equal(t, "n1", n1.owner())
			},
			"refused by the target": func(t *testing.T, etcd string) {
				n1, n2 := cluster(t, etcd, spec{})
				n1.Run(web)
				n2.Install(web, spec{FileState: "enabled"})
				n2.daemon()
				published := func() string {
					text, _ := n1.store.Read(t.Context(), "nodes/n2/unit_refusals")
					return string(text)
				}
				await.True(t, "the refusal", func() bool { return len(published()) > len("{}") })
				n1.expect(ha.ExitError, move)
				require.Zero(t, n1.Calls("StopUnit"))
				n1.said("service unit:web@1.service not moved - on node 'n2', web@1.service is enabled at boot")
				n2.Install(web, spec{})
				await.True(t, "its end", func() bool { return published() == "{}" })
				n1.expect(ha.ExitSuccess, move)
				require.Equal(t, []string{
					"unit:web@1.service will not be started on node 'n2' - web@1.service is enabled at boot: run 'systemctl disable web@1.service'",
					"unit:web@1.service can be started on node 'n2' again",
				}, n2.Texts())
			},
		})
	})
}

func TestStartsAndStops(t *testing.T) {
	each(t, tests{
		"a stop kills after its timeout, without the store": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{Ignores: true, Leaves: true})
			n1.Run(web)
			n1.cfg.Files = nil
			n1.expect(ha.ExitSuccess, stop)
			n1.said("has not stopped in time, killing it")
			require.False(t, n1.Runs(web))
		},
		"what cannot be killed has not stopped": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{Leaves: true, Unkillable: true})
			n1.Run(web)
			n1.expect(ha.ExitError, stop)
		},
		"what is left of a crash is no running service": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{Leaves: true})
			for round := range 7 { // more than the start limit of systemd
				n1.expect(ha.ExitSuccess, start)
				require.Equal(t, round+1, n1.Calls("StartUnit"))
				require.Equal(t, round, n1.Calls("KillUnit"))
				n1.Crash(web)
			}
		},
		"a start outlasts a daemon-reexec": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{Slow: true})
			done := make(chan action.Outcome)
			go func() { done <- n1.do(start) }()
			await.True(t, "the job", func() bool { return n1.Runs(web) })
			n1.Reexec()
			n1.Install(web, spec{})
			require.Equal(t, ha.ExitSuccess, await.Receive(t, "the start", done).Code)
		},
		"at a shutdown the LRM stops units, and starts none": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{})
			n1.Install("other.service", spec{})
			n1.Run(web)
			n1.Run("other.service")
			n1.daemon()
			n1.Shutdown()
			await.True(t, "systemd's own stop", func() bool { return !n1.Runs("other.service") })
			report, err := n1.cfg.Inspect(t.Context(), web, nil)
			require.NoError(t, err)
			require.True(t, report.Active)
			n1.expect(ha.ExitSuccess, action.Command{State: ha.RequestStop, Timeout: "100000"})
			n1.expect(ha.ExitTryAgain, start)
			require.Zero(t, n1.Calls("StartUnit"))
		},
		"a start waits for a service of another node that it would bring up": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{Relations: map[string][]string{"Wants": {"between.service"}}})
			n1.Install("between.service", spec{Relations: map[string][]string{"Requires": {"srv.mount"}}})
			n1.write(store.UnitFile("n2", "srv.mount"), "")
			out := n1.do(start)
			require.Equal(t, ha.ExitTryAgain, out.Code)
			require.Equal(t, "it would start unit:srv.mount of node n2", out.Lock)
			require.Zero(t, n1.Calls("StartUnit"))
			require.NoError(t, n1.store.Rename(t.Context(), store.UnitFile("n2", "srv.mount"), store.UnitFile("n1", "srv.mount")))
			n1.expect(ha.ExitSuccess, start)
		},
		"a start outdates a move that got no answer": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{})
			revision := func() int64 { // a transaction that is under way depends on it
				n1.write(store.UnitFile("n2", "other.service"), "") // makes the list anew
				guests, err := n1.store.Guests(t.Context())
				require.NoError(t, err)
				return guests.Units[web].Version
			}
			before := revision()
			n1.expect(ha.ExitSuccess, start)
			require.Greater(t, revision(), before)
		},
		"the units of the stack are left alone": func(t *testing.T, etcd string) {
			n1, _ := cluster(t, etcd, spec{})
			agent := unit.NewAgent(n1.cfg, start)
			defer agent.Close()
			require.ErrorContains(t, agent.Start("unit:pve-ha-lrm.service", false), "belongs to the HA stack")
			require.NoError(t, agent.Halt("unit:pve-ha-lrm.service"))
			require.Zero(t, n1.Calls("StopUnit"))
		},
	})
}
