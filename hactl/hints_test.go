package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// NarrowTerminal is for the tests outside this package.
var NarrowTerminal = narrow{}

// NewMemory returns a cluster that accepts writes.
func NewMemory() *Memory { return lab() }

func TestUnknownCommandShowsTheOverviewOnATerminal(t *testing.T) {
	m := lab()
	typed, piped := m.callIn(t.Context(), Stdio{Terminal: narrow{}}, "disarm-ha"), m.call("disarm-ha")
	require.Equal(t, piped.exit, typed.exit)
	require.Contains(t, typed.stderr, program.Overview())
	require.Contains(t, typed.stderr, "Did you mean 'crm-command disarm-ha'?")
	require.NotContains(t, piped.stderr, program.Overview())
}

func TestShortRulesSetIsNotHandedOver(t *testing.T) {
	unknown, _ := unknownCall(strings.Fields("rules set db --nodes node1"))
	require.False(t, unknown)
}

func TestPolicyThatTakesASettingAwayIsWarnedOf(t *testing.T) {
	const warning = "policy 'alive' does not give 'move-after' to vm:100"
	m := lab()
	m.Files[policyFile] = "health: alive\n\tall 1\n\nhealth: crashes\n\tservices vm:100\n\tmax-crashes 3\n"
	require.Contains(t, m.must(t, "policy set alive --move-after 30").stderr, warning)
	require.Contains(t, m.must(t, "policy set crashes --max-crashes 4").stderr, warning)
	require.Contains(t, m.call("doctor", "--all").stdout, warning)
	require.NotContains(t, m.must(t, "policy set crashes --move-after 0").stderr, warning)
}
