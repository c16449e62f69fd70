package simulator

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
	"pveha/testbed/kit/sample"
)

// addedOnCutOffNode is the recording in which a running guest becomes a service while its node
// is cut off. Every sample has it.
const addedOnCutOffNode = "rnd-01334-plain"

// In no recording may a node run a guest that also runs on another node, or take a
// guest from a node that is not known to be dead. In some recordings the Perl stack
// does this.
func TestRecordingsKeepGuestsSafe(t *testing.T) {
	cases := sample.Of(golden.Cases(t, "../compat/testdata"), addedOnCutOffNode)
	var unsafe atomic.Int64
	t.Run("all", func(t *testing.T) {
		const parts = 4
		for part := range parts {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				for i := part; i < len(cases); i += parts {
					if wrong := wrongIn(t, cases[i].Name, cases[i].Files, nil); wrong != nil {
						t.Errorf("%s: %v", cases[i].Name, wrong)
					}
					if wrongIn(t, cases[i].Name, cases[i].Files, reference) != nil {
						unsafe.Add(1)
					}
				}
			})
		}
	})
	require.Greater(t, unsafe.Load(), int64(1), "the guard sees little")
	t.Logf("%d of %d recordings are unsafe with the Perl stack", unsafe.Load(), len(cases))
}

// wrongIn runs a scenario with the safety checks and returns the first error.
func wrongIn(t *testing.T, name string, f map[string][]byte, perl func() Daemons) error {
	t.Helper()
	s, err := Parse(name, f)
	require.NoError(t, err)
	g := &safetyChecker{cut: map[string]bool{}}
	g.Cluster, err = New(s, Options{Perl: perl, OnLine: g.line})
	require.NoError(t, err)
	for done := false; !done; {
		done, err = g.Loop()
		g.check()
		if err != nil {
			break // the Perl stack's simulator aborts
		}
	}
	return errors.Join(g.wrong...)
}
