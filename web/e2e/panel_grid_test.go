//go:build e2e

package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// testClickDuringAnUpdate lets new rows arrive between the press of the mouse button and its release.
func (c *cluster) testClickDuringAnUpdate(t *testing.T) {
	b := c.browser(t, admin)
	b.selectDatacenter()
	b.do(`window.grid = Ext.widget('hagoGrid', {itemId: 'polled', keyOf: () => 1, columns: [{flex: 1, cell: ({text}) => text}]});
		Ext.widget('window', {autoShow: true, width: 300, height: 200, layout: 'fit', items: grid});
		grid.setRows([{text: 'old'}]);`)
	x, y := b.pointAt(rows("polled", "old"))
	b.perform(chromedp.MouseEvent(chromedp.MousePressed, x, y, chromedp.ButtonLeft, chromedp.ClickCount(1)))
	b.do(`grid.setRows([{text: 'new'}])`)
	b.perform(chromedp.MouseEvent(chromedp.MouseReleased, x, y, chromedp.ButtonLeft, chromedp.ClickCount(1)))
	b.await(rows("polled", "new"))
	require.Equal(t, "new", eval[string](b, `grid.selectedRow()?.text ?? 'no row'`))
}
