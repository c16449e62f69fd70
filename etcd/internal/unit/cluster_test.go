package unit_test

import (
	"context"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/etcdtest"
	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/internal/safety/safetytest"
	"pveha/internal/store"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/testbed/kit/systemdtest"
)

const (
	web    = "web@1.service"
	webSID = ha.SID("unit:" + web)
)

type spec = systemdtest.Spec

func init() { hacfg.AllowUnits() }

// machine is a node with a stand-in for systemd. It holds its lock.
type machine struct {
	*systemdtest.Systemd
	*fake.Journal
	t     *testing.T
	cfg   unit.Config
	store *etcdstore.Store
}

// cluster returns two nodes with the unit web, which is a service of the first. etcd is the URL of a server.
func cluster(t *testing.T, etcd string, s spec) (n1, n2 *machine) {
	t.Helper()
	var nodes []*machine
	for _, name := range []string{"n1", "n2"} {
		m := &machine{Systemd: systemdtest.StartPrivate(t), Journal: &fake.Journal{}, t: t}
		m.store = etcdstore.Open(etcdstore.Config{
			Node: name, Prefix: "/" + t.Name() + "/", Endpoints: func() []string { return []string{etcd} },
		})
		t.Cleanup(m.store.Close)
		if name == "n1" {
			require.NoError(t, m.store.Found(t.Context(), etcdstore.Cluster{Name: "test"}))
		}
		require.NoError(t, m.store.Enroll(t.Context(), name, netip.MustParseAddr("127.0.0.1")))
		require.NoError(t, m.store.Attendant(nil, func(ha.Entry) {}).Step(t.Context()))
		require.NoError(t, m.store.NodeLock(store.AgentLock(name)).Take(t.Context()))
		m.cfg = unit.Config{
			Node: name, Files: m.store, Log: m.Log, LockDir: t.TempDir(), Socket: m.Socket, UnitDir: m.UnitDir, Second: 20 * time.Millisecond,
		}
		m.Install(web, s)
		nodes = append(nodes, m)
	}
	nodes[0].write(store.UnitFile("n1", web), "")
	nodes[0].write(store.ResourcesFile, "unit: "+web+"\n")
	return nodes[0], nodes[1]
}

func (m *machine) write(file, text string) {
	m.t.Helper()
	require.NoError(m.t, m.store.Write(m.t.Context(), file, []byte(text)))
}

func (m *machine) NodeName() string { return m.cfg.Node }

func (m *machine) owner() string {
	guests, err := m.store.Guests(m.t.Context())
	require.NoError(m.t, err)
	return guests.Units[web].Node
}

// do carries out an order for web as a worker does.
func (m *machine) do(o action.Command) action.Outcome {
	o.SID, o.UID = webSID, "uid"
	agent := unit.NewAgent(m.cfg, o)
	defer agent.Close()
	o.Permit = safetytest.Start(o.SID)
	return action.Execute(m, agent, o, ha.ServiceConfig{Node: "n1"}, true)
}

var (
	start = action.Command{State: ha.Started}
	stop  = action.Command{State: ha.RequestStop, Timeout: "2"}
	move  = action.Command{State: ha.Migrate, Target: "n2"}
)

func (m *machine) expect(code ha.ExitCode, o action.Command) {
	m.t.Helper()
	out := m.do(o)
	require.Equal(m.t, code, out.Code, "%v\n%q", out.Err, m.Texts())
}

func (m *machine) said(part string) {
	m.t.Helper()
	await.True(m.t, "the line: "+part, func() bool { return m.Has(part) })
}

// daemon runs the watcher and the supervisor, and returns when they know web.
func (m *machine) daemon() *unit.Supervisor {
	w := unit.NewSupervisor(unit.NewWatcher(m.cfg))
	ctx, cancel := context.WithCancel(m.t.Context())
	var loops sync.WaitGroup
	loops.Go(func() { w.Watcher.Run(ctx) })
	loops.Go(func() { w.Run(ctx) })
	m.t.Cleanup(func() {
		cancel()
		loops.Wait()
	})
	await.True(m.t, "the drop-in", func() bool { return m.Calls("Reload") > 0 })
	return w
}

// each runs tests at the same time, on one etcd.
func each(t *testing.T, tests map[string]func(t *testing.T, etcd string)) {
	etcd := etcdtest.Embedded(t, 0)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, etcd)
		})
	}
}
