package playground

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/guest"
	"pveha/internal/ha"
)

func (l *lab) cluster() *ClusterView { return l.play.history.now.last.State }

func TestPoliciesAreShownAndKept(t *testing.T) {
	l := openLab(t, t.TempDir())
	require.NoError(t, l.Step(4))
	require.NotContains(t, l.shown(), "policies")
	l.do("policy add health alive tag=db silence=200", "policy add retry again all=1")
	require.Equal(t, []string{"policy 'alive' applies to nothing: no HA resource has the tag 'db'"}, l.cluster().Policies[0].Notes)

	l.do("service vm:101 configure tags=db;web agent=1", "policy delete again")
	require.Equal(t, []PolicyView{{
		ID: "alive", Type: "health", Applies: []ha.SID{"vm:101"}, Settings: map[string]string{"tag": "db", "silence": "200", "max-restarts": "3"},
	}}, l.cluster().Policies)
	require.Equal(t, map[ha.SID]map[string]string{"vm:101": {"tags": "db;web", "agent": "1"}}, l.cluster().GuestLines)

	require.ErrorContains(t, l.Do([]string{"policy set alive silence=119"}), "minimum value of 120")
	require.ErrorContains(t, l.Do([]string{"policy delete again"}), "no such policy")
	require.NoError(t, l.Step(3))
	require.Empty(t, l.cluster().Halted)
	want := l.shown()
	die(t, l)
	l = openLab(t, l.dir)
	require.Equal(t, want, l.shown())
	l.checkRecording()
}

func TestImportTakesPolicies(t *testing.T) {
	const config = "smbios1: uuid=1\nstartup: order=2\ntags: db\n[old]\nagent: 1\n"
	given := live()
	given["etc/pve/nodes/pve1/qemu-server/100.conf"] = []byte(config)
	given["etc/pve/ha/go-policies.cfg"] = []byte("order: up\n\tservices vm:100@" + guest.ParseTraits([]byte(config)).Mark +
		",ct:200@0123abcd,vm:300@0123abcd\n\nretry: again\n\ttag db\n")
	files, notes, err := Import(given)
	require.NoError(t, err)
	require.Contains(t, notes, "the tag 'db' of policy 'again' is not registered in the given files; here every tag counts")
	require.Contains(t, notes, "the policies know no tags, startup order or agent of ct:200, whose configuration was not given")

	l := openLab(t, t.TempDir())
	require.NoError(t, l.Begin(files))
	require.NoError(t, l.Step(2))
	die(t, l)
	shown := openLab(t, l.dir).cluster()
	require.Equal(t, []ha.SID{"ct:200", "vm:100"}, shown.Policies[0].Applies, "vm:300 is another guest")
	require.Equal(t, []ha.SID{"vm:100"}, shown.Policies[1].Applies)
	require.Equal(t, map[string]string{"startup": "order=2", "tags": "db"}, shown.GuestLines["vm:100"])
}

func TestSpreadPolicyForASimulatedPool(t *testing.T) {
	l := openLab(t, t.TempDir())
	require.NoError(t, l.Step(4))
	l.do("service vm:101 configure pool=web", "service vm:102 configure pool=web", "policy add spread apart pool=web")
	require.Equal(t, []PolicyView{{
		ID: "apart", Type: "spread", Applies: []ha.SID{"vm:101", "vm:102"}, Settings: map[string]string{"pool": "web"},
	}}, l.cluster().Policies)
}
