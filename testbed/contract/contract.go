package contract

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Clause is one test of an environment.
type Clause struct {
	Name  string
	Needs []Condition // conditions that the world must support
	Check func(t testing.TB, w World)
}

// Contract returns all clauses. Each runs in a new world.
func Contract() []Clause {
	return slices.Concat(lockClauses, agentLockClauses, earlyLockClauses, statusClauses, commandClauses, serviceClauses,
		ruleClauses, recoveryClauses, nodeClauses, faultClauses, watchdogClauses, clockClauses)
}

// Run runs all clauses with the environments of a world.
func Run(t *testing.T, newWorld func(t *testing.T) World) {
	for _, c := range Contract() {
		t.Run(c.Name, func(t *testing.T) {
			w := newWorld(t)
			if missing := lacking(w.Lacks(), c.Needs); len(missing) > 0 {
				t.Run("cannot be checked here", func(t *testing.T) { requireUnsupported(t, w, missing) })
				return
			}
			c.Check(t, w)
		})
	}
	t.Run("what the world lacks", func(t *testing.T) {
		w := newWorld(t)
		for c, reason := range w.Lacks() {
			require.Contains(t, conditions, c)
			require.NotEmpty(t, reason, "why can it not be: %s", c)
		}
	})
}

// lacking returns the needed conditions that a world does not support.
func lacking(lacks map[Condition]string, needs []Condition) []Condition {
	return slices.DeleteFunc(slices.Clone(needs), func(n Condition) bool {
		_, lacking := lacks[n]
		return !lacking
	})
}

// requireUnsupported checks that the world really does not support these conditions. Otherwise the
// clause must not be skipped.
func requireUnsupported(t testing.TB, w World, missing []Condition) {
	t.Helper()
	for _, c := range missing {
		var err error
		if c == Reset {
			_, err = w.Resets(w.Nodes()[0])
		} else {
			err = w.Set(c, w.Nodes()[0], true)
		}
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("the world says it lacks %q (%s), but the answer is not errors.ErrUnsupported: %v",
				c, w.Lacks()[c], err)
			continue
		}
		t.Logf("no %q: %s", c, w.Lacks()[c])
	}
}

// set puts a node into a condition.
func set(t testing.TB, w World, c Condition, node string) {
	t.Helper()
	require.NoError(t, w.Set(c, node, true))
	beginRounds(w)
}

// restore ends a condition of a node.
func restore(t testing.TB, w World, c Condition, node string) {
	t.Helper()
	require.NoError(t, w.Set(c, node, false))
	beginRounds(w)
}
