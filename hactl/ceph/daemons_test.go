package ceph_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

func TestRunning(t *testing.T) {
	for name, c := range map[string]struct {
		recording, node string
		want            []string
	}{
		"short and long host names": {"healthy", "n3", []string{"osd.2", "osd.3", "mon.n3"}},
		"one manager":               {"healthy", "n1", []string{"osd.0", "mon.n1", "mgr.n1"}},
		"the other manager":         {"healthy", "n2", []string{"osd.1", "mon.n2", "mgr.n2"}},
		"no daemons":                {"healthy", "n4", nil},
		"the start of a name":       {"healthy", "n", nil},
		"OSD down":                  {"osd-down", "n3", []string{"osd.2", "mon.n3"}},
		"monitor down":              {"monitor-down", "n2", []string{"osd.1", "mgr.n2"}},
		"manager down":              {"no-manager", "n1", []string{"osd.0", "mon.n1"}},
		"active metadata server":    {"two-metadata-servers", "n3", []string{"osd.2", "osd.3", "mon.n3", "mds.n3"}},
		"standby metadata server":   {"two-metadata-servers", "n1", []string{"osd.0", "mon.n1", "mds.n1", "mgr.n1"}},
	} {
		t.Run(name, func(t *testing.T) {
			running, err := load(t, c.recording).client().Running(t.Context(), c.node)
			require.NoError(t, err)
			require.Equal(t, c.want, running.Names())
			require.Equal(t, c.want == nil, running.Empty())
		})
	}
}

func TestMissing(t *testing.T) {
	before := ceph.Daemons{OSDs: []int{2, 3}, Monitors: []string{"a"}, MetadataServers: []string{"a"}, Managers: []string{"a"}}
	now := ceph.Daemons{OSDs: []int{3, 4}, Monitors: []string{"a"}}
	require.Equal(t, []string{"osd.2", "mds.a", "mgr.a"}, before.Missing(now))
	require.Empty(t, before.Missing(before))
}
