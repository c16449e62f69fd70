package contract

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// bg is the context of calls without a time limit.
var bg = context.Background()

// FSClause is one test of a cluster file system and its client.
type FSClause struct {
	Name  string
	Needs []Condition
	Check func(t testing.TB, w FSWorld)
}

// FSContract returns all clauses. Each runs in a new world.
func FSContract() []FSClause {
	return slices.Concat(fsLockClauses, fsLockFaultClauses, fsDomainClauses, fsFileClauses, fsFaultClauses, fsGuestClauses, fsViewClauses, storeClauses)
}

// RunFS runs all clauses with the cluster file system of a world.
func RunFS(t *testing.T, newWorld func(t *testing.T) FSWorld) {
	for _, c := range FSContract() {
		t.Run(c.Name, func(t *testing.T) {
			w := newWorld(t)
			if missing := lacking(w.Lacks(), c.Needs); len(missing) > 0 {
				t.Run("cannot be checked here", func(t *testing.T) { requireUnsupportedByFS(t, w, missing) })
				return
			}
			c.Check(t, w)
		})
	}
	t.Run("what the world lacks", func(t *testing.T) {
		for c, reason := range newWorld(t).Lacks() {
			require.Contains(t, fsConditions, c)
			require.NotEmpty(t, reason, "why can it not be: %s", c)
		}
	})
}

// fsProbes use the features that are conditions but cannot be set.
var fsProbes = map[Condition]func(w FSWorld, f FS) error{
	Domains: func(w FSWorld, f FS) error {
		return f.Domain(bg, w.Names().Domain, nil, func(context.Context) error { return nil })
	},
	Dirs: func(_ FSWorld, f FS) error {
		_, err := f.List(bg, ".")
		return err
	},
	Counters: func(_ FSWorld, f FS) error {
		_, err := f.Versions(bg)
		return err
	},
	WholeStore: func(_ FSWorld, f FS) error {
		if _, whole := f.(storeFS); !whole {
			return errors.ErrUnsupported
		}
		return nil
	},
	GuestFiles: func(w FSWorld, f FS) error {
		return f.Write(bg, store.GuestFile(w.Nodes()[0], store.GuestQemu, w.Names().NoGuest), nil)
	},
}

// requireUnsupportedByFS checks that the world really does not support these conditions.
func requireUnsupportedByFS(t testing.TB, w FSWorld, missing []Condition) {
	t.Helper()
	node := w.Nodes()[0]
	for _, c := range missing {
		var err error
		if probe := fsProbes[c]; probe != nil {
			err = probe(w, w.FS(node))
		} else {
			err = w.Set(c, node, true)
		}
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("the world says it lacks %q (%s), but the answer is not errors.ErrUnsupported: %v", c, w.Lacks()[c], err)
			continue
		}
		t.Logf("no %q: %s", c, w.Lacks()[c])
	}
}

// settles waits until holds returns true: the kernel caches values for up to a second,
// and groups take time to form.
func settles(t testing.TB, w FSWorld, holds func() bool, what string) {
	t.Helper()
	for range graceTries {
		if holds() {
			return
		}
		w.Advance(1)
	}
	require.True(t, holds(), what)
}

func setFS(t testing.TB, w FSWorld, c Condition, node string) {
	t.Helper()
	require.NoError(t, w.Set(c, node, true))
}

func restoreFS(t testing.TB, w FSWorld, c Condition, node string) {
	t.Helper()
	require.NoError(t, w.Set(c, node, false))
}
