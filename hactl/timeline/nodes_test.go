package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

func TestNodeRemovedDuringItsFencing(t *testing.T) {
	deleted := sees("n1", "n3")
	delete(deleted.View.Nodes, "n2")
	fenced := history.Event{Kind: history.KindFence, Node: "n2", Fence: &history.Fence{Method: "device"}}
	gone := history.Event{Kind: history.KindNode, Node: "n2", NodeChange: &history.NodeChange{From: ha.NodeUnknown, To: ha.NodeGone}}
	lines := renderAll(
		on("n1/crm", 0, sees("n1", "n3")), on("n1/crm", 12, deleted), on("n1/crm", 117, fenced, gone),
		on("n3/lrm", 0, sees("n1", "n3")), on("n3/lrm", 13, deleted), on("n3/lrm", 118, gone),
	)
	require.Equal(t, []string{"n2 was removed from the cluster", "n2 fenced by fence device"}, texts(lines))
}

func TestNodeInLocalMode(t *testing.T) {
	local := history.Event{Kind: history.KindView, View: &history.View{Files: true, Quorate: true}}
	lines := renderAll(on("n1/lrm", 0, sees("n1", "n2", "n3")), on("n1/lrm", 5, local))
	require.Empty(t, texts(lines), "no node was removed")
}
