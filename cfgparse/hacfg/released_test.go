package hacfg_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

func TestReleasedFenceOptions(t *testing.T) {
	released.Files(t, "fence-options.cfg", func(t *testing.T, stored []byte) {
		got, problems := hacfg.ParseFenceOptions("fence-options.cfg", stored)
		require.Empty(t, problems)
		want := hacfg.DefaultFenceOptions()
		want.Delay, want.Timeout, want.Retries, want.BootDelay = 10, 45, 1, 600
		want.DelayGiven = true
		want.PowerOn, want.Promises = false, false
		require.Equal(t, want, got)
	})
}

func TestReleasedIsolationOptions(t *testing.T) {
	released.Files(t, "fence-options-isolation.cfg", func(t *testing.T, stored []byte) {
		got, problems := hacfg.ParseFenceOptions("fence-options.cfg", stored)
		require.Empty(t, problems)
		require.True(t, got.StartAlone)
		require.Equal(t, ha.IsolationPolicy{Stop: true, StopTime: 15, ResetAfter: 30 * 60}, got.Isolation)
	})
}

func TestReleasedPolicies(t *testing.T) {
	released.Files(t, "go-policies.cfg", func(t *testing.T, stored []byte) {
		file, problems := hacfg.ParsePolicies("go-policies.cfg", stored)
		require.Empty(t, problems)
		var got []string
		for _, p := range file.List {
			_, why := p.Unusable()
			require.NoError(t, why, p.ID)
			for _, s := range slices.Concat(p.Scope(), p.Settings()) {
				got = append(got, fmt.Sprintf("%s %s: %s", p.Type, p.ID, s))
			}
			require.Equal(t, p.ID == "again", p.Disabled, p.ID)
		}
		require.Subset(t, got, []string{
			"order shop: services ct:200,vm:101", "order shop: after vm:100", "order shop: ready agent", "order shop: timeout 90",
			"order rest: all 1", "order rest: ready running",
			"health alive: tag prod", "health alive: silence 200", "health alive: max-restarts 2",
			"health alive: command curl -f 'localhost/up?a=1%20' # ok",
			"retry again: all 1", "retry again: pause 30", "retry again: max-pause 600", "retry again: tries 4",
		})
		require.Equal(t, []hacfg.Named{{SID: "vm:100", Mark: "54efd818"}}, file.Lookup("shop").After)
		require.Equal(t, "café: after the database, 100%", file.Lookup("shop").Comment)
		again, err := file.Write()
		require.NoError(t, err)
		require.Subset(t, released.Lines(again), released.Lines(stored))
	})
}

func TestReleasedMoveAfter(t *testing.T) {
	released.Files(t, "go-policies-units.cfg", func(t *testing.T, stored []byte) {
		file, problems := hacfg.ParsePolicies("go-policies.cfg", stored)
		require.Empty(t, problems)
		page := file.Lookup("page")
		require.Equal(t, new(ha.Seconds(20)), page.MoveAfter)
		require.Equal(t, []string{"eth0", "bond0.7"}, page.Interfaces)
		require.Equal(t, []string{"/srv/www", "/srv/data"}, page.Mounts)
		require.Equal(t, new(ha.Seconds(0)), file.Lookup("stay").MoveAfter)
		again, err := file.Write()
		require.NoError(t, err)
		require.Subset(t, released.Lines(again), released.Lines(stored))
	})
}

func TestReleasedSpreadAndPools(t *testing.T) {
	released.Files(t, "go-policies-pools.cfg", func(t *testing.T, stored []byte) {
		file, problems := hacfg.ParsePolicies("go-policies.cfg", stored)
		require.Empty(t, problems)
		var got []string
		for _, p := range file.List {
			_, why := p.Unusable()
			require.NoError(t, why, p.ID)
			for _, s := range p.Scope() {
				got = append(got, fmt.Sprintf("%s %s: %s", p.Type, p.ID, s))
			}
		}
		require.ElementsMatch(t, []string{"spread web: pool shop/web", "spread pair: services vm:100,vm:101", "retry again: pool shop"}, got)
		again, err := file.Write()
		require.NoError(t, err)
		require.Subset(t, released.Lines(again), released.Lines(stored))
	})
}
