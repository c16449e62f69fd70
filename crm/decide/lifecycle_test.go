package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/testbed/kit/golden"
)

func TestLifecycleTableIsSound(t *testing.T) {
	seen := map[[2]ha.ServiceState]bool{}
	for _, e := range Lifecycle {
		key := [2]ha.ServiceState{e.From, e.To}
		require.Falsef(t, seen[key], "%s to %s stands twice", e.From, e.To)
		seen[key] = true
		require.NotEqual(t, e.From, e.To)
		require.NotEmptyf(t, e.Why, "%s to %s has no reason", e.From, e.To)
		if e.From != "" {
			require.Contains(t, ha.ServiceStates, e.From)
		}
		require.Contains(t, ha.ServiceStates, e.To)
	}
	for _, s := range ha.ServiceStates {
		require.Truef(t, slices.ContainsFunc(Lifecycle, func(e Edge) bool { return e.To == s }),
			"no way into %s", s)
		require.Truef(t, slices.ContainsFunc(Lifecycle, func(e Edge) bool { return e.From == s }),
			"no way out of %s", s)
	}
}

func TestUndeclaredChangeIsRefused(t *testing.T) {
	s := &ha.ServiceStatus{State: ha.Stopped, Node: "node1", UID: "old"}
	err := (&service{round: &round{}, ServiceStatus: s, sid: "vm:100"}).enter(ha.ServiceStatus{State: ha.Recovery, Node: "node1"})
	require.EqualError(t, err, "service 'vm:100' must not change from 'stopped' to 'recovery'")
	require.Equal(t, &ha.ServiceStatus{State: ha.Stopped, Node: "node1", UID: "old"}, s)
}

// The diagram in README.md is generated from the table. The flag -update
// writes it.
func TestLifecycleDiagram(t *testing.T) {
	golden.Section(t, "README.md", "lifecycle", diagram())
}

// diagram draws the lifecycle in Mermaid and lists the reasons.
func diagram() string {
	var b strings.Builder
	b.WriteString("```mermaid\nstateDiagram-v2\n")
	for _, e := range Lifecycle {
		from := string(e.From)
		if from == "" {
			from = "[*]"
		}
		fmt.Fprintf(&b, "    %s --> %s\n", from, e.To)
	}
	b.WriteString("```\n\n| from | to | when |\n|---|---|---|\n")
	for _, e := range Lifecycle {
		from := string(e.From)
		if from == "" {
			from = "(new)"
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", from, e.To, platform.Text(e.Why))
	}
	return b.String()
}
