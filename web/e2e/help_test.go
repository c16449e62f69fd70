//go:build e2e

package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestHelpOpensTheManual(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	b := c.browser(t, admin)
	b.do(`window.open = (url) => { window.testOpened = url }`)
	b.do(openConfirmationJS)
	b.click(component("hagoDialog #help"))
	b.screenshot("help-button")

	b.perform(chromedp.Navigate(c.url + eval[string](b, "testOpened")))
	require.Equal(t, "Confirm that a node is off", b.text(css(":target")))
	b.screenshot("help-page")
	b.click(css("nav a"))
	b.click(css("main a").containing("Read the history"))
	b.waitFor(`document.querySelector('main img').naturalWidth > 0`)
}
