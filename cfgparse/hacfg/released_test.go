package hacfg_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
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
