package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

func TestPeersExplainABootWithoutARecord(t *testing.T) {
	view := func(seconds int, online bool, silent map[string]ha.Seconds) history.Event {
		nodes := map[string]history.Member{"n1": {Online: true}, "n2": {Online: online}}
		return history.Event{By: "n1/lrm", Time: noon(seconds), Kind: history.KindView, View: &history.View{Files: true, Quorate: true, Nodes: nodes, Silent: silent}}
	}
	peer := []history.Event{
		view(0, true, nil), view(200, false, map[string]ha.Seconds{"n2": 78}), view(295, true, nil), view(500, false, nil), view(595, true, nil),
	}
	const unknown = "unknown: gone down without a shutdown, cause unknown"
	require.Equal(t, []string{
		unknown + "; n1 saw it stay a member with a silent LRM for at least 78 s, until 12:03:20, so this was no sudden power cut",
		unknown,
	}, downsOf(peer, bootsAt(0, "a", nil, nil), bootsAt(300, "b", nil, nil), bootsAt(600, "c", nil, nil)))
}
