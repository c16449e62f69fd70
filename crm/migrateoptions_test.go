package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/release"
)

const (
	bothOptions  ha.MigrateOptions = `{"skip-config-check":1,"with-conntrack-state":1}`
	moveWithBoth                   = `{"node":"node2","options":` + string(bothOptions) + `,"sid":"vm:1","task":"migrate"}`
)

func TestOptionsReachTheOrderOfEachServiceThatKnowsThem(t *testing.T) {
	f, m := managing(t, map[ha.SID]*ha.ServiceStatus{"vm:1": started("node1"), "vm:2": started("node1"), "ct:3": started("node1")})
	f.rules = "resource-affinity: together\n\tresources vm:1,vm:2,ct:3\n\taffinity positive\n"
	f.commands = moveWithBoth
	f.rounds(t, m, 1)
	for sid, want := range map[ha.SID]ha.MigrateOptions{"vm:1": bothOptions, "vm:2": bothOptions, "ct:3": `{"skip-config-check":1}`} {
		require.Equal(t, want, f.manager.ServiceStatus[sid].MigrateOptions, sid)
	}
	f.report("node1", m.entries()["vm:1"].UID, ha.ExitError)
	f.rounds(t, m, 3)
	require.Empty(t, f.manager.ServiceStatus["vm:1"].MigrateOptions, "they go with the order")
}

// releases is a cluster in which node3 has the given packages.
type releases struct {
	*fake
	node3 release.Node
}

func (r releases) NodeRelease(node string) (release.Node, error) {
	if node == "node3" {
		return r.node3, nil
	}
	return release.Node{Daemons: release.Equal}, nil
}

func TestWaitingMove(t *testing.T) {
	t.Run("waiting move is written as every node can read it", func(t *testing.T) {
		const three, two = `"cmd":["migrate","node2",` + string(bothOptions) + `]`, `"cmd":["migrate","node2"]`
		for node3, want := range map[release.Node]string{
			{Manager: "9.3.1"}:                          three,
			{Manager: "8.4.14"}:                         three,
			{Manager: "8.4.14", Daemons: release.Equal}: three,
			{Manager: "9.3.1", Daemons: "5.2.5"}:        two,
			{Manager: "9.3.1", MayBeNative: true}:       two,
		} {
			f := inheriting(t, "", `{"node":"node1","state":"migrate","target":"node3","uid":"u"}`)
			m, err := newMaster(releases{f, node3}, f.config())
			require.NoError(t, err)
			f.commands = moveWithBoth
			f.rounds(t, m, 2)
			require.Contains(t, string(f.manager.Encode()), want, node3)
			require.Equal(t, bothOptions, m.entries()["vm:1"].CmdOptions, "the master has them in any case")
		}
	})

	t.Run("waiting move of another master is carried out", func(t *testing.T) {
		for third, want := range map[string]ha.MigrateOptions{"": "", ",{}": "", ",null": "", "," + string(bothOptions): bothOptions} {
			f := inheriting(t, "", `{"node":"node1","state":"started","uid":"u","cmd":["migrate","node2"`+third+`]}`)
			f.rounds(t, f.master(t), 1)
			s := f.manager.ServiceStatus["vm:1"]
			require.Equal(t, &ha.ServiceStatus{State: ha.Migrate, Node: "node1", Target: "node2", UID: s.UID, MigrateOptions: want}, s)
		}
	})
}
