package timeline

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// migration returns a move that begins at noon and takes 20 seconds, as a source has it whose clock is ahead.
func migration(by history.Source, ahead, masterAhead int) []history.Event {
	begins, ends := changes(onN2, leaving), changes(leaving, onN3)
	begins.Stamp = ha.Epoch(noon(masterAhead) / second)
	ends.Stamp = begins.Stamp + 20
	if by.Program() == history.CRM {
		return slices.Concat(on(by, ahead, decides(history.CauseBalance), begins), on(by, ahead+20, ends))
	}
	return slices.Concat(on(by, ahead, begins), on(by, ahead+20, ends))
}

// timesOf returns when things are told, in seconds after noon.
func timesOf(lines []Line, what ...What) (times []int) {
	for _, l := range lines {
		if slices.Contains(what, l.What) {
			times = append(times, int((history.At(l.Time)-noon(0))/second))
		}
	}
	return times
}

func TestClockDifferences(t *testing.T) {
	t.Run("move is reported once at the time of the master", func(t *testing.T) {
		for name, ahead := range map[string][3]int{
			"the master is behind": {-3600, 0, 0}, "the master is ahead": {3600, 0, 0},
			"another is behind": {0, -3600, 0}, "another is ahead": {0, 3600, 0},
		} {
			events := slices.Concat(migration("n1/crm", ahead[0], ahead[0]), migration("n2/lrm", ahead[1], ahead[0]), migration("n3/lrm", ahead[2], ahead[0]))
			recorded := slices.Clone(events)
			lines := Build(events)
			require.Equal(t, []int{ahead[0], ahead[0] + 20}, timesOf(lines, Moving, Moved), name)
			require.Contains(t, texts(lines), "vm:100 migrates from n2 to n3, for balance", name)
			require.NotEmpty(t, timesOf(lines, Clock), name)
			require.Equal(t, recorded, events, name)
		}
	})

	t.Run("status that comes late shows no wrong clock", func(t *testing.T) {
		lines := renderAll(migration("n1/crm", 0, 0)[:2], migration("n2/lrm", 300, 0)[:1], migration("n3/lrm", 300, 0)[:1])
		require.Equal(t, []int{0}, timesOf(lines, Moving))
	})
}

func TestOtherLinesKeepTheTimeOfAWrongClock(t *testing.T) {
	link := history.Event{Kind: history.KindLink, Link: &history.Link{Name: "eth0"}}
	lines := renderAll(migration("n1/crm", 0, 0), on("n2/lrm", -3650, link), migration("n2/lrm", -3600, 0))
	require.Equal(t, []int{-3650}, timesOf(lines, Link))
}
