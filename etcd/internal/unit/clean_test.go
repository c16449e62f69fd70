package unit_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/internal/safety/safetytest"
	"pveha/internal/store"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
)

func (m *machine) stopped() error {
	agent := unit.NewAgent(m.cfg, action.Command{})
	defer agent.Close()
	return agent.Stopped(webSID)
}

// begin carries out an order in the background, and returns when the worker has looked at the unit often.
func (m *machine) begin(o action.Command, polls int) <-chan action.Outcome {
	done, before := make(chan action.Outcome, 1), m.Calls("GetAll")
	go func() { done <- m.do(o) }()
	await.True(m.t, "the polls", func() bool { return m.Calls("GetAll") > before+polls })
	return done
}

func TestCleanStop(t *testing.T) {
	t.Run("no process is not stopped", func(t *testing.T) {
		succeeds, fails := new(int32(0)), new(int32(2))
		each(t, tests{
			"a failed ExecStop keeps the unit on its node": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{ExecStop: fails})
				w := n1.daemon()
				n1.expect(ha.ExitSuccess, start)
				require.Error(t, n1.stopped())
				n1.expect(ha.ExitError, move)
				n1.said("web@1.service has not stopped cleanly")
				n1.Install(web, spec{ExecStop: fails}) // a daemon-reload
				require.False(t, n1.Runs(web))
				require.ErrorContains(t, n1.stopped(), "systemctl reset-failed web@1.service")
				n1.expect(ha.ExitError, move)
				n1.expect(ha.ExitError, stop)
				n1.lists(w, true)
				n1.ResetFailed(web)
				n1.lists(w, false)
				require.NoError(t, n1.stopped())
				n1.expect(ha.ExitSuccess, move)
			},
			"it can start again in its place": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{ExecStop: fails})
				n1.Run(web)
				n1.expect(ha.ExitError, move)
				n1.expect(ha.ExitSuccess, start)
				n1.Crash(web)
				require.NoError(t, n1.stopped(), "after a crash there was nothing to stop")
			},
			"a stop waits for the end of a start": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{ExecStop: succeeds, Remains: true, Slow: true})
				n1.cfg.Second *= 50
				n1.Activate(web)
				done := n1.begin(action.Command{State: ha.RequestStop}, 6)
				require.Zero(t, n1.Calls("StopUnit"))
				n1.Install(web, spec{ExecStop: succeeds, Remains: true})
				require.Equal(t, ha.ExitSuccess, await.Receive(t, "the stop", done).Code)
			},
			"a start that is cut short is not undone": func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{ExecStop: succeeds, Remains: true, Slow: true})
				n1.Activate(web)
				n1.expect(ha.ExitError, move)
				require.ErrorContains(t, n1.stopped(), "has not stopped cleanly")
			},
		})
	})

	t.Run("only the unit and the master limit a start", func(t *testing.T) {
		slow := func(end func(*machine), want ha.ExitCode) func(*testing.T, string) {
			return func(t *testing.T, etcd string) {
				n1, _ := cluster(t, etcd, spec{Slow: true})
				n1.cfg.Second /= 50
				done := n1.begin(start, 20)
				time.Sleep(700 * n1.cfg.Second)
				require.Zero(t, n1.Calls("StopUnit"))
				end(n1)
				require.Equal(t, want, await.Receive(t, "the start", done).Code)
				require.Equal(t, want == ha.ExitSuccess, n1.Runs(web))
			}
		}
		each(t, tests{
			"it ends": slow(func(m *machine) { m.Install(web, spec{}) }, ha.ExitSuccess),
			"it is called off": slow(func(m *machine) {
				m.write(store.ManagerStatusFile, `{"service_status":{"unit:`+web+`":{"state":"request_stop","node":"n1","uid":"next"}}}`)
			}, ha.ExitTryAgain),
		})
	})

	t.Run("what systemd relates", func(t *testing.T) {
		each(t, tests{
			"the parts of a target count": func(t *testing.T, etcd string) {
				const site = ha.SID("unit:site.target")
				n1, _ := cluster(t, etcd, spec{})
				parts := []string{"nginx.service", "once.service"}
				n1.Install("site.target", spec{Relations: map[string][]string{"Wants": parts, "ConsistsOf": append(parts, "idle.service")}})
				n1.Install("nginx.service", spec{})
				n1.Install("once.service", spec{Ends: true})
				n1.Install("idle.service", spec{})
				n1.write(store.UnitFile("n1", site.Name()), "")
				do := func() action.Outcome {
					o := action.Command{SID: site, UID: "uid", State: ha.Started}
					agent := unit.NewAgent(n1.cfg, o)
					defer agent.Close()
					o.Permit = safetytest.Start(o.SID)
					return action.Execute(n1, agent, o, ha.ServiceConfig{Node: "n1"}, true)
				}
				require.Equal(t, action.Outcome{Acted: true}, do())
				require.Equal(t, action.Outcome{}, do())
				n1.Crash("nginx.service")
				require.Equal(t, action.Outcome{Acted: true}, do())
				require.True(t, n1.Runs("nginx.service"))
				n1.Install("nginx.service", spec{Fails: true})
				n1.Crash("nginx.service")
				require.Equal(t, ha.ExitError, do().Code)
				n1.said("nginx.service is failed after its start")
				require.False(t, n1.Runs(site.Name()))
			},
			"a unit that is after the LRM by way of another is not put before it": func(t *testing.T, etcd string) {
				after := func(name string) spec { return spec{Relations: map[string][]string{"After": {"basic.target", name}}} }
				n1, _ := cluster(t, etcd, after("network.target"))
				n1.Install("late.service", after("between.service"))
				n1.Install("between.service", after("multi-user.target"))
				n1.write(store.UnitFile("n1", "late.service"), "")
				n1.write(store.ResourcesFile, "unit: "+web+"\n\nunit: late.service\n")
				n1.daemon()
				text, err := os.ReadFile(filepath.Join(n1.UnitDir, "pve-ha-lrm.service.d", "50-services.conf"))
				require.NoError(t, err)
				require.Contains(t, string(text), web)
				require.NotContains(t, string(text), "late.service")
			},
		})
	})
}
