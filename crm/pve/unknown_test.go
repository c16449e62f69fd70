package pve_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

// After the update of another node, files may hold properties that this master does not
// know. It moves no guest because of them, logs that, and keeps their lines when it changes a
// file.
func TestMasterNeitherObeysNorLosesWhatItDoesNotUnderstand(t *testing.T) {
	const resources = "# two guests\nvm: 101\n\tauto-rebalance 0\n\tzzz 1\n\nct: 102\n\tstate stopped\n\tzzz 1\n\n"
	const rules = "node-affinity: away\n\tnodes node2\n\tresources vm:101\n\tstrict 1\n"
	for name, test := range map[string]struct {
		line  string // of the rule
		moves bool
	}{
		"rule that is understood":   {"", true},
		"unknown property":          {"\tzzz 1\n", false},
		"unknown value of affinity": {"\taffinity sometimes\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := nodes.New(t)
			files := w.Cluster.Node("node1")
			write := func(name, text string) { require.NoError(t, files.Replace(name, []byte(text)), name) }
			require.NoError(t, files.Unlink(store.GroupsFile))
			write(store.ResourcesFile, resources)
			write(store.RulesFile, rules+test.line)
			write(store.DatacenterFile, "crs: ha=static,zzz=1\n")
			for _, node := range w.Nodes() {
				status := ha.LRMStatus{Mode: ha.ModeActive, State: ha.LRMWaitForAgentLock, Timestamp: ha.Epoch(nodes.Epoch.Unix())}
				write(store.LRMStatusFile(node), string(status.Encode()))
			}

			master := crm.New(w.CRM("node1"), crm.Config{})
			rounds := func(until func() bool) {
				for n := 0; n < 8; {
					if master.State() == ha.CRMMaster { // no other daemon answers its sync barrier, so that takes a while
						n++
					}
					alive, err := master.Iterate()
					require.NoError(t, err)
					require.True(t, alive)
					if until() {
						return
					}
				}
			}
			moved := func() bool { return w.Log.Has("migrate service 'vm:101' to node 'node2'") }
			rounds(moved)
			require.Equal(t, test.moves, moved(), w.Log.Texts())
			require.Equal(t, !test.moves, w.Log.Has("rule 'away' is not applied: "), w.Log.Texts())
			scheduling, err := w.CRM("node1").Scheduling()
			require.NoError(t, err)
			require.Equal(t, placement.SchedulerStatic, scheduling.Mode)

			if test.moves {
				return // a guest that is moving accepts no command
			}
			w.Queue("stop vm:101 0")
			want := strings.Replace(resources, "\tzzz 1\n", "\tstate stopped\n\tzzz 1\n", 1)
			rounds(func() bool {
				got, err := files.Read(store.ResourcesFile)
				require.NoError(t, err)
				return string(got) == want
			})
			got, err := files.Read(store.ResourcesFile)
			require.NoError(t, err)
			require.Equal(t, want, string(got))
		})
	}
}

// The file of groups is removed after they were converted to rules, unless it contains
// something that rules cannot express.
func TestGroupsWithCommentsAreKeptAside(t *testing.T) {
	w := nodes.New(t)
	files := w.Cluster.Node("node1")
	for text, kept := range map[string]bool{"group: g1\n\tnodes node1\n\n": false, "# the new ones\ngroup: g1\n\tnodes node1\n\n": true} {
		require.NoError(t, files.Replace(store.GroupsFile, []byte(text)))
		require.NoError(t, w.CRM("node1").DeleteGroups())
		_, err := files.Read(store.GroupsFile)
		require.ErrorIs(t, err, syscall.ENOENT)
		old, err := files.Read(store.GroupsFile + ".old")
		if !kept {
			require.ErrorIs(t, err, syscall.ENOENT)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, text, string(old))
		require.NoError(t, files.Unlink(store.GroupsFile+".old"))
	}
}
