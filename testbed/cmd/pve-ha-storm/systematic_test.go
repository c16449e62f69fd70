package main

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm"
)

func TestShardsHaveEachTrialOnce(t *testing.T) {
	var all, dealt []storm.Trial
	for i := range 100 {
		all = append(all, storm.Trial{Name: strconv.Itoa(i)})
	}
	const count = 9
	for number := 1; number <= count; number++ {
		part := partOf(all, shard{number, count})
		require.InDelta(t, len(all)/count, len(part), 1)
		dealt = append(dealt, part...)
	}
	require.ElementsMatch(t, all, dealt)
}
