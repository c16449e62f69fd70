package ceph_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

var (
	// In the recordings of losses, the pool "rbd" has size 3 and the pool "scratch" size 2. Both have min_size 2.
	onRBD     = ceph.Storage{Pools: []string{"rbd"}}
	onScratch = ceph.Storage{Pools: []string{"rbd", "scratch"}}
	onCephFS  = ceph.Storage{IsCephFS: true}
)

// impactOf returns the impact of the loss of the nodes on one storage.
func impactOf(t *testing.T, client ceph.Client, storage ceph.Storage, nodes ...string) ceph.Impact {
	t.Helper()
	return client.Losses(t.Context(), map[string]ceph.Storage{"s": storage}, [][]string{nodes})[0]["s"]
}

func TestLosses(t *testing.T) {
	const restore = "OSDs that are down"
	for name, c := range map[string]struct {
		recording       string
		storage         ceph.Storage
		nodes           string
		failure, advice string
	}{
		"three copies":             {"healthy", onRBD, "n3", "", ""},
		"compute node":             {"healthy", onScratch, "n4", "", ""},
		"two copies":               {"healthy", onScratch, "n3", "pool 'scratch' (size 2, min_size 2)", "'ceph osd pool set scratch size 3'"},
		"OSD down elsewhere":       {"osd-down", onRBD, "n1", "pool 'rbd' (size 3, min_size 2)", restore},
		"OSD down on the node":     {"osd-down", onRBD, "n2", "", ""},
		"recovery elsewhere":       {"recovering", onRBD, "n1", "Ceph cannot spare osd.0 (unsafe to stop", restore},
		"recovery on the node":     {"recovering", onRBD, "n2", "", ""},
		"monitor down elsewhere":   {"monitor-down", onRBD, "n1", "Ceph cannot spare mon.n1 (not enough monitors", "monitors that are down"},
		"monitor down on the node": {"monitor-down", onRBD, "n2", "", ""},
		"only metadata server":     {"one-metadata-server", onCephFS, "n3", "Ceph cannot spare mds.n3", "standby"},
		"RBD beside it":            {"one-metadata-server", onRBD, "n3", "", ""},
		"standby metadata server":  {"two-metadata-servers", onCephFS, "n3", "", ""},
		"two nodes":                {"healthy", onRBD, "n1 n2", "too few copies", "CRUSH rule"},
	} {
		t.Run(name, func(t *testing.T) {
			impact := impactOf(t, load(t, "loss-"+c.recording).client(), c.storage, strings.Fields(c.nodes)...)
			if c.failure == "" {
				require.Zero(t, impact)
				return
			}
			require.Contains(t, impact.Failure, c.failure)
			require.Contains(t, impact.Advice, c.advice)
		})
	}
}

func TestCallsForLossesDoNotGrowWithTheCluster(t *testing.T) {
	for _, name := range []string{"loss-healthy", "loss-osd-down"} {
		r := load(t, name)
		var calls atomic.Int32
		client := ceph.Client{Run: func(ctx context.Context, args []string) (ceph.Reply, error) {
			calls.Add(1)
			return r.run(ctx, args)
		}}
		client.Losses(t.Context(), map[string]ceph.Storage{"a": onRBD, "b": onScratch}, [][]string{{"n1"}, {"n2"}, {"n3"}, {"n4"}})
		require.EqualValues(t, 4, calls.Load(), name)
	}
}

func TestOutdatedGroupsDoNotHideAnOSDThatIsDown(t *testing.T) {
	const groups = "pg dump pgs_brief" + asJSON
	r := load(t, "loss-osd-down")
	r[groups] = load(t, "loss-healthy")[groups]
	require.Contains(t, impactOf(t, r.client(), onRBD, "n1").Failure, "too few copies")
}

func TestRefusalForAnotherPoolIsIgnored(t *testing.T) {
	r := load(t, "loss-recovering")
	r.edit("osd ok-to-stop 0", func(string) string { return `{"ok_to_stop":false,"bad_become_inactive":["77.0"]}` })
	require.Zero(t, impactOf(t, r.client(), onRBD, "n1"))

	r.edit("osd ok-to-stop 0", func(string) string { return "" })
	require.NotEmpty(t, impactOf(t, r.client(), onRBD, "n1").Failure, "it may be about any pool")
}

func TestLossesAreUnknownWithoutEvidence(t *testing.T) {
	replace := func(old, replacement string) func(recording) {
		return func(r recording) {
			r.edit("pg dump pgs_brief", func(text string) string { return strings.ReplaceAll(text, old, replacement) })
		}
	}
	changes := map[string]func(recording){
		"not active":       replace("active+clean", "down"),
		"still collecting": replace(`"pg_ready":true`, `"pg_ready":false`),
	}
	for _, call := range slices.Sorted(maps.Keys(load(t, "loss-healthy"))) {
		changes[strings.TrimSuffix(call, asJSON)] = func(r recording) { r[call] = ceph.Reply{Stdout: "{}"} }
	}
	for reason, change := range changes {
		r := load(t, "loss-healthy")
		change(r)
		impact := impactOf(t, r.client(), onRBD, "n1")
		require.Empty(t, impact.Failure, reason)
		require.Contains(t, impact.Doubt, reason)
		require.Contains(t, impact.Doubt, "Ceph")
	}
}

func TestAllLossesShareOneTimeLimit(t *testing.T) {
	r := load(t, "loss-recovering")
	synctest.Test(t, func(t *testing.T) {
		slow := ceph.Client{Run: func(ctx context.Context, args []string) (ceph.Reply, error) {
			select {
			case <-ctx.Done():
				return ceph.Reply{}, ctx.Err()
			case <-time.After(4 * time.Second):
				return r.run(ctx, args)
			}
		}}
		began := time.Now()
		impacts := slow.Losses(t.Context(), map[string]ceph.Storage{"s": onRBD}, [][]string{{"n1"}, {"n3"}})
		require.Equal(t, 6*time.Second, time.Since(began))
		unknown := map[string]ceph.Impact{"s": {Doubt: "Ceph has not answered within 6 s"}}
		require.Equal(t, []map[string]ceph.Impact{unknown, unknown}, impacts)
	})
}
