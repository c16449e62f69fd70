package simulator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
)

const migrant = ha.SID("vm:101")

// migrating returns a cluster whose master is node1, at the start of a live migration.
func migrating(t *testing.T, from, to string, daemons ...string) *lab {
	t.Helper()
	f := dir{
		fileServices:   fmt.Sprintf(`{"vm:101": {"node": %q, "state": "started"}}`, from),
		fileDatacenter: `{"max_workers": 4}`,
	}
	for _, word := range daemons {
		f[FileDaemons] = word
	}
	l := newLab(t, f)
	l.limit = 1 << 30
	l.do(allOn...)
	l.pass(200)
	require.Equal(t, "node1", l.View().Master)
	l.log = nil
	l.do("service vm:101 migrate " + to)
	l.until("its target waits")
	return l
}

// pass lets some seconds go by, in which the migrant never runs twice.
func (l *lab) pass(seconds ha.Seconds) {
	l.t.Helper()
	for end := l.now.Add(seconds); l.now < end; {
		if l.now >= l.RoundEnd() || l.now == 0 {
			require.NoError(l.t, l.Round())
		}
		l.CutRound(l.now + 1)
		l.daemons.stepMigrations()
		require.LessOrEqual(l.t, len(l.guest(migrant).Runs), 1, l.text())
	}
}

// remains describes the configuration of the migrant, and its processes.
func (l *lab) remains() string {
	g := l.cfs.guests[migrant]
	parts := []string{strings.TrimSpace(g.Node + " " + g.lock)}
	for _, name := range l.names {
		if n := l.nodes[name]; n.hasProcess(migrant) {
			parts = append(parts, name+" "+n.lrmEnv.RunState(migrant))
		}
	}
	return strings.Join(parts, ", ")
}

// The states of a migration from node2 to node3.
const (
	inTransfer  = "node2 migrate, node2 running, node3 inmigrate"
	transferred = "node2 migrate, node2 postmigrate, node3 paused"
	configMoved = "node3 migrate, node2 postmigrate, node3 paused"
	resumed     = "node3 migrate, node2 postmigrate, node3 running"
	arrived     = "node3, node3 running"
)

func (l *lab) reach(state string) {
	l.t.Helper()
	for i := 0; l.remains() != state; i++ {
		require.Less(l.t, i, 20, "never %q in\n%s", state, l.text())
		l.pass(1)
	}
}

// requireOneVM checks that the migrant runs where the master has it, with no lock and no other process.
func (l *lab) requireOneVM() {
	l.t.Helper()
	s := l.cfs.manager.ServiceStatus[migrant]
	require.Equal(l.t, fmt.Sprintf("%s, %[1]s running", s.Node), l.remains(), l.text())
	require.True(l.t, s.State == ha.Started && s.Running && s.Guarded, "%+v\n%s", s, l.text())
	for node, lrm := range l.cfs.lrms {
		require.True(l.t, len(lrm.Migrations) == 0 || !l.nodes[node].power, "%s has a record left\n%s", node, l.text())
	}
	l.requireNotInLog("fence confirm")
}

func TestLiveMigration(t *testing.T) {
	t.Run("live migration takes its steps", func(t *testing.T) {
		l := migrating(t, "node2", "node3", ByEvents)
		for _, state := range []string{inTransfer, transferred, configMoved, resumed, arrived} {
			l.reach(state)
		}
		l.pass(60)
		l.requireOneVM()
		l.requireNotInLog("starting service")
		l.requireNotInLog("was interrupted")

		l = migrating(t, "node2", "node3")
		l.pass(100)
		require.Equal(t, arrived, l.remains(), "with daemons that take turns")
	})

	t.Run("power cut in a migration ends with one VM", func(t *testing.T) {
		const restart = "starting service vm:101"
		for _, test := range []struct {
			at, node string
			log      []string // without restart, the guest continues
		}{
			{inTransfer, "node2", []string{"killing the QEMU that it has left here (inmigrate)", restart}},
			{transferred, "node2", []string{"killing the QEMU that it has left here (paused)", restart}},
			{configMoved, "node2", []string{"resuming it", "removed leftover lock 'migrate'"}},
			{resumed, "node2", []string{"removed leftover lock 'migrate'"}},
			{inTransfer, "node3", []string{"not moved (migration error)"}},
			{transferred, "node3", []string{"configuration moved", "got agent lock for node 'node3'", restart}},
			{configMoved, "node3", []string{"got agent lock for node 'node3'", restart}},
			{resumed, "node3", []string{"got agent lock for node 'node3'", restart}},
		} {
			t.Run(test.node+" at "+test.at, func(t *testing.T) {
				l := migrating(t, "node2", "node3", ByEvents)
				l.reach(test.at)
				l.do("power " + test.node + " off")
				l.pass(400)
				l.requireLog(test.log...)
				if test.log[len(test.log)-1] != restart {
					l.requireNotInLog(restart)
				}
				l.requireOneVM()
				l.do("power " + test.node + " on")
				l.pass(200)
				l.requireOneVM()
			})
		}
	})

	t.Run("every fault at every second of a migration", func(t *testing.T) {
		faults := [][2]string{
			{"power %s off", "power %s on"}, {"network %s off", "power %s on"}, {"restart-lrm %s", "power %s on"}, {"reboot %s", "power %s on"},
		}
		ways := [][2]string{{"node2", "node3"}, {"node1", "node3"}, {"node2", "node1"}}
		for _, ends := range ways[:sample.Size(len(ways))] {
			for _, node := range ends {
				for _, fault := range faults {
					for second := range ha.Seconds(11) {
						for _, away := range []ha.Seconds{3, 400} {
							t.Run(fmt.Sprintf("%v %s at %d for %d", ends, fmt.Sprintf(fault[0], node), second, away), func(t *testing.T) {
								l := migrating(t, ends[0], ends[1], ByEvents)
								l.pass(second)
								l.do(fmt.Sprintf(fault[0], node))
								l.pass(away)
								if l.nodes[node].shutdown == "" {
									l.do(fmt.Sprintf(fault[1], node))
								}
								l.pass(400)
								l.requireOneVM()
							})
						}
					}
				}
			}
		}
	})

	t.Run("only a paused QEMU holds the disks", func(t *testing.T) {
		for at, starts := range map[string]bool{inTransfer: true, transferred: false} {
			l := migrating(t, "node2", "node3", ByEvents)
			l.reach(at)
			l.do("power node2 off", "service vm:101 unlock")
			require.NoError(t, agent{l.nodes["node1"].lrmEnv}.Start(migrant, false))
			require.Equal(t, starts, l.nodes["node1"].running[migrant], at)
		}
	})
}
