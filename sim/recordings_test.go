package sim

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
	"pveha/testbed/kit/sample"
)

// unprovable are recordings in which a node does something it must not do, with the
// reason why this cannot be avoided yet.
var unprovable = map[string]string{
	"rnd-01334-plain": "a guest that runs on a node without lock and watchdog becomes a service while the node is cut off," +
		" and the free lock is taken for the death of the node",
}

// In no recording may a node run a guest that also runs on another node, or take a
// guest from a node that is not known to be dead. In some recordings the Perl stack
// does this.
func TestRecordingsKeepGuestsSafe(t *testing.T) {
	cases := sample.Of(golden.Cases(t, "../compat/testdata"), slices.Collect(maps.Keys(unprovable))...)
	var mu sync.Mutex
	unsafe := map[ha.Stack]int{}
	t.Run("all", func(t *testing.T) {
		const parts = 4
		for part := range parts {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				for i := part; i < len(cases); i += parts {
					for _, stack := range []ha.Stack{ha.Native, ha.Perl} {
						wrong := wrongIn(t, cases[i].Name, cases[i].Files, stack)
						if wrong == nil {
							continue
						}
						if stack == ha.Native && unprovable[cases[i].Name] == "" {
							t.Errorf("%s: %v", cases[i].Name, wrong)
						}
						mu.Lock()
						unsafe[stack]++
						mu.Unlock()
					}
				}
			})
		}
	})
	require.Equal(t, len(unprovable), unsafe[ha.Native], "one is safe now, or another is not")
	require.Greater(t, unsafe[ha.Perl], len(unprovable), "the guard sees little")
	t.Logf("%d of %d recordings are unsafe with the Perl stack", unsafe[ha.Perl], len(cases))
}

// wrongIn runs a scenario with a guard and returns the first error.
func wrongIn(t *testing.T, name string, f map[string][]byte, stack ha.Stack) error {
	t.Helper()
	s, err := Parse(name, f)
	require.NoError(t, err)
	g := &guard{cut: map[string]bool{}}
	g.Cluster, err = New(s, Options{Stack: stack, OnLine: g.line})
	require.NoError(t, err)
	for done := false; !done; {
		done, err = g.Loop()
		g.look()
		if err != nil {
			break // the Perl stack's simulator aborts
		}
	}
	return errors.Join(g.wrong...)
}
