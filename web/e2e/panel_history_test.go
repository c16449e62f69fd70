//go:build e2e

package e2e

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
	"pveha/hactl/timeline"
)

// busyHour returns the history of an hour with routine events on all nodes, and one incident.
func busyHour() historyquery.Report {
	report := historyquery.Report{Node: webNode, Unasked: []historyquery.Unasked{}}
	began := time.Now().Add(-time.Hour)
	routine := []timeline.What{timeline.Started, timeline.Stopped, timeline.Config, timeline.Command, timeline.Added}
	incident := map[int]timeline.Line{
		70: {What: timeline.Lost, Node: "node2", Text: "node2 lost"},
		78: {What: timeline.Fenced, Node: "node2", Text: "node2 fenced"},
		79: {What: timeline.Moved, Node: "node1", From: "node2", SID: "vm:100", Text: "vm:100 recovered from node2 to node1"},
		90: {What: timeline.Joined, Node: "node2", Text: "node2 joins"},
	}
	for i := range 180 {
		line, isIncident := incident[i]
		if !isIncident {
			line = timeline.Line{What: routine[i%len(routine)], Node: []string{"node1", "node3", ""}[i%3], Text: "an ordinary event"}
		}
		line.Time = began.Add(time.Duration(i) * 20 * time.Second)
		report.Lines = append(report.Lines, line)
	}
	return report
}

func TestHistoryPanel(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1"})
	history, err := json.Marshal(busyHour())
	require.NoError(t, err)
	c.installFile(webNode, "/root/history.json", string(history))
	c.replaceProgram(haManager, "#!/bin/sh\n[ \"$1\" != history ] || exec cat /root/history.json\nexec \"$0.real\" \"$@\"\n")
	b := c.browser(t, auditor)
	b.selectDatacenter()
	b.open("hago-history")
	legend := css(".hago-legend")

	b.await(css(`.hago-marker[title*="vm:100 (vm100) recovered"] .fa-paper-plane`))
	require.Regexp(t, `^Node lost\s+Fenced\s+Moved\s+Joined\s+•\s*Routine$`, b.text(legend), "a crowded timeline")
	require.False(t, b.visible(css(".hago-marker .fa-play")))
	b.screenshot("history-crowded")

	b.click(field("hide-routine"))
	b.waitFor(string(rows("events")) + ".length === 4")
	b.await(rows("events", "vm:100 (vm100) recovered from node2"))
	require.NotContains(t, b.text(legend), "Routine")
	b.click(field("hide-routine"))

	b.click(css(".hago-lane[data-node=node3] .hago-marker:nth-of-type(10)"))
	b.awaitGone(legend.containing("Routine"))
	require.True(t, b.visible(css(".hago-marker .fa-play, .hago-marker .fa-stop")), "the zoom shows the kinds of routine events")
	b.screenshot("history-zoomed")
}
