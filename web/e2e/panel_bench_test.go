//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// BenchmarkPanels reports the milliseconds from opening each panel until it is filled, with 1,000 HA guests.
// Each figure is the median of five.
func BenchmarkPanels(bench *testing.B) {
	c := newCluster(bench, map[string]string{"vm:100": "node1", "vm:101": "node2"})
	c.addStoppedGuests(998)
	c.pin("vm:100", "node1")
	c.run(webNode, "ha-manager", "policy", "add", "retry", "again", "--all")
	b := c.browser(bench, admin)

	measure := func(name, open, leave string, filled ...element) {
		var times []float64
		for range 5 {
			b.do(leave)
			b.waitFor(`!Ext.Ajax.isLoading()`)
			times = append(times, b.timeUntilVisible(open, filled))
		}
		slices.Sort(times)
		bench.ReportMetric(times[2], "ms/"+name)
	}
	open := func(itemID string) string { return fmt.Sprintf("%s.selectById(%q)", configPanelJS, itemID) }

	b.selectDatacenter()
	for _, panel := range datacenterPanels {
		var grids []element
		for _, grid := range panel.grids {
			grids = append(grids, rows(grid))
		}
		measure(panel.itemID, open(panel.itemID), open("ha-rules"), grids...)
		b.screenshot("large-" + panel.itemID)
	}
	const closeDialog = `Ext.destroy(Ext.ComponentQuery.query('hagoDialog'))`
	measure("preview", `Ext.widget('hagoPrediction', {previewParams: {maintenance: 'node2'}})`, closeDialog, rows("moves"))
	b.do(closeDialog)

	b.selectGuest("vm:101")
	measure("hago-guest", open("hago-guest"), open("summary"), rows("events"), css(".hago-properties"))

	b.selectDatacenter()
	c.loseNode("node2")
	measure("banner", open("ha"), open("ha-rules"), notice("critical", "vm:101"))
}

// timeUntilVisible runs JavaScript, and returns the milliseconds until the first frame that has all the elements.
func (b *browser) timeUntilVisible(statement string, elements []element) float64 {
	var conditions []string
	for _, e := range elements {
		conditions = append(conditions, e.js())
	}
	return eval[float64](b, fmt.Sprintf(`(async () => {
		const start = performance.now();
		%s;
		while (!(%s)) {
			await new Promise(requestAnimationFrame);
		}
		return performance.now() - start;
	})()`, statement, strings.Join(conditions, " && ")))
}
