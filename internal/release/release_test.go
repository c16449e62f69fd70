package release

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFeaturesOfNodes(t *testing.T) {
	c := Cluster{
		"old": {Manager: "8.4.14"}, "ours": {Manager: "8.4.14", Daemons: "5.2.5"},
		"mid": {Manager: "9.1.14"}, "new": {Manager: "9.2.11"}, "mute": {},
	}
	for name, test := range map[string]struct {
		feature Feature
		lack    []string
	}{
		"rules":      {Rules, []string{"old", "ours"}},
		"disarm":     {Disarm, []string{"old"}}, // only the daemons have to support it
		"exemption":  {Exemption, []string{"old", "ours"}},
		"percentage": {Percent, []string{"old", "ours"}},
		"avoidance":  {Avoidance, []string{"mid", "old", "ours"}},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, test.lack, c.Lack(test.feature))
			require.False(t, c.Know(test.feature))
			require.True(t, Cluster{"a": c["new"], "b": {Manager: "9.2.6"}}.Know(test.feature))
			require.False(t, Cluster{"a": {}}.Know(test.feature), "what is not known is not relied on")
			require.Empty(t, Cluster{"a": {}}.Lack(test.feature), "nor held against the node")
		})
	}
	require.Equal(t, "disarm-ha came with pve-manager 9.1.7, and the release of node 'mute' is not known, node 'old' has pve-manager 8.4.14",
		c.Unsupported(Disarm))
	require.Empty(t, Cluster{"new": c["new"]}.Unsupported(Disarm))
	require.Equal(t, "affinity rules came with pve-manager 9.0.0~16, and node 'old' has pve-manager 8.4.14: as master it places resources without any rule",
		Cluster{"old": c["old"]}.Warning(Rules))
	require.Empty(t, Cluster{"new": c["new"]}.Warning(Rules))
}

func TestNodeByWhatItPublishes(t *testing.T) {
	require.Equal(t, Node{Manager: "9.1.6"}, Of([]byte(`{"release":"9.1","version":"9.1.6","repoid":"x"}`+"\x00"), ""))
	for _, value := range []string{"", "\x00", "9.1.6", `{"version":9}`, `{"version":"9.1`} {
		require.Equal(t, Node{Daemons: "5.2.5"}, Of([]byte(value), "5.2.5"), value)
	}
}

// These files name the release that pve-ha-go is equal to.
func TestDocumentsNameTheRelease(t *testing.T) {
	for _, name := range []string{"README.md", "ARCHITECTURE.md", "docs/tasks/upgrade.md", "docs/reference/differences.md", "packaging/man/pve-ha-switch.8"} {
		raw, err := os.ReadFile("../../" + name)
		require.NoError(t, err)
		text := strings.ReplaceAll(string(raw), `\-`, "-")
		require.Contains(t, text, "pve-ha-manager "+Equal, name)
		if name == "README.md" {
			require.Contains(t, text, Compared, name)
		}
	}
}
