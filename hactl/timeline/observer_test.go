package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
)

func TestLRMGoesOnWithTheRecordOfAnObserver(t *testing.T) {
	begins := func(by history.Source, at int) []history.Event {
		return on(by, at, history.Event{Kind: history.KindStart, Seq: 1, Start: &history.Start{}}, sees("n1", "n2", "n3"))
	}
	observed := append(begins("n1/observer", 0), on("n1/observer", 100, history.Event{Kind: history.KindStop})...)
	const first = "the record of n1 begins"
	require.Equal(t, []string{first, "gap in the record of n1, from here on: its observer had stopped"}, texts(renderAll(observed)))
	require.Equal(t, []string{first}, texts(renderAll(begins("n1/lrm", 95), observed)))
	require.Equal(t, []string{first, "gap in the record of n1, of 50s: its observer had stopped"}, texts(renderAll(begins("n1/lrm", 150), observed)))
}
