//go:build e2e

package e2e

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

// visitPanels opens every tab of every panel, checks that it fits the window, and saves a screenshot. It needs vm:100.
func (b *browser) visitPanels(state string) {
	b.t.Helper()
	b.selectDatacenter()
	for _, panel := range datacenterPanels {
		b.open(panel.itemID)
		b.visitTabs(state + "-" + panel.itemID)
	}
	b.selectResource("node/" + webNode)
	b.open("hago-node")
	b.visitTabs(state + "-node")
	b.selectGuest("vm:100")
	b.open("hago-guest")
	b.visitTabs(state + "-guest")
}

func (b *browser) visitTabs(name string) {
	b.t.Helper()
	const tabs = `[...Ext.getCmp('content').el.dom.querySelectorAll('.x-tab')]`
	b.await(component("hagoPage"))
	for i := range max(eval[int](b, tabs+".length"), 1) {
		if i > 0 {
			b.click(element(fmt.Sprintf("%s.slice(%d, %d)", tabs, i, i+1)))
		}
		b.awaitGone(component("hagoPage").containing("Loading..."))
		b.screenshot(fmt.Sprintf("%s-%d", name, i))
		b.requireFit()
	}
}

// cutOffJS lists the buttons and columns of our panels and dialogs that reach beyond them or the window.
const cutOffJS = `Ext.ComponentQuery.query('hagoPage, hagoDialog').flatMap(owner => {
	const frame = owner.el?.dom.getBoundingClientRect();
	return owner.query('button, gridcolumn').filter(part => {
		const box = part.isVisible(true) && part.el?.dom.getBoundingClientRect();
		return box && !part.up('menu') && (box.right > frame.right + 1 || box.top < 0 || box.bottom > innerHeight);
	}).map(part => part.text ?? part.id);
})`

func (b *browser) requireFit() {
	b.t.Helper()
	require.Empty(b.t, eval[[]string](b, cutOffJS), "cut off at 1280×720")
}
