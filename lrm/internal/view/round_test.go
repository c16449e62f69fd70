package view_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/view"
)

func TestRoundView(t *testing.T) {
	t.Run("mode follows the status that was read last", func(t *testing.T) {
		n := lrmtest.New()
		require.Equal(t, ha.ModeActive, n.Round.Mode)
		n.Manager.NodeRequest = map[string]ha.NodeRequest{lrmtest.Here: {Maintenance: true}}
		require.True(t, n.Round.Reload())
		require.Equal(t, ha.ModeMaintenance, n.Round.Mode)

		n.Manager.Disarm, n.ReadErr = &ha.Disarm{}, errors.New("away")
		require.False(t, n.Round.Reload())
		require.True(t, n.Round.ReadFailed)
		require.Equal(t, ha.ModeMaintenance, n.Round.Mode)
		n.ReadErr = nil
		require.True(t, n.Round.Reload())
		require.Equal(t, ha.ModeDisarm, n.Round.Mode, "a disarm comes first")
	})

	t.Run("only a full round repeats a complaint", func(t *testing.T) {
		n := lrmtest.New()
		for _, full := range []bool{true, false, false, true} {
			n.Round.Begin(full, true)
			n.Round.LogProblem(ha.LevelErr, "", "broken")
		}
		require.Equal(t, []string{"broken", "broken"}, n.Lines)
	})

	t.Run("service on its way concerns its target", func(t *testing.T) {
		n := lrmtest.New()
		s := n.Assign("vm:100", ha.Migrate, "a")
		s.Node = lrmtest.Elsewhere
		n.Round.Reload()
		require.False(t, n.Round.HasServices())
		s.Target = lrmtest.Here
		n.Round.Reload()
		require.True(t, n.Round.HasServices() && n.Round.ExpectsRunningVM() && n.Round.DefersDisarm())
		require.Empty(t, n.Round.Guests(true))
		n.Runs["vm:100"] = true
		require.Equal(t, []ha.SID{"vm:100"}, n.Round.Guests(false))
	})
}

func TestDuration(t *testing.T) {
	for seconds, want := range map[ha.Seconds]string{55: "55s", 255: "4m15s", 300: "5m", 86400: "24h"} {
		require.Equal(t, want, view.Duration(seconds))
	}
}
