package storm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/faults"
)

func TestSweepReportsEveryScenarioThatItHasBegun(t *testing.T) {
	sweep := Sweep{Profile: faults.Profile{Mode: faults.AllNative, QDevice: true}, Seed: 1, Jobs: 2, Time: time.Second}
	var seeds []uint64
	err := sweep.Run(func(o Outcome) bool {
		seeds = append(seeds, o.Seed)
		return true
	})
	require.NoError(t, err)
	require.ElementsMatch(t, []uint64{1, 2}, seeds)
}
